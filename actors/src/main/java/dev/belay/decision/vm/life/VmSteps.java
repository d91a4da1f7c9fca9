package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.WireNames;
import java.util.ArrayList;
import java.util.List;

/**
 * A decision under construction: each event is applied as it is added, so that the next rule sees
 * its effect.
 */
final class VmSteps {
    private final Context now;
    private final List<VmEvent> events = new ArrayList<>();
    private final List<VmAction> actions = new ArrayList<>();
    private VmState state;

    VmSteps(Context now, VmState state) {
        this.now = now;
        this.state = state;
    }

    Context now() {
        return now;
    }

    VmState state() {
        return state;
    }

    Vm vm() {
        return ((Present) state).vm();
    }

    VmSteps add(VmEvent event) {
        events.add(event);
        state = VmHistory.apply(state, event);
        return this;
    }

    VmSteps act(VmAction action) {
        actions.add(action);
        return this;
    }

    /** Goes on with what another decision brings about. */
    VmSteps addAll(Accepted<VmEvent, VmAction> more) {
        more.events().forEach(this::add);
        more.actions().forEach(this::act);
        return this;
    }

    /** Adds a line to the report of the failover that goes on, if one does. */
    VmSteps step(String what) {
        return steps(List.of(new Step(now.at(), now.where(), what, -1)));
    }

    VmSteps steps(List<Step> steps) {
        return vm().failover().isPresent() && !steps.isEmpty()
                ? add(new VmEvent.FailoverAdvanced(now.at(), steps))
                : this;
    }

    Decision<VmEvent, VmAction> accepted() {
        return events.isEmpty() && actions.isEmpty()
                ? ignored("nothing has changed")
                : new Accepted<>(events, actions);
    }

    static Decision<VmEvent, VmAction> tell(VmAction action) {
        return new Accepted<>(List.of(), List.of(action));
    }

    static <E, A> Decision<E, A> ignored(String why) {
        return new Ignored<>(why);
    }

    /** Late or repeated news: the state says what is waited for, and this is not it. */
    static Decision<VmEvent, VmAction> ignoredNews(String waitingFor, VmInput input) {
        return new Ignored<>(
                WireNames.of(input.getClass()) + " has no effect while " + waitingFor);
    }
}
