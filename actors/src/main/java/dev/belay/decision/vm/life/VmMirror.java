package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A VM on one server of whose mirrored disks another one keeps a copy. {@link VmPair} tells how it
 * comes to that, {@link BorrowedDisks} what becomes of it when its own disks fail.
 *
 * <pre>
 *  Running, mirrored --the copy misses a write, or is not wanted--> GoingSolo --SoloDone--> Running
 *      |                   (SoloGranted: it is outdated from here on)
 *      +--its own disks miss one (OwnDiskLeft: these are outdated)--> Running over the copy
 *      +--the VM ends (MirrorEnded: both copies are the newest)--> as ever
 *      +--its server is lost--> FailingOver, mirrored --the copy ended, or the proof came (MirrorEnded)--> as ever
 * </pre>
 *
 * <p>Invariant: a write that a copy misses is acknowledged only after the journal has outdated that
 * copy (safety.md 2). Only the one that runs the guest is believed about that (7).
 */
final class VmMirror {
    private VmMirror() {}

    static VmSteps reached(VmSteps steps, RunRight primary, RunRight holder) {
        return steps.add(new VmEvent.MirrorReached(steps.now().at(), primary, holder))
                .act(settle(holder));
    }

    private static VmAction settle(RunRight holder) {
        return new VmAction.SettleAfter(VmRecovery.SETTLED, holder.epoch());
    }

