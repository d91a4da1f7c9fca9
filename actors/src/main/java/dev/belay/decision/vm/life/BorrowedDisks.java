package dev.belay.decision.vm.life;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;

/**
 * A guest whose own disks failed goes on over those of its mirror, and follows them to its server.
 *
 * <pre>
 *  Running, mirrored --DiskFailed (OwnDiskLeft)--> Running, borrowing <--RaiseFailed-- Copying --GuestSent--> GoingSolo there
 *                                                     |        |                          ^
 *                                                     |        +--that server has room----+
 *       it starts where the copy is <-- Stopping <----+-- the copy, or the way to it, is lost
 * </pre>
 *
 * <p>Invariants: the write that failed is acknowledged only after the journal has outdated the
 * disks that miss it (safety.md 2), and the copy that lends is never outdated. A guest that was
 * sent never goes on where it was, whatever becomes of it (24).
 */
final class BorrowedDisks {
    private BorrowedDisks() {}

    /**
     * The VM uses something on its server that is sick, and its mirror's server is better off: it
     * follows its disks there before it has to. It leaves its own disks, which still work, only
     * once that server keeps memory for it.
     */
    static Optional<Decision<VmEvent, VmAction>> leaveEarly(
            VmSteps steps, Running s, RunRight holder, boolean again) {
        var refused = Candidates.asked(s.vm().pursuit().refusals());
        boolean may =
                PairFit.isMirrorEnough(s.vm())
                        && isSick(s.vm(), s.right(), steps.now())
                        && (again || refused.isEmpty())
                        && refusal(s, holder, steps.now()).isEmpty();
        return may
                ? Optional.of(
                        steps.add(
                                        new VmEvent.PairingTried(
                                                steps.now().at(),
                                                holder.server(),
                                                List.of(),
                                                Optional.of(CopyStage.MIGRATION)))
                                .act(room(s.vm(), holder))
                                .accepted())
                : Optional.empty();
    }

    private static boolean isSick(Vm vm, RunRight right, Context now) {
        return now.view().sick(right.server(), vm.spec()).isPresent();
    }

    private static VmAction room(Vm vm, RunRight holder) {
        return Actions.keep(holder, PairFit.secondaryMiB(vm.spec(), PairPurpose.MIGRATION));
    }

    static Decision<VmEvent, VmAction> whenPairing(
            Pairing s, RunRight holder, Context now, VmInput input) {
        var steps = new VmSteps(now, s);
        return switch (input) {
            case VmInput.Reserved(var server, _, var epoch)
                    when server.equals(holder.server()) && epoch.equals(holder.epoch()) ->
                    leaveSick(steps, s, holder);
            case VmInput.ReservationRefused(var server, var epoch, var why)
                    when server.equals(holder.server()) && epoch.equals(holder.epoch()) ->
                    stayHere(steps, List.of(new Refusal(server, why, true)));
            case VmInput.Tick _ ->
                    isSick(s.vm(), s.right(), now)
                                    && Candidates.gone(holder.server(), now.view()).isEmpty()
                            ? VmSteps.ignored("waiting for " + holder.server() + " to reply")
                            : stayHere(steps, List.of());
            case VmInput.BackOffOver _ ->
                    VmSteps.ignored("waiting for " + holder.server() + " to reply");
            default -> VmPair.asRunning(s, now, input);
        };
    }

    private static Decision<VmEvent, VmAction> stayHere(VmSteps steps, List<Refusal> refusals) {
        return steps.add(new VmEvent.NoPartnerFound(steps.now().at(), refusals)).accepted();
    }

    private static Decision<VmEvent, VmAction> leaveSick(
            VmSteps steps, Pairing s, RunRight holder) {
        var now = steps.now();
        var sick = now.view().sick(s.right().server(), s.vm().spec());
        if (sick.isEmpty()
                || !Candidates.canWin(now.view(), s.right())
                || !Candidates.canWin(now.view(), holder)) {
            return stayHere(steps, List.of());
        }
        steps.add(
                        new VmEvent.OwnDiskLeft(
                                now.at(), s.right(), holder, ServerExplanation.sick(sick.get())))
                .act(new VmAction.BorrowDisks(s.right(), holder));
        return follow(steps, (Running) steps.state(), holder).accepted();
    }

