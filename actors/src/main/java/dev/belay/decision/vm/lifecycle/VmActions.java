package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmAction;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;

/** Factory methods for commonly used {@link VmAction}s. */
final class VmActions {
    private VmActions() {}

    static VmAction start(Vm vm, ReplicaId replicaId) {
        return new VmAction.StartReplica(
                replicaId, vm.spec(), vm.diskHistoryFor(replicaId.server()));
    }

    static VmAction checkRunning(Vm vm, ReplicaId replicaId) {
        return new VmAction.CheckRunning(replicaId, vm.spec().level());
    }

    /** Checks the replica that runs the guest, and exempts it if it has the only disk copy. */
    static VmAction checkPrimary(Vm vm, ReplicaId primary, Epoch lastEndedPeer) {
        return vm.hasUpToDateDisksOnlyOn(primary.server())
                ? new VmAction.CheckRunningAsOnlyCopy(primary, vm.spec().level(), lastEndedPeer)
                : checkRunning(vm, primary);
    }

    static VmAction checkIncarnation(ReplicaId replicaId) {
        return new VmAction.CheckIncarnation(replicaId.server(), replicaId.incarnation());
    }

    static VmAction reserve(ReplicaId replicaId, int memoryMiB) {
        return new VmAction.Reserve(replicaId.server(), replicaId.epoch(), memoryMiB);
    }

    static VmAction reserveForSecondary(VmState.Syncing state) {
        return reserve(
                state.secondary(),
                PairEligibility.secondServerMemoryMiB(state.spec(), state.purpose()));
    }
}
