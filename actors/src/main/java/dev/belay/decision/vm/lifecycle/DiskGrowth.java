package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Grows mirrored disks while the VM runs. The new size is stored first, so that any later start
 * applies it. Belay then drops the disk copy on the VM's second server, grows the local disks and
 * syncs a new copy (safety rule 30).
 */
public final class DiskGrowth {
    private DiskGrowth() {}

    public static boolean isGrowth(VmSpec current, VmSpec requested) {
        return !current.disks().equals(requested.disks()) && isUnchangedOrGrown(current, requested);
    }

    /**
     * Returns why the disks cannot grow now. Growing drops the second server's copy, so it is
     * refused if that copy is needed or cannot be recreated. The copy is needed if local storage is
     * failing, or if the VM is already running on the second server's disks (that server is then
     * the "disk lender").
     */
    static Optional<String> rejectionReason(VmState.Present state, ClusterView view) {
        if (state instanceof VmState.Syncing) {
            return Optional.of("it is syncing or migrating");
        }
        if (view.disarmPeriod().isPresent()) {
            return Optional.of(
                    "the cluster is disarmed, which would prevent the disks from resyncing");
        }
        boolean isStorageFailing =
                state.vm().diskLender().isPresent()
                        || PairDisks.mustKeepPeer(state, view)
                        || ReplicaIds.current(state)
                                .flatMap(replicaId ->
                                        EvacuationPolicy.unhealthyDisk(replicaId.server(), view))
                                .isPresent();
        return Optional.of("its server's storage is failing or full")
                .filter(_ -> isStorageFailing)
                .or(() -> VmMigration.disputeObstacle(state.vm()));
    }

    /**
     * Returns whether the disks are unchanged, apart from size increases that can be applied while
     * the VM runs.
     */
    static boolean isUnchangedOrGrown(VmSpec current, VmSpec requested) {
        return current.disks().size() == requested.disks().size()
                && IntStream.range(0, current.disks().size())
                        .allMatch(i ->
                                isUnchangedOrGrown(
                                        current.disks().get(i), requested.disks().get(i)));
    }

    static boolean isUnchangedOrGrown(DiskSpec current, DiskSpec requested) {
        return current.equals(requested)
                || (current.kind() == DiskKind.MIRRORED
                        && !current.isFirmwareStorage()
                        && !current.fastPath()
                        && requested.sizeMiB() > current.sizeMiB()
                        && current.withSizeMiB(requested.sizeMiB()).equals(requested));
    }

    static List<VmAction> pendingActions(VmState.Running state) {
        return state.vm().isResizingDisks()
                        && state.vm().mirror().isEmpty()
                        && !state.vm().hotplug().isInProgress()
                ? List.of(new VmAction.GrowDisks(state.replicaId(), state.spec().disks()))
                : List.of();
    }

    static Decision<VmEvent, VmAction> onDisksGrown(
            VmState.Running state, VmDecisionContext context, VmInput.DisksGrown report) {
        return pendingActions(state)
                        .contains(new VmAction.GrowDisks(report.replicaId(), report.disks()))
                ? SecondServerSearch.searchIfNeeded(
                                new VmDecisionBuilder(context, state)
                                        .addEvent(new VmEvent.DiskGrowthEnded(context.at())))
                        .build()
                : VmDecisionBuilder.ignored("the report matches no pending disk growth");
    }
}