    /**
     * Leaves the VM's own disks for those of its mirror; empty if it cannot, and is to start anew.
     */
    static Optional<Decision<VmEvent, VmAction>> leaveOwn(
            VmSteps steps, RunRight primary, RunRight holder, String why) {
        var now = steps.now();
        if (!Candidates.lives(now.view(), primary) || !Candidates.lives(now.view(), holder)) {
            return Optional.empty();
        }
        // The server that says so now says it again.
        if (!Candidates.mayBeGranted(now.view(), primary)
                || !Candidates.mayBeGranted(now.view(), holder)) {
            return Optional.of(VmSteps.ignored("one of the two servers may be down"));
        }
        return Optional.of(
                steps.add(new VmEvent.OwnDiskLeft(now.at(), primary, holder, why))
                        .act(new VmAction.BorrowDisks(primary, holder))
                        .accepted());
    }

    /**
     * What an input means for a VM that borrows disks; empty if it means the same as for any that
     * runs.
     */
    static Optional<Decision<VmEvent, VmAction>> whenRunning(
            Running s, RunRight lender, Context now, VmInput input) {
        return switch (input) {
            case VmInput.DiskFailed(var right, _, _) when right.equals(s.right()) ->
                    Optional.of(VmSteps.ignored("the local disk copy is no longer in use"));
            case VmInput.DiskSilent _ ->
                    Optional.of(VmSteps.ignored("the local disk copy is no longer in use"));
            case VmInput.PartnerLost(var claimant, var partner, var why)
                    when claimant.equals(s.right()) && partner.equals(lender) ->
                    Optional.of(end(new VmSteps(now, s), s.right(), lender, why).accepted());
            // That try was given up, and nothing of it runs any more.
            case VmInput.GuestSent(var primary, var to)
                    when primary.equals(s.right()) && to.equals(lender) ->
                    Optional.of(
                            end(
                                            new VmSteps(now, s),
                                            primary,
                                            lender,
                                            "the guest had already been migrated")
                                    .accepted());
            case VmInput.PartnerLost _, VmInput.PairRaised _ ->
                    Optional.of(VmSteps.ignored("running on the disks of " + lender));
            // The disks answer again, or are lost; nothing else helps the guest.
            case VmInput.ReplicaHung(var right, _) when right.equals(lender) ->
                    Optional.of(VmSteps.ignored("there is no other disk copy"));
            case VmInput.Tick _ when s.vm().pursuit().failures() == 0 ->
                    Optional.of(follow(new VmSteps(now, s), s, lender).accepted());
            case VmInput.BackOffOver(var epoch) when epoch.equals(s.vm().epoch()) ->
                    Optional.of(follow(new VmSteps(now, s), s, lender).accepted());
            case VmInput.Tick _, VmInput.BackOffOver _, VmInput.Settled _ ->
                    Optional.of(VmSteps.ignored("running on the disks of " + lender));
            default ->
                    VmSolo.trouble(input, lender)
                            .map(why ->
                                    end(new VmSteps(now, s), s.right(), lender, why).accepted());
        };
    }

    private static VmSteps end(VmSteps steps, RunRight right, RunRight lender, String why) {
        return VmRecovery.stopToRestart(
                steps,
                right,
                "%s, and the mirror on server %s was lost: %s"
                        .formatted(why(steps, right), lender.server(), why),
                true);
    }

    /** The VM leaves its own disk for a dead uplink, too. */
    private static String why(VmSteps steps, RunRight right) {
        return steps.now().view().sick(right.server(), steps.vm().spec()).isPresent()
                ? Emptying.why(steps.vm(), right, steps.now().view())
                : "the VM stopped using its disk copy on server %s".formatted(right.server());
    }

    // ---- to the server that has its disks

    private static VmSteps follow(VmSteps steps, Running s, RunRight lender) {
        var refusal = refusal(s, lender, steps.now());
        if (refusal.isPresent()) {
            var known = s.vm().pursuit().refusals().equals(List.of(refusal.get()));
            return known
                    ? steps
                    : steps.add(
                            new VmEvent.NoPartnerFound(steps.now().at(), List.of(refusal.get())));
        }
        steps.add(new VmEvent.PairGranted(steps.now().at(), s.right(), lender));
        return steps.act(room(s.vm(), lender)).act(VmPair.prepare((Copying) steps.state()));
    }

