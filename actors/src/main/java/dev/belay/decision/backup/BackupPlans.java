package dev.belay.decision.backup;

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
 * @param all in the order of their VMs' names
 */
public record BackupPlans(List<BackupPlan> all) {
    public static final BackupPlans NEW = new BackupPlans(List.of());

    public BackupPlans {
        all = List.copyOf(all);
    }

    public Optional<BackupPlan> of(VmName vm) {
        return all.stream().filter(plan -> plan.vm().equals(vm)).findFirst();
    }

    /**
     * The plan whose backup has waited longest; empty: none is to be made now.
     *
     * @param canBeSaved whether a VM has a complete copy of its disks
     */
    public Optional<BackupPlan> turn(Instant now, Predicate<VmName> canBeSaved) {
        return all.stream()
                .filter(plan -> !plan.next(now).isAfter(now) && canBeSaved.test(plan.vm()))
                .min(Comparator.comparing(plan -> plan.next(now)));
    }

    /**
     * @param plan empty: that VM has none any more
     */
    BackupPlans with(VmName vm, Optional<BackupPlan> plan) {
        return new BackupPlans(
                Stream.concat(all.stream().filter(other -> !other.vm().equals(vm)), plan.stream())
                        .sorted(Comparator.comparing(one -> one.vm().value()))
                        .toList());
    }
}
