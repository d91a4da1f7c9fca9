package dev.belay.decision.vm.life;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** How a VM that runs on one server looks for a second one. */
final class SecondServer {
    private SecondServer() {}

    /** The next step towards a second server of a VM that runs on one. */
    static VmSteps pursue(VmSteps steps) {
        if (!(steps.state() instanceof Running running) || !seeks(steps, running.right())) {
            return steps;
        }
        return steps.vm().pursuit().failures() > 0
                ? steps.act(wake(steps.vm()))
                : look(steps, running.right(), Candidates.asked(steps.vm().pursuit().refusals()));
    }

    private static boolean seeks(VmSteps steps, RunRight right) {
        var vm = steps.vm();
        return !vm.isGrowing()
                && (vm.wantsSecond()
                        || (vm.mirror().isEmpty()
                                && !DiskJobs.holdBack(steps)
                                && Emptying.migrates(vm, right, steps.now().view())));
    }

    /**
     * Looks again after a pause. Servers that failed the last time are tried only if no other one
     * is left.
     */
    static VmSteps again(VmSteps steps, RunRight right) {
        if (!seeks(steps, right)) {
            return steps;
        }
        var vm = steps.vm();
        var view = steps.now().view();
        var asked = Candidates.asked(vm.pursuit().refusals());
        boolean other =
                PairFit.candidates(vm, sought(steps, right, asked), view, right, asked)
                        .findAny()
                        .isPresent();
        return look(steps, right, other ? asked : List.of());
    }

    /**
     * What the second server is to be for. If none looks able to run the VM in lockstep, one that
     * keeps a copy of its disks is better than none.
     */
    private static PairPurpose sought(VmSteps steps, RunRight right, List<Refusal> asked) {
        var vm = steps.vm();
        var view = steps.now().view();
        if (DiskJobs.holdBack(steps) && !vm.wantsPair()) {
            return PairPurpose.MIRROR;
        }
        if (Emptying.passes(vm, right, view) || !vm.wantsSecond()) {
            return PairPurpose.MIGRATION;
        }
        boolean mirror =
                vm.wantsPair()
                        && vm.as(Level.RESTART).wantsMirror()
                        && !PairFit.mayTake(vm, PairPurpose.LOCKSTEP, right, view)
                        // A server that came just now has not told yet what it can do.
                        && PairFit.candidates(vm, PairPurpose.MIRROR, view, right, asked)
                                .anyMatch(server -> server.qemu().isPresent());
        return mirror ? PairPurpose.MIRROR : vm.purpose();
    }

    static VmSteps look(VmSteps steps, RunRight right, List<Refusal> asked) {
        var vm = steps.vm();
        var view = steps.now().view();
        var purpose = sought(steps, right, asked);
        var candidate = PairFit.candidates(vm, purpose, view, right, asked).findFirst();
        if (candidate.isPresent()) {
            var server = candidate.get().name();
            var instead = Optional.of(CopyStage.first(purpose)).filter(it -> it != vm.first());
            return steps.add(new VmEvent.PairingTried(steps.now().at(), server, asked, instead))
                    .act(
                            new VmAction.Reserve(
                                    server,
                                    vm.epoch().next(),
                                    PairFit.secondaryMiB(vm.spec(), purpose)));
        }
        refused(steps, purpose, right, asked);
        return asked.isEmpty() ? steps : steps.act(wake(steps.vm()));
    }

    static void refused(VmSteps steps, PairPurpose purpose, RunRight right, List<Refusal> asked) {
        var refusals = PairFit.refusals(steps.vm(), purpose, steps.now().view(), right, asked);
        if (!(steps.state() instanceof Running)
                || !steps.vm().pursuit().refusals().equals(refusals)) {
            steps.add(new VmEvent.NoPartnerFound(steps.now().at(), refusals));
        }
    }

    static VmAction wake(Vm vm) {
        return new VmAction.WakeAfter(pause(vm), vm.epoch());
    }

    /**
     * The first pauses are short, as clients notice the next failure while there is no second copy.
     */
    private static Duration pause(Vm vm) {
        return Duration.ofSeconds(1L << Math.clamp(vm.pursuit().failures() - 2, 0, 4));
    }

    /** What a VM that runs on one server and should run on two waits for. */
    static List<VmAction> pending(Vm vm) {
        boolean waits =
                vm.pursuit().failures() > 0 || !Candidates.asked(vm.pursuit().refusals()).isEmpty();
        return vm.wantsSecond() && waits ? List.of(wake(vm)) : List.of();
    }
}