    private static Optional<Refusal> refusal(Running s, RunRight lender, Context now) {
        if (!s.vm().isWanted()
                || !Candidates.canWin(now.view(), s.right())
                || !Candidates.canWin(now.view(), lender)) {
            return Optional.of(new Refusal(lender.server(), "currently not responding", false));
        }
        var view = now.view();
        return PairFit.refusal(
                s.vm(),
                PairPurpose.MIGRATION,
                view,
                view.server(s.right().server()).orElseThrow(),
                view.server(lender.server()).orElseThrow(),
                List.of());
    }

    static Decision<VmEvent, VmAction> whenCopying(
            Copying s, RunRight lender, Context now, VmInput input) {
        var steps = new VmSteps(now, s);
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var at)
                    when secondary.equals(lender) && at.purpose() == PairPurpose.MIGRATION ->
                    VmSteps.tell(new VmAction.RaisePair(s.primary(), lender, at));
            case VmInput.RaiseAdvanced(var primary, var secondary, var stage, var percent)
                    when primary.equals(s.primary())
                            && secondary.equals(lender)
                            && VmPair.advances(s, stage, percent) ->
                    steps.add(new VmEvent.RaiseProgressed(now.at(), lender, stage, percent))
                            .accepted();
            // Its server may be back in a moment, and the first one says so again.
            case VmInput.GuestSent _
                    when Candidates.lives(now.view(), lender)
                            && !Candidates.canWin(now.view(), lender) ->
                    VmSteps.ignored("the target server is not responding");
            case VmInput.GuestSent(var primary, var to)
                    when primary.equals(s.primary()) && to.equals(lender) ->
                    sent(steps, s, lender).accepted();
            // The primary does not know yet that it has left its own disks.
            case VmInput.PairRaised(var primary, var secondary, _)
                    when primary.equals(s.primary()) && secondary.equals(lender) ->
                    VmSteps.tell(new VmAction.BorrowDisks(primary, lender));
            case VmInput.RaiseFailed(var primary, var secondary, var why)
                    when primary.equals(s.primary()) && secondary.equals(lender) ->
                    stay(steps, s, why).accepted();
            case VmInput.ReservationRefused(var server, var epoch, var why)
                    when server.equals(lender.server()) && epoch.equals(lender.epoch()) ->
                    stay(steps, s, why).accepted();
            case VmInput.Tick _ when now.view().isEmptied(lender.server()) ->
                    stay(steps, s, Emptying.why(lender)).accepted();
            case VmInput.Tick _, VmInput.BackOffOver _ ->
                    VmSteps.ignored("migrating to server " + lender.server());
            default -> asRunning(s, now, input);
        };
    }

    private static VmSteps sent(VmSteps steps, Copying s, RunRight lender) {
        if (!Candidates.canWin(steps.now().view(), lender)) {
            return end(
                    stay(steps, s, "the target server is not responding"),
                    s.primary(),
                    lender,
                    "currently not responding");
        }
        VmRecovery.begin(steps, s.primary(), why(steps, s.primary()), false);
        return VmSolo.solo(steps, lender, s.primary(), why(steps, s.primary()));
    }

    /** The guest runs on, over the same disks. */
    static VmSteps stay(VmSteps steps, Copying s, String why) {
        var lender = s.secondary();
        return steps.add(new VmEvent.PairEnded(steps.now().at(), s.primary(), lender, why, true))
                .act(new VmAction.BorrowDisks(s.primary(), lender))
                .act(
                        new VmAction.PrepareSecondary(
                                lender,
                                s.primary(),
                                PairPurpose.MIRROR,
                                s.vm().spec().at(Level.RESTART),
                                s.vm().past()));
    }

    /** What happens to the VM itself comes first. */
    private static Decision<VmEvent, VmAction> asRunning(Copying s, Context now, VmInput input) {
        var decision = VmRunning.whenRunning(new Running(s.vm(), s.primary()), now, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> more)) {
            return decision;
        }
        var steps = stay(new VmSteps(now, s), s, "interrupted by another operation");
        steps.addAll(more);
        return steps.accepted();
    }

    /** What a VM that borrows disks still waits for. */
    static List<VmAction> pending(Vm vm, RunRight right) {
        return vm.lender()
                .map(lender ->
                        vm.pursuit().failures() > 0
                                ? List.of(
                                        new VmAction.BorrowDisks(right, lender),
                                        SecondServer.wake(vm))
                                : List.<VmAction>of(new VmAction.BorrowDisks(right, lender)))
                .orElse(List.of());
    }
}
