package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * All backups that Belay makes by itself. A plan belongs to a name, as mirrored disks do: it holds
 * for a VM that is deleted and restored, too.
 *
 * @param plans in the order of their VMs' names
 */
public record BackupPlans(@WireName("all") List<BackupPlan> plans) {
    public static final BackupPlans EMPTY = new BackupPlans(List.of());

    public BackupPlans {
        plans = List.copyOf(plans);
    }

    public Optional<BackupPlan> find(VmName vm) {
        return plans.stream().filter(plan -> plan.vm().equals(vm)).findFirst();
    }

    /**
     * The plan whose backup has waited longest; empty: none is to be made now.
     *
     * @param canBackUp whether a VM has a complete copy of its disks
     */
    public Optional<BackupPlan> nextDue(Instant now, Predicate<VmName> canBackUp) {
        return plans.stream()
                .filter(plan -> !plan.nextAttemptAt(now).isAfter(now) && canBackUp.test(plan.vm()))
                .min(Comparator.comparing(plan -> plan.nextAttemptAt(now)));
    }

    /**
     * @param plan empty: that VM has none any more
     */
    BackupPlans with(VmName vm, Optional<BackupPlan> plan) {
        return new BackupPlans(
                Stream.concat(plans.stream().filter(other -> !other.vm().equals(vm)), plan.stream())
                        .sorted(Comparator.comparing(entry -> entry.vm().value()))
                        .toList());
    }
}
