package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.PluggableDevices;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/** Tells which devices a running guest is about to get, and when. See {@link HotplugSteps}. */
public final class Hotplugs {

    private Hotplugs() {}

    /**
     * Returns {@code running} with the devices that a change plugs in. A device that has failed is
     * not tried again for an unrelated change, because each attempt pauses the protection.
     */
    public static VmSpec afterChange(Vm vm, VmSpec running, VmSpec requested) {
        var plugged = PluggableDevices.addTo(vm, running, requested);
        return vm.hotplug().isRequested()
                        || !plugged.equals(PluggableDevices.addTo(vm, running, vm.requestedSpec()))
                ? plugged
                : running;
    }

    /** Returns the specification that the VM will have without a restart. */
    public static VmSpec plannedSpec(Vm vm) {
        return vm.hotplug().isRequested()
                ? PluggableDevices.addTo(vm, vm.spec(), vm.requestedSpec())
                : vm.spec();
    }

    /** Returns why the requested devices cannot be added yet. */
    public static Optional<String> reasonToWait(Present state, ClusterView view) {
        var vm = state.vm();
        if (vm.hotplug().isInProgress()) {
            return Optional.empty();
        }
        var reason = DiskGrowth.rejectionReason(state, view);
        if (reason.isPresent()) {
            return reason;
        }
        if (!(state instanceof VmState.Running || state instanceof VmState.Lockstep)
                || !vm.shouldRun()) {
            return Optional.of("it is changing state");
        }
        var primary = ReplicaIds.current(state).orElseThrow();
        if (!vm.jobs().isEmpty()) {
            return Optional.of("a backup, snapshot or comparison is reading its disks");
        }
        if (vm.shouldMigrateFrom(primary.server()) || view.isInMaintenance(primary.server())) {
            return Optional.of("it has to leave its server");
        }
        if (!ServerEligibility.canContinueWithoutPeer(view, primary)) {
            return Optional.of("its server is not responding");
        }
        return ReplicaIds.secondary(state)
                .flatMap(peer -> reasonToKeepPeer(state, primary, peer, view));
    }

    private static Optional<String> reasonToKeepPeer(
            Present state, ReplicaId primary, ReplicaId peer, ClusterView view) {
        var vm = state.vm();
        if (vm.copyHealth().checkOf(primary).verdict() != CopyVerdict.SOUND) {
            return Optional.of("its server's disk copy is suspect or damaged");
        }
        if (view.worstUnhealthyComponent(primary.server(), vm.spec()).isPresent()) {
            return Optional.of("its server is unhealthy");
        }
        // A pair goes on under conditions that would prevent a new one.
        var purpose = state instanceof VmState.Lockstep ? PairPurpose.LOCKSTEP : PairPurpose.MIRROR;
        int freedMiB = PairEligibility.secondServerMemoryMiB(vm.spec(), purpose);
        var afterward =
                view.server(peer.server())
                        .map(server ->
                                view.withServer(server.withFreeMemory(server.freeMiB() + freedMiB)))
                        .orElse(view);
        return Optional.of("no server could take its second copy again")
                .filter(_ -> !PairEligibility.hasCandidate(vm, purpose, primary, afterward));
    }

    static List<VmAction> pendingActions(VmState.Running state) {
        var hotplug = state.vm().hotplug();
        return hotplug.before().stream()
                .<VmAction>map(before ->
                        new VmAction.PlugDevices(
                                state.replicaId(), hotplug.attempt(), before, state.spec()))
                .toList();
    }
}
