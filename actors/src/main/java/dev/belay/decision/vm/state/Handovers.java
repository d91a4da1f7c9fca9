package dev.belay.decision.vm.state;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.FormerName;
import dev.belay.decision.Handover;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/** Moves a VM to another name (safety rule 44). */
public final class Handovers {
    private Handovers() {}

    /** Returns what an existing VM hands over with the given disks. */
    public static Handover of(Vm vm, Optional<OrphanedDisks> disks) {
        return new Handover(
                disks.map(attached -> detachedFrom(attached, vm.diskHistory().orphanedDisks()))
                        .orElse(List.of()),
                vm.failoverCount(),
                vm.failoverReports(),
                vm.copyHealth(),
                vm.diskHistory().hasVmRun(),
                false,
                vm.replication());
    }

    /** Returns what a deleted VM hands over with the given disks. */
    public static Handover of(VmState.Absent state, OrphanedDisks disks) {
        return new Handover(
                detachedFrom(disks, state.orphanedDisks()),
                0,
                List.of(),
                CopyHealth.UNKNOWN,
                true,
                true,
                Optional.empty());
    }

    private static List<OrphanedDisks> detachedFrom(
            OrphanedDisks attached, List<OrphanedDisks> all) {
        return all.stream()
                .filter(disks -> disks.detached() && attached.includesEpoch(disks.lastEpoch()))
                .toList();
    }

    /** Returns the old name's state, which can offer the disks to no other VM. */
    static VmState giveUp(Handover handover, VmState state, Optional<OrphanedDisks> disks) {
        Function<List<OrphanedDisks>, List<OrphanedDisks>> withoutHandedOver =
                all ->
                        all.stream()
                                .filter(each ->
                                        !handover.detachedDisks().contains(each)
                                                && !disks.equals(Optional.of(each)))
                                .toList();
        return switch (state) {
            case VmState.Absent(var lastEpoch, var orphans) ->
                    new VmState.Absent(lastEpoch, withoutHandedOver.apply(orphans));
            case VmState.Present present -> {
                var history = present.vm().diskHistory();
                yield new VmState.Stopped(
                        present.vm()
                                .withSpecAndDisks(
                                        present.spec(),
                                        Set.of(),
                                        history.withNewAndOrphanedDisks(
                                                List.of(),
                                                withoutHandedOver.apply(history.orphanedDisks()))));
            }
        };
    }

    /**
     * Returns a new VM with the old one's disks, as the old one had specified them. The VM skips
     * one epoch for each of the old one's, so that every server's copy keeps an epoch of its own.
     */
    public static Vm takeOver(
            Handover handover, Vm vm, VmName oldName, Optional<OrphanedDisks> disks) {
        var heir =
                vm.withReplication(handover.replication())
                        .withFailureHistory(
                                new Vm.FailureHistory(
                                        0,
                                        handover.failoverCount(),
                                        Optional.empty(),
                                        handover.failoverReports()));
        if (disks.isEmpty()) {
            // Only shared disks can hold data, so any mirrored ones are new.
            var others =
                    vm.spec().disks().stream()
                            .filter(disk -> disk.kind() != DiskKind.MIRRORED)
                            .toList();
            return handover.hasVmRun()
                    ? heir.withSpecAndDisks(
                            vm.spec().withDisks(others),
                            Set.of(),
                            vm.diskHistory().markedAsHavingRun())
                    : heir;
        }
        var latestNames = new ArrayList<FormerName>();
        long epoch = vm.epoch().value();
        for (var range : disks.get().epochs()) {
            if (range.upTo().isAfter(range.after())) {
                latestNames.add(new FormerName(oldName, range, epoch - range.after().value()));
                epoch += range.upTo().value() - range.after().value();
            }
        }
        var names = new ArrayList<>(latestNames);
        for (var earlier : disks.get().formerNames()) {
            latestNames.forEach(latest -> earlier.followedBy(latest).ifPresent(names::add));
        }
        var lastEpoch = new Epoch(epoch);
        var history = new DiskHistory(vm.epoch(), true).withFormerNames(names);
        var orphans =
                Stream.concat(
                                handover.detachedDisks().stream()
                                        .map(detached ->
                                                new OrphanedDisks(
                                                        detached.disks(),
                                                        detached.upToDateServers(),
                                                        history.ownedEpochs(lastEpoch),
                                                        true,
                                                        names)),
                                vm.diskHistory().orphanedDisks().stream())
                        .toList();
        return heir.withEpoch(lastEpoch)
                .withSpecAndDisks(
                        vm.spec().withDisks(disks.get().disks()),
                        disks.get().upToDateServers(),
                        history.withNewAndOrphanedDisks(List.of(), orphans));
    }
}
