package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.VmState;
import java.util.Optional;

/** Decides whether a backup, snapshot or comparison may begin. */
public final class DiskJobAdmission {
    private DiskJobAdmission() {}

    public static Optional<String> rejectionReason(VmState.Present state, ClusterView view) {
        // Devices are added at the next tick, and a queued job must not overtake them.
        boolean areDevicesDue =
                !Hotplugs.plannedSpec(state.vm()).equals(state.vm().spec())
                        && Hotplugs.reasonToWait(state, view).isEmpty();
        return DiskJobConflicts.jobRejectionReason(state, view)
                .or(() ->
                        Optional.of(
                                        DiskJobConflicts.describeRejection(
                                                state, DiskJobConflicts.HOTPLUG))
                                .filter(_ -> areDevicesDue));
    }
}
