package dev.belay.decision.status;

import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.model.VmName;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reports a failed or overdue scheduled backup as a {@link Concern}, a problem that needs an
 * administrator's attention. Each VM gets its own concern, because a shared concern would trigger
 * only one alert and hide later failures of other VMs.
 */
final class BackupConcern {
    private BackupConcern() {}

    static Concern of(BackupPlan plan, Map<VmName, VmCondition> conditions) {
        var vm = plan.vm();
        var condition = Optional.ofNullable(conditions.get(vm));
        var removeScheduleHint =
                "remove its backup schedule: belay vm backup %s --every never".formatted(vm);
        if (condition.isEmpty()) {
            return overdueConcern(
                    plan,
                    "The VM no longer exists.",
                    "Restore it, or %s".formatted(removeScheduleHint));
        }
        if (!condition.get().isUp() && plan.lastFailure().isEmpty()) {
            return overdueConcern(
                    plan,
                    "The VM is not running, and no server can provide its disks.",
                    "Find the cause with belay vm show %s, or %s"
                            .formatted(vm, removeScheduleHint));
        }
        return plan.lastFailure()
                .map(attempt -> failureConcern(plan, attempt))
                .orElseGet(() ->
                        overdueConcern(
                                plan,
                                "The backup was due more than %d hours ago. Backups run one at a time, and not while a VM is syncing."
                                        .formatted(BackupPlan.OVERDUE_AFTER.toHours()),
                                "Check how long the other backups take: belay vm backups"));
    }

    private static Concern failureConcern(BackupPlan plan, BackupAttempt attempt) {
        return concern(
                plan,
                Optional.of(attempt.endedAt()),
                "The last backup of %s failed".formatted(plan.vm()),
                attempt.detail() + (attempt.detail().endsWith(".") ? "" : "."),
                "Fix the cause. Belay retries automatically. To see the next attempt: belay vm backups");
    }

    private static Concern overdueConcern(BackupPlan plan, String explanation, String remedy) {
        return concern(
                plan,
                Optional.empty(),
                "The backup of %s is overdue".formatted(plan.vm()),
                explanation,
                remedy);
    }

    private static Concern concern(
            BackupPlan plan,
            Optional<Instant> since,
            String title,
            String explanation,
            String remedy) {
        var latestBackupText =
                plan.lastSuccess()
                        .map(attempt ->
                                "The latest complete backup is from %s."
                                        .formatted(
                                                attempt.startedAt()
                                                        .truncatedTo(ChronoUnit.SECONDS)))
                        .orElse("This schedule has not produced a backup yet.");
        return new Concern(
                "backup/" + plan.vm(),
                Kind.BACKUP,
                Urgency.SOON,
                since,
                title,
                explanation + " " + latestBackupText,
                remedy,
                List.of(),
                List.of());
    }
}
