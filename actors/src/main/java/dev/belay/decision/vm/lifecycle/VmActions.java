package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmAction;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.RunRight;

/** Factory methods for commonly used {@link VmAction}s. */
final class VmActions {
    private VmActions() {}

    static VmAction start(Vm vm, RunRight runRight) {
        return new VmAction.StartReplica(
                runRight, vm.spec(), vm.diskHistory().withoutOrphanedDisks());
    }

    static VmAction checkRunning(Vm vm, RunRight runRight) {
        return new VmAction.CheckRunning(runRight, vm.spec().level());
    }

    static VmAction checkIncarnation(RunRight runRight) {
        return new VmAction.CheckIncarnation(runRight.server(), runRight.incarnation());
    }

    static VmAction reserve(RunRight runRight, int memoryMiB) {
        return new VmAction.Reserve(runRight.server(), runRight.epoch(), memoryMiB);
    }
}