    /** What an input means for the mirror; empty if it means nothing for it, or there is none. */
    static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running s, Context now, VmInput input) {
        return s.vm().lender().isPresent()
                ? BorrowedDisks.whenRunning(s, s.vm().lender().get(), now, input)
                : s.vm().mirror().flatMap(holder -> whenMirrored(s, holder, now, input));
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running s, RunRight holder, Context now, VmInput input) {
        var steps = new VmSteps(now, s);
        var sick =
                input instanceof VmInput.Tick || input instanceof VmInput.BackOffOver
                        ? BorrowedDisks.leaveEarly(
                                steps, s, holder, input instanceof VmInput.BackOffOver)
                        : Optional.<Decision<VmEvent, VmAction>>empty();
        return sick.isPresent() ? sick : whenMirrored(steps, s, holder, input);
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            VmSteps steps, Running s, RunRight holder, VmInput input) {
        var now = steps.now();
        return switch (input) {
            case VmInput.PartnerLost(var claimant, var partner, var why)
                    when claimant.equals(s.right()) && partner.equals(holder) ->
                    // The journal would refuse it for a lost server, whose entity tells the loss.
                    Optional.of(
                            Candidates.mayBeGranted(now.view(), claimant)
                                    ? drop(steps, s.right(), why).accepted()
                                    : VmSteps.ignored("its server is down or suspect"));
            case VmInput.PartnerLost(var claimant, _, _) when claimant.equals(holder) ->
                    Optional.of(
                            VmSteps.ignored(
                                    "a mirror cannot take over; only the primary may report a lost partner"));
            case VmInput.DiskFailed(var right, var disk, var why)
                    when right.equals(s.right()) && PairFit.isMirrorEnough(s.vm()) ->
                    BorrowedDisks.leaveOwn(
                            steps, s.right(), holder, "disk %s failed: %s".formatted(disk, why));
            // The guest waits, and may go on when its disk answers again: no reason to reboot.
            case VmInput.DiskSilent(var right, var why) when right.equals(s.right()) ->
                    Optional.of(
                            Optional.of(s.vm())
                                    .filter(PairFit::isMirrorEnough)
                                    .filter(_ ->
                                            Emptying.sickDisk(holder.server(), now.view())
                                                    .isEmpty())
                                    .flatMap(_ -> BorrowedDisks.leaveOwn(steps, right, holder, why))
                                    .orElseGet(() -> VmSteps.ignored("no usable mirror")));
            case VmInput.PairRaised(var primary, var secondary, _)
                    when primary.equals(s.right()) && secondary.equals(holder) ->
                    Optional.of(VmSteps.ignored("mirror already recorded"));
            case VmInput.Settled(var epoch)
                    when epoch.equals(holder.epoch()) && s.vm().pursuit().failures() > 0 ->
                    // A mirror does not mend what kept the VM from leaving this server.
                    Optional.of(
                            Emptying.leaves(s.vm(), s.right().server(), now.view())
                                    ? VmSteps.tell(settle(holder))
                                    : steps.add(new VmEvent.VmSettled(now.at(), epoch)).accepted());
            case VmInput.Tick _ when DiskJobs.holdBack(steps) -> Optional.empty();
            case VmInput.Tick _ when s.vm().isGrowing() ->
                    Optional.of(leave(steps, s, "a disk is being resized").accepted());
            case VmInput.Tick _ when now.view().isEmptied(holder.server()) ->
                    Optional.of(leave(steps, s, Emptying.why(holder)).accepted());
            case VmInput.Tick _ when Emptying.passes(s.vm(), s.right(), now.view()) ->
                    Optional.of(
                            leave(steps, s, Emptying.why(s.vm(), s.right(), now.view()))
                                    .accepted());
            case VmInput.Tick _ when s.vm().wantsPair() ->
                    Optional.of(insteadOfMirror(steps, s).accepted());
            default -> VmSolo.trouble(input, holder).map(why -> leave(steps, s, why).accepted());
        };
    }

    /**
     * Gives the mirror up, unless the server that runs the guest cannot be told. That one may be
     * lost in a moment, and the copy, which has all that was acknowledged, would be outdated for
     * nothing. Whatever speaks against the mirror is heard or seen again.
     */
    static VmSteps leave(VmSteps steps, Running s, String why) {
        // The last copy is never outdated.
        return Candidates.canWin(steps.now().view(), s.right()) && s.vm().lender().isEmpty()
                ? drop(steps, s.right(), why)
                : steps;
    }

    /**
     * A VM that is to run on two servers keeps its mirror until a server can take a second copy of
     * it, as that is better than nothing.
     */
    static VmSteps insteadOfMirror(VmSteps steps, Running s) {
        if (PairFit.mayTake(steps.vm(), PairPurpose.LOCKSTEP, s.right(), steps.now().view())) {
            return leave(steps, s, "replacing the mirror with a lockstep secondary");
        }
        var asked = Candidates.asked(steps.vm().pursuit().refusals());
        SecondServer.refused(steps, PairPurpose.LOCKSTEP, s.right(), asked);
        return steps;
    }

    /** The guest goes on without the mirror, which is outdated from here on. */
    private static VmSteps drop(VmSteps steps, RunRight primary, String why) {
        return steps.vm()
                .mirror()
                .map(holder ->
                        steps.add(new VmEvent.SoloGranted(steps.now().at(), primary, holder, why))
                                .act(new VmAction.GoSolo(primary, holder))
                                .act(new VmAction.StopReplica(holder, true)))
                .orElse(steps);
    }

    /** What keeps the copy may end while the VM still waits for the proof about its own server. */
    static Optional<Decision<VmEvent, VmAction>> whenFailingOver(
            VmState.FailingOver s, Context now, VmInput input) {
        return s.vm().mirror()
                .filter(holder -> Rights.isEndedOrLost(input, holder))
                .map(holder ->
                        new VmSteps(now, s)
                                .add(
                                        new VmEvent.MirrorEnded(
                                                now.at(),
                                                s.lost(),
                                                holder,
                                                "the mirror has stopped"))
                                .act(new VmAction.Release(holder.server(), holder.epoch()))
                                .accepted());
    }

    /**
     * What keeps the copy is told to end until it has. Otherwise it would be left behind when the
     * VM starts elsewhere, or not again.
     */
    static List<VmAction> pendingEnd(Vm vm) {
        return vm.mirror()
                .map(holder ->
                        List.of(new VmAction.StopReplica(holder, true), Actions.standing(holder)))
                .orElse(List.of());
    }

    static List<VmAction> pending(Vm vm) {
        var actions = new ArrayList<VmAction>();
        vm.mirror()
                .ifPresent(holder -> {
                    actions.add(Actions.confirm(vm, holder));
                    actions.add(Actions.standing(holder));
                    actions.add(Actions.keep(holder, 0));
                    if (vm.pursuit().failures() > 0) {
                        actions.add(settle(holder));
                    }
                    if (!Candidates.asked(vm.pursuit().refusals()).isEmpty()) {
                        actions.add(SecondServer.wake(vm));
                    }
                });
        return actions;
    }
}
