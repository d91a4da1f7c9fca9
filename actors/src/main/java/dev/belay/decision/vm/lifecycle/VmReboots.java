package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Present;
import java.util.function.UnaryOperator;

/**
 * Adds the start to a reboot, which begins as a stop. The start waits until the guest's shutdown
 * has begun, because it would cancel a stop that is still leaving lockstep or ending a sync.
 */
final class VmReboots {
    private VmReboots() {}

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
