package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects the events and actions of a decision. Each event is applied as it is added, so that
 * subsequent rules see the updated state.
 */
final class VmDecisionBuilder {
    private final VmDecisionContext context;
    private final List<VmEvent> events = new ArrayList<>();
    private final List<VmAction> actions = new ArrayList<>();
    private VmState state;

    VmDecisionBuilder(VmDecisionContext context, VmState state) {
        this.context = context;
        this.state = state;
    }

    VmDecisionContext context() {
        return context;
    }

    Instant at() {
        return context.at();
    }

    ClusterView view() {
        return context.view();
    }

    VmState state() {
        return state;
    }

    Vm vm() {
        return ((Present) state).vm();
    }

    VmDecisionBuilder addEvent(VmEvent event) {
        events.add(event);
        state = VmEventHandler.apply(state, event);
        return this;
    }

    VmDecisionBuilder addAction(VmAction action) {
        actions.add(action);
        return this;
    }

    VmDecisionBuilder addAll(Accepted<VmEvent, VmAction> decision) {
        decision.events().forEach(this::addEvent);
        decision.actions().forEach(this::addAction);
        return this;
    }

    /** Adds an untimed step to the failover report, if a failover is in progress. */
    VmDecisionBuilder addFailoverStep(String description) {
        return addFailoverSteps(List.of(new Step(context.at(), context.node(), description, -1)));
    }

    VmDecisionBuilder addFailoverSteps(List<Step> steps) {
        return vm().failover().isPresent() && !steps.isEmpty()
                ? addEvent(new VmEvent.FailoverAdvanced(context.at(), steps))
                : this;
    }

    Decision<VmEvent, VmAction> build() {
        return events.isEmpty() && actions.isEmpty()
                ? ignored("nothing has changed")
                : new Accepted<>(events, actions);
    }

    static Decision<VmEvent, VmAction> actionOnly(VmAction action) {
        return new Accepted<>(List.of(), List.of(action));
    }

    static <E, A> Decision<E, A> ignored(String reason) {
        return new Ignored<>(reason);
    }

    /** Ignores a stale or duplicate input that the current state is not waiting for. */
    static Decision<VmEvent, VmAction> ignoredInput(String activity, VmInput input) {
        return new Ignored<>(WireNames.of(input.getClass()) + " has no effect while " + activity);
    }
}
