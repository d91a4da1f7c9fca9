package dev.belay.decision.overview;

import dev.belay.decision.cluster.BackupPlan;
import dev.belay.decision.cluster.BackupPlan.BackupTry;
import dev.belay.decision.overview.Concern.Kind;
import dev.belay.decision.overview.Concern.Urgency;
import dev.belay.model.VmName;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Tells of a daily backup that failed or is missed. Each VM has its own concern: people hear of a
 * concern once, and one that lasts must not hide the next VM's.
 */
final class BackupConcern {
    private BackupConcern() {}

    /**
     * @param conditions of all VMs that exist
     */
    static Concern of(BackupPlan plan, Map<VmName, Condition> conditions) {
        var vm = plan.vm();
        var condition = Optional.ofNullable(conditions.get(vm));
        var end = "end its backups: belay vm backup %s --every never".formatted(vm);
        if (condition.isEmpty()) {
            return missed(
                    plan, "There is no such VM any more.", "Restore it, or %s".formatted(end));
        }
        if (!condition.get().isUp() && plan.failed().isEmpty()) {
            return missed(
                    plan,
                    "It does not run, and no server can provide its disks.",
                    "See why with belay vm show %s, or %s".formatted(vm, end));
        }
        return plan.failed()
                .map(tried -> failed(plan, tried))
                .orElseGet(() ->
                        missed(
                                plan,
                                "It was due more than %d hours ago. Belay makes one backup at a time, and none while a VM gets its second copy."
                                        .formatted(BackupPlan.MISSED_AFTER.toHours()),
                                "See how long the others take: belay vm backups"));
    }

    private static Concern failed(BackupPlan plan, BackupTry tried) {
        return concern(
                plan,
                Optional.of(tried.ended()),
                "The last backup of %s failed".formatted(plan.vm()),
                tried.remark() + (tried.remark().endsWith(".") ? "" : "."),
                "Fix the cause. Belay retries automatically; to see when: belay vm backups");
    }

    private static Concern missed(BackupPlan plan, String why, String todo) {
        return concern(
                plan, Optional.empty(), "A backup of %s is missed".formatted(plan.vm()), why, todo);
    }

    private static Concern concern(
            BackupPlan plan, Optional<Instant> since, String title, String why, String todo) {
        var newest =
                plan.saved()
                        .map(last ->
                                "The newest whole one is of %s."
                                        .formatted(last.began().truncatedTo(ChronoUnit.SECONDS)))
                        .orElse("This plan has made none yet.");
        return new Concern(
                "backup/" + plan.vm(),
                Kind.BACKUP,
                Urgency.SOON,
                since,
                title,
                why + " " + newest,
                todo,
                List.of(),
                List.of());
    }
}
