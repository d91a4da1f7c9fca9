package dev.belay.decision.backup;

import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The backup plans of all VMs. A plan is tied to the VM's name, so it continues to apply after the
 * VM is deleted and restored.
 *
 * @param plans sorted by VM name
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
     * Returns the most overdue plan, or empty if no backup can run now.
     *
     * @param canBackUp tests whether the VM and its target are ready
     */
    public Optional<BackupPlan> nextDue(Instant now, Predicate<BackupPlan> canBackUp) {
        return plans.stream()
                .filter(plan -> !plan.nextAttemptAt(now).isAfter(now) && canBackUp.test(plan))
                .min(Comparator.comparing(plan -> plan.nextAttemptAt(now)));
    }

    /** Returns a copy with the VM's plan replaced, or removed if {@code plan} is empty. */
    BackupPlans withPlan(VmName vm, Optional<BackupPlan> plan) {
        return new BackupPlans(
                Stream.concat(plans.stream().filter(other -> !other.vm().equals(vm)), plan.stream())
                        .sorted(Comparator.comparing(entry -> entry.vm().value()))
                        .toList());
    }
}
