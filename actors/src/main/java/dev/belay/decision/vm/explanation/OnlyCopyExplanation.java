package dev.belay.decision.vm.explanation;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;

/**
 * Describes a VM whose only up-to-date disks are on a server that does not respond. The guest may
 * still be running there, for any length of time (safety rule 34).
 */
public final class OnlyCopyExplanation {
    private OnlyCopyExplanation() {}

    public static boolean isUnreachable(VmState state, ClusterView view) {
        return OnlyCopy.replica(state)
                .filter(replica ->
                        state instanceof FailingOver
                                || view.server(replica.server())
                                        .filter(server -> !server.acceptsWork())
                                        .isPresent())
                .isPresent();
    }

    static String describe(Present state) {
        var server = OnlyCopy.replica(state).orElseThrow().server();
        var situation =
                state instanceof FailingOver
                        ? "Server %s is down, and no other server has up-to-date disks. The VM will %s when the server returns."
                                .formatted(server, pendingChange(state.vm()))
                        : "Last seen on server %s, which is not responding. No other server has up-to-date disks, so the VM must wait for this one."
                                .formatted(server);
        return "%s If the server is only cut off, the VM may still be running there. %s."
                .formatted(situation, confirmationAdvice(state, server));
    }

    /** A confirmation is proof only for a server that is already fenced (safety rule 15). */
    private static String confirmationAdvice(Present state, ServerName server) {
        var action =
                state instanceof FailingOver
                        ? "wait until it is fenced and then confirm that, even if you did earlier"
                        : "confirm that twice, first to fence it and again once it is fenced";
        return "If you are certain that the server is powered off, %s (if you are wrong, the VM may run twice): 'belay server confirm-off %s --yes-i-checked'"
                .formatted(action, server);
    }

    private static String pendingChange(Vm vm) {
        if (vm.deleting()) {
            return "be deleted";
        }
        if (vm.intent().revert().isPresent()) {
            return "be reverted";
        }
        return vm.shouldRun() ? "start" : "be marked as stopped";
    }
}
