package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/**
 * How a VM goes to a server that its user names. The wish is stored, and from then on the VM leaves
 * its server as if that were to be empty ({@link Emptying}), for that one place only.
 */
final class VmMove {
    private VmMove() {}

    static Decision<VmEvent, VmAction> ask(Present state, Context now, ServerName to) {
        var vm = state.vm();
        var here = runsAt(state);
        if (here.isEmpty() || !vm.isWanted()) {
            return refused(
                    "VM '%s' is not running. To control where it starts, set its 'placement'"
                            .formatted(vm.spec().name()));
        }
        if (here.get().server().equals(to)) {
            return vm.place().isPresent()
                    ? asked(state, now, Optional.empty())
                    : VmSteps.ignored("already running there");
        }
        return whyNot(state, here.get(), now, to)
                .map(why ->
                        refused(
                                "Cannot migrate VM '%s' to server %s: %s"
                                        .formatted(vm.spec().name(), to, why)))
                .orElseGet(() -> asked(state, now, Optional.of(to)));
    }

    private static Optional<RunRight> runsAt(Present state) {
        return state instanceof Running
                        || state instanceof Pairing
                        || state instanceof Copying
                        || state instanceof Lockstep
                ? Rights.right(state)
                : Optional.empty();
    }

    private static Optional<String> whyNot(
            Present state, RunRight here, Context now, ServerName to) {
        var vm = state.vm();
        if (now.view().server(to).isEmpty()) {
            return Optional.of("no such server in this cluster");
        }
        if (vm.spec().isPinned()) {
            return Optional.of("the VM's local disk is on server " + here.server());
        }
        if (state instanceof Lockstep s && s.secondary().server().equals(to)) {
            return Candidates.canWin(now.view(), s.secondary())
                    ? Optional.empty()
                    : Optional.of("not responding");
        }
        var purpose =
                vm.spec().level() == Level.SYSTEM ? PairPurpose.LOCKSTEP : PairPurpose.MIGRATION;
        return PairFit.refusals(vm, purpose, now.view(), here, List.of()).stream()
                .filter(refusal ->
                        refusal.server().equals(to) || refusal.server().equals(here.server()))
                .map(Refusal::explanation)
                .findFirst();
    }

    private static Decision<VmEvent, VmAction> asked(
            Present state, Context now, Optional<ServerName> to) {
        return new VmSteps(now, state).add(new VmEvent.MoveAsked(now.at(), to)).accepted();
    }

    private static Decision<VmEvent, VmAction> refused(String why) {
        return new Rejected<>(Reason.CONFLICT, why);
    }

    /**
     * Whether a VM has tried often enough, or the server that was named cannot take it any more:
     * until the wish ends, no other server gets a copy of its memory.
     */
    static boolean isInVain(Running s, Context now) {
        return s.vm().place()
                .filter(to ->
                        s.vm().pursuit().failures() >= Emptying.TRIES
                                // Its earlier copy there is gone in a moment.
                                || (s.vm().ending().stream().noneMatch(r -> r.server().equals(to))
                                        && whyNot(s, s.right(), now, to).isPresent()))
                .isPresent();
    }

    static VmSteps giveUp(VmSteps steps) {
        return steps.add(new VmEvent.MoveAsked(steps.now().at(), Optional.empty()));
    }
}
