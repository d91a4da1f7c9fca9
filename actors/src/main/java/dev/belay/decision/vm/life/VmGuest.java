package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm.Trouble;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.OnPowerOff;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;

/** What a VM's guest does by itself: that it switches itself off, or gets into trouble. */
final class VmGuest {
    private VmGuest() {}

    /**
     * A shutdown from inside the guest counts as the user's wish if the VM's specification says so.
     */
    static VmSteps switchedOff(VmSteps steps, RunRight right) {
        return steps.vm().isWanted() && steps.vm().spec().shutdown().onPowerOff() == OnPowerOff.STOP
                ? steps.add(new VmEvent.GuestSwitchedOff(steps.now().at(), right))
                : steps;
    }

    /** The guest has switched itself off, but its QEMU is still there, and is ended, too. */
    static VmSteps end(VmSteps steps, RunRight right) {
        return switchedOff(steps, right)
                .add(
                        new VmEvent.StopBegan(
                                steps.now().at(), right, true, false, VmHistory.SWITCHED_OFF))
                .act(new VmAction.StopReplica(right, true));
    }

    static Decision<VmEvent, VmAction> seen(Present s, Context now, VmInput.TroubleSeen seen) {
        var known = s.vm().trouble().map(Trouble::what);
        if (Rights.isNotKnownToRun(s)
                || !Rights.right(s).equals(Optional.of(seen.right()))
                || known.equals(seen.what())) {
            return VmSteps.ignored("already known or resolved");
        }
        return new VmSteps(now, s)
                .add(
                        seen.what()
                                .<VmEvent>map(what ->
                                        new VmEvent.TroubleBegan(now.at(), seen.right(), what))
                                .orElseGet(() -> new VmEvent.TroubleEnded(now.at(), seen.right())))
                .accepted();
    }

    /** Asks whether the guest is well again, as long as it is not. */
    static List<VmAction> pending(Present s) {
        return s.vm().trouble().isPresent()
                        && !Rights.isNotKnownToRun(s)
                        && !(s instanceof Stopping)
                ? Rights.right(s).<VmAction>map(VmAction.AskTrouble::new).stream().toList()
                : List.of();
    }
}
