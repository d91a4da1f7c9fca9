package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Protects a guest that is shutting down against the loss of either disk copy, as {@link VmMirror}
 * does for a running one. The shutdown continues on the remaining copy.
 */
final class ShutdownFaults {
    private ShutdownFaults() {}

    /**
     * Returns empty unless the input reports a fault that the mirror can make up for. A server of
     * Belay 0.4.0 obeys no such decision during a shutdown.
     */
    static Optional<Decision<VmEvent, VmAction>> decide(
            Stopping state, VmDecisionContext context, VmInput input) {
        if (state.kill() || !context.convertsMirrors() || !reportsLostCopy(input, context.view())) {
            return Optional.empty();
        }
        if (input instanceof VmInput.PeerLost(var reporter, var peer, _)
                && reporter.equals(state.replicaId())
                && state.vm().mirror().isEmpty()) {
            // The server has not received the permission to continue alone yet.
            return Optional.of(VmDecisionBuilder.actionOnly(new VmAction.GoSolo(reporter, peer)));
        }
        return VmMirror.whenMirrored(new Running(state.vm(), state.replicaId()), context, input)
                .map(decision ->
                        decision instanceof Accepted<VmEvent, VmAction> accepted
                                ? continueShutdown(
                                        new VmDecisionBuilder(context, state).addAll(accepted),
                                        state)
                                : decision);
    }

    /**
     * A guest that shuts down can wait out a brief stall. Leaving its own disk would tie its next
     * start to the mirror's server, which may lack the memory.
     */
    private static boolean reportsLostCopy(VmInput input, ClusterView view) {
        return switch (input) {
            case VmInput.PeerLost _, VmInput.DiskFailed _, VmInput.ReplicaHung _ -> true;
            // The guest stays paused for good, so it cannot shut down.
            case VmInput.GuestMemorySent _ -> true;
            case VmInput.DiskStalled(var replica, _) ->
                    PairDisks.failedDisk(replica.server(), view).isPresent();
            default -> false;
        };
    }

    /** The events that give up a copy lead to the states of a running VM. */
    private static Decision<VmEvent, VmAction> continueShutdown(
            VmDecisionBuilder builder, Stopping before) {
        if (!(builder.state() instanceof Stopping)) {
            builder.addEvent(
                    new VmEvent.StopBegan(
                            builder.at(),
                            before.replicaId(),
                            false,
                            before.restartElsewhere(),
                            "the shutdown continues with one disk copy"));
        }
        return builder.build();
    }

    /** Both servers repeat their reports only when asked. */
    static List<VmAction> pendingActions(Stopping state) {
        var vm = state.vm();
        var actions = new ArrayList<VmAction>();
        if (!state.kill() && vm.spec().isMirrored()) {
            actions.add(VmActions.checkRunning(vm, state.replicaId()));
            vm.mirror().ifPresent(mirror -> actions.add(VmActions.checkRunning(vm, mirror)));
            vm.diskLender()
                    .ifPresent(lender ->
                            actions.add(new VmAction.BorrowDisks(state.replicaId(), lender)));
        }
        return actions;
    }
}
