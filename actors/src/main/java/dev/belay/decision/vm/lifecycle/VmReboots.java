package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import java.util.function.UnaryOperator;

/**
 * Carries out a reboot as a stop and then a start. The start waits until the guest's shutdown has
 * begun, because it would cancel a stop that is still leaving lockstep or ending a sync.
 */
final class VmReboots {
    private VmReboots() {}

    static Decision<VmEvent, VmAction> begin(
            Present state, VmDecisionContext context, boolean kill) {
        if (state instanceof VmState.Stopped) {
            return Decision.conflict(
                    "VM '%1$s' is stopped. Start it: belay vm start %1$s".formatted(state.name()));
        }
        var builder = new VmDecisionBuilder(context, state);
        if (VmRequests.decide(state, context, new VmInput.Stop(kill))
                instanceof Accepted<VmEvent, VmAction> stop) {
            builder.addAll(stop);
        }
        return builder.addEvent(new VmEvent.RebootRequested(context.at())).build();
    }

    static Decision<VmEvent, VmAction> cancel(Present state, VmDecisionContext context) {
        return state.vm().isRebootPending()
                ? VmRequests.start(new VmDecisionBuilder(context, state), UnaryOperator.identity())
                : VmDecisionBuilder.ignored("no reboot is pending");
    }

    /** Adds the start to the decision that begins the guest's shutdown, or finds it gone. */
    static Decision<VmEvent, VmAction> startIfDue(
            Present before, VmDecisionContext context, Decision<VmEvent, VmAction> decision) {
        if (!(decision instanceof Accepted<VmEvent, VmAction> accepted)
                || !(before.vm().isRebootPending()
                        || accepted.events().stream()
                                .anyMatch(VmEvent.RebootRequested.class::isInstance))) {
            return decision;
        }
        var builder = new VmDecisionBuilder(context, before).addAll(accepted);
        return builder.state() instanceof Present after
                        && after.vm().isRebootPending()
                        && after.isGuestStoppingOrDown()
                ? VmRequests.start(builder, UnaryOperator.identity())
                : decision;
    }
}
