package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmAction;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.PendingChange;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.Epoch;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Applies the changes that a VM has accepted while it was running (safety rule 43). */
public final class PendingChanges {
    private PendingChanges() {}

    static List<VmAction> pendingActions(Present state) {
        if (state.vm().nicsReconnectedAt().equals(Epoch.NONE)) {
            return List.of();
        }
        var secondary = ReplicaIds.secondary(state).filter(_ -> state instanceof VmState.Lockstep);
        return Stream.concat(ReplicaIds.current(state).stream(), secondary.stream())
                .filter(replica -> ReplicaIds.isInService(state, replica))
                .filter(replica -> !replica.epoch().isAfter(state.vm().nicsReconnectedAt()))
                .<VmAction>map(replica -> new VmAction.ReconnectNics(replica, state.spec().nics()))
                .toList();
    }

    static boolean isDue(Vm vm) {
        return vm.pendingChange().filter(PendingChange::isDue).isPresent();
    }

    /** Is called before a start, while no server may run the VM. */
    static void applyIfDue(VmDecisionBuilder builder) {
        if (isDue(builder.vm())) {
            apply(builder);
        }
    }

    static void applyAfterStop(VmDecisionBuilder builder) {
        if (builder.vm().pendingChange().filter(pending -> !pending.isHeld()).isPresent()) {
            apply(builder);
        }
    }

    /** Keeps the running hardware through the stop or start that is being decided. */
    static VmDecisionBuilder hold(VmDecisionBuilder builder) {
        return builder.vm().pendingChange().filter(pending -> !pending.isHeld()).isPresent()
                ? builder.addEvent(new VmEvent.PendingChangeHeld(builder.at()))
                : builder;
    }

    /** A change that has become impossible stays pending. */
    private static void apply(VmDecisionBuilder builder) {
        var vm = builder.vm();
        if (obstacle(vm).isEmpty()) {
            var spec = vm.requestedSpec().withBootOnce(vm.spec().bootOnce());
            builder.addEvent(new VmEvent.SpecChanged(builder.at(), spec))
                    .addEvent(new VmEvent.ChangeDeferred(builder.at(), Optional.empty()));
        }
    }

    /** Returns why the pending change cannot be applied, for example since the disks have moved. */
    public static Optional<String> obstacle(Vm vm) {
        return vm.pendingChange()
                .flatMap(pending -> DiskChange.rejectionReason(vm, pending.spec()));
    }

    /** Returns why a request that replaces the whole specification has to wait. */
    public static Optional<String> conflictReason(Vm vm) {
        return vm.pendingChange()
                .map(_ ->
                        "VM '%s' has pending changes. Apply them with a start or reboot, or discard them first"
                                .formatted(vm.spec().name()));
    }
}
