package dev.belay.decision.vm.state;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskHistory.EpochRange;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Makes one outdated disk copy a VM's only copy, and disowns all others (safety rule 35).
 *
 * <p>A copy belongs to the VM that owns the epoch in which the copy was created. Each epoch is
 * granted to one server, so the VM disowns the other copies by keeping only the chosen copy's
 * epoch. The other servers then set their files aside before a sync, as they do with those of a
 * deleted VM.
 */
final class OutdatedCopyChoice {
    private OutdatedCopyChoice() {}

    static Vm apply(Vm vm, VmEvent.OutdatedCopyChosen chosen) {
        var server = chosen.server();
        var firstEpoch = chosen.firstEpoch();
        var before = vm.diskHistory();
        var kept = new EpochRange(new Epoch(firstEpoch.value() - 1), firstEpoch);
        var history =
                new DiskHistory(
                                vm.epoch(),
                                true,
                                List.of(kept),
                                List.of(),
                                List.of(),
                                Optional.empty())
                        .withFormerNames(before.formerNames());
        // Skip an epoch, because orphaned disks are identified by their last epoch.
        var epoch = vm.epoch().next();
        var orphans = new ArrayList<OrphanedDisks>();
        for (var disks : DiskChange.orphanedDisksAfterDeletion(vm)) {
            if (!disks.detached() || !before.ownsDisksOfEpoch(disks.lastEpoch())) {
                orphans.add(without(disks, kept));
            } else {
                // A detached disk can be reattached only if the chosen copy has its latest data.
                Set<ServerName> servers =
                        disks.upToDateServers().contains(server) ? Set.of(server) : Set.of();
                orphans.add(
                        new OrphanedDisks(
                                disks.disks(),
                                servers,
                                history.ownedEpochs(epoch),
                                true,
                                before.formerNames()));
            }
        }
        return vm.withEpoch(epoch)
                .withConsecutiveFailures(0)
                .withPairingAttempts(0, List.of())
                .withSpecAndDisks(
                        vm.spec(),
                        Set.of(server),
                        history.withNewAndOrphanedDisks(before.newDiskNames(), orphans));
    }

    private static OrphanedDisks without(OrphanedDisks disks, EpochRange gap) {
        var epochs = new ArrayList<EpochRange>();
        for (var range : disks.epochs()) {
            if (gap.upTo().isAfter(range.after()) && !gap.upTo().isAfter(range.upTo())) {
                epochs.add(new EpochRange(range.after(), gap.after()));
                epochs.add(new EpochRange(gap.upTo(), range.upTo()));
            } else {
                epochs.add(range);
            }
        }
        return new OrphanedDisks(
                disks.disks(),
                disks.upToDateServers(),
                epochs,
                disks.detached(),
                disks.formerNames());
    }
}
