package dev.belay.decision.vm.life;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.time.Duration;
import java.util.List;

/**
 * How a VM that runs on one server comes to run on two.
 *
 * <pre>
 *  Running --a server fits--> Pairing --Reserved--> Copying --LockstepSeen--> Lockstep, Running with
 *   ^  ^                        |    (PairGranted)   | | (LockstepReached)    a mirror, or GoingSolo
 *   |  |                        |                    | |                      elsewhere (migrated)
 *   |  +---ReservationRefused---+                    | |
 *   +---- RaiseFailed (PairEnded) -------------------+ +-- PairEnded --> GoingSolo
 * </pre>
 *
 * <p>Invariants: a secondary is worth nothing before lockstep is stored; whatever happens to one of
 * the two before that, the primary goes on or the VM starts anew from its disk. Lockstep is stored
 * at the word of both their servers: the secondary's is asked for when the primary's has come, so
 * its answer says both (safety.md 22).
 */
final class VmPair {
    private static final int STEP = 10;

    /**
     * Within this time the secondary's server must have seen lockstep. It looks many times a
     * second, and the primary runs in lockstep meanwhile.
     */
    private static final Duration SEEN_WITHIN = Duration.ofSeconds(10);

    private VmPair() {}

    // ---- asking a second server

    static Decision<VmEvent, VmAction> whenPairing(Pairing s, Context now, VmInput input) {
        return s.vm().mirror()
                .map(holder -> BorrowedDisks.whenPairing(s, holder, now, input))
                .orElseGet(() -> whenPairingAnew(s, now, input));
    }

    private static Decision<VmEvent, VmAction> whenPairingAnew(
            Pairing s, Context now, VmInput input) {
        var next = s.vm().epoch().next();
        return switch (input) {
            case VmInput.Reserved(var server, var incarnation, var epoch)
                    when server.equals(s.candidate()) && epoch.equals(next) -> {
                var secondary = new RunRight(s.vm().spec().name(), epoch, server, incarnation);
                var steps =
                        new VmSteps(now, s)
                                .add(new VmEvent.PairGranted(now.at(), s.right(), secondary));
                yield steps.act(prepare((Copying) steps.state())).accepted();
            }
            case VmInput.ReservationRefused(var server, var epoch, var why)
                    when server.equals(s.candidate()) && epoch.equals(next) ->
                    SecondServer.look(
                                    new VmSteps(now, s),
                                    s.right(),
                                    Candidates.plus(s.refusals(), server, why))
                            .accepted();
            case VmInput.Tick _ ->
                    Candidates.gone(s.candidate(), now.view())
                            .map(why -> lookElsewhere(s, now, why))
                            .orElseGet(() ->
                                    VmSteps.ignored("waiting for " + s.candidate() + " to reply"));
            case VmInput.BackOffOver _ -> VmSteps.ignored("already looking for a second server");
            default -> asRunning(s, now, input);
        };
    }

    /** Tells the secondary's server to prepare its half. */
    static VmAction prepare(Copying s) {
        // At level SYSTEM it lets out only what lockstep has compared.
        var level = s.purpose() == PairPurpose.LOCKSTEP ? Level.SYSTEM : Level.RESTART;
        return new VmAction.PrepareSecondary(
                s.secondary(),
                s.primary(),
                s.purpose(),
                s.vm().spec().at(level),
                s.vm().past().told());
    }

    private static Decision<VmEvent, VmAction> lookElsewhere(Pairing s, Context now, String why) {
        var steps =
                new VmSteps(now, s).act(new VmAction.Release(s.candidate(), s.vm().epoch().next()));
        return SecondServer.look(
                        steps, s.right(), Candidates.plus(s.refusals(), s.candidate(), why))
                .accepted();
    }

    /**
     * What happens to the VM itself comes first. If it looks for no second server any more, the
     * memory that one was asked for is given back.
     */
    static Decision<VmEvent, VmAction> asRunning(Pairing s, Context now, VmInput input) {
        var decision = VmRunning.whenRunning(new Running(s.vm(), s.right()), now, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> more)) {
            return decision;
        }
        var steps = new VmSteps(now, s);
        steps.addAll(more);
        if (!(steps.state() instanceof Pairing)) {
            steps.act(new VmAction.Release(s.candidate(), s.vm().epoch().next()));
        }
        return steps.accepted();
    }

    // ---- on the way into lockstep

    static Decision<VmEvent, VmAction> whenCopying(Copying s, Context now, VmInput input) {
        return s.vm().lender()
                .map(lender -> BorrowedDisks.whenCopying(s, lender, now, input))
                .orElseGet(() -> whenCopyingAll(s, now, input));
    }

    private static Decision<VmEvent, VmAction> whenCopyingAll(
            Copying s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var at)
                    when secondary.equals(s.secondary()) ->
                    VmSteps.tell(new VmAction.RaisePair(s.primary(), secondary, at));
            case VmInput.RaiseAdvanced(var primary, var secondary, var stage, var percent)
                    when isOf(s, primary, secondary) && advances(s, stage, percent) ->
                    new VmSteps(now, s)
                            .add(new VmEvent.RaiseProgressed(now.at(), secondary, stage, percent))
                            .accepted();
            case VmInput.PairRaised(var primary, var secondary, _)
                    when isOf(s, primary, secondary) ->
                    new VmSteps(now, s)
                            .act(new VmAction.AwaitLockstep(secondary, primary))
                            .act(new VmAction.OverdueAfter(SEEN_WITHIN, secondary.epoch()))
                            .accepted();
            // The journal would refuse it; the loss is told by the server's entity.
            case VmInput.LockstepSeen(var primary, var secondary)
                    when isOf(s, primary, secondary)
                            && !(Candidates.mayBeGranted(now.view(), primary)
                                    && Candidates.mayBeGranted(now.view(), secondary)) ->
                    VmSteps.ignored("one of the two servers is down");
            case VmInput.LockstepSeen(var primary, var secondary)
                    when isOf(s, primary, secondary) ->
                    lockstep(new VmSteps(now, s), s);
            case VmInput.RaiseOverdue(var epoch) when epoch.equals(s.secondary().epoch()) ->
                    giveUp(
                                    new VmSteps(now, s),
                                    s,
                                    "the second server did not confirm within %d s that it is in sync and connected to the primary"
                                            .formatted(SEEN_WITHIN.toSeconds()),
                                    false)
                            .accepted();
            // What was kept may have been for less: a mirror needs no memory, a raise to SYSTEM
            // does.
            case VmInput.ReservationRefused(var server, var epoch, var why)
                    when server.equals(s.secondary().server())
                            && epoch.equals(s.secondary().epoch()) ->
                    giveUp(new VmSteps(now, s), s, why, false).accepted();
            case VmInput.RaiseFailed(var primary, var secondary, var why)
                    when isOf(s, primary, secondary) ->
                    SecondServer.pursue(giveUp(new VmSteps(now, s), s, why, true)).accepted();
            case VmInput.PartnerLost(var claimant, var partner, var why)
                    when isOf(s, claimant, partner) || isOf(s, partner, claimant) ->
                    giveUp(
                                    new VmSteps(now, s),
                                    s,
                                    "the servers lost contact before the sync completed: " + why,
                                    false)
                            .accepted();
            case VmInput.Tick _ when Emptying.isInVain(s, now.view()) ->
                    giveUp(
                                    new VmSteps(now, s),
                                    s,
                                    Emptying.why(s.vm(), s.secondary(), now.view()),
                                    false)
                            .accepted();
            case VmInput.Tick _ when isOutdated(s, now.view()) ->
                    giveUp(
                                    new VmSteps(now, s),
                                    s,
                                    s.purpose() == PairPurpose.MIGRATION
                                            ? "server %s is back in service"
                                                    .formatted(s.primary().server())
                                            : "the VM now needs a different copy",
                                    false)
                            .accepted();
            default -> {
                var trouble = VmSolo.trouble(input, s.primary());
                if (trouble.isPresent()) {
                    yield primaryFails(s, now, input);
                }
                yield VmSolo.trouble(input, s.secondary())
                        .map(why -> giveUp(new VmSteps(now, s), s, why, false).accepted())
                        .orElseGet(() ->
                                VmSteps.ignoredNews(
                                        "%s is syncing from %s"
                                                .formatted(s.secondary(), s.primary()),
                                        input));
            }
        };
    }

    /**
     * Whether the copy is not wanted any more. A mirror was better than nothing until a server
     * could take a second copy in lockstep; and the VM need not leave a server that is in use
     * again.
     */
    private static boolean isOutdated(Copying s, ClusterView view) {
        var vm = s.vm();
        return switch (s.purpose()) {
            case MIRROR ->
                    (vm.wantsPair() && PairFit.mayTake(vm, PairPurpose.LOCKSTEP, s.primary(), view))
                            || (Emptying.passes(vm, s.primary(), view)
                                    && !DiskHolds.isHeld(s, view));
            case LOCKSTEP -> !vm.wantsPair();
            case MIGRATION -> !Emptying.leaves(vm, s.primary().server(), view);
        };
    }

    private static boolean isOf(Copying s, RunRight primary, RunRight secondary) {
        return primary.equals(s.primary()) && secondary.equals(s.secondary());
    }

    /**
     * Whether this progress is worth a place in the journal. The end of a stage is not, as the next
     * one begins then; nor is the last stage, in which the guest is paused and its clients wait.
     */
    static boolean advances(Copying s, CopyStage stage, int percent) {
        return (stage.compareTo(s.stage()) > 0 && stage.purpose() == s.purpose())
                || (stage == s.stage()
                        && stage != CopyStage.LOCKSTEP
                        && percent >= s.percent() + STEP
                        && percent < 100);
    }

    private static Decision<VmEvent, VmAction> lockstep(VmSteps steps, Copying s) {
        if (s.purpose() == PairPurpose.MIRROR) {
            return VmMirror.reached(steps, s.primary(), s.secondary()).accepted();
        }
        if (s.purpose() == PairPurpose.MIGRATION) {
            return migrated(steps, s).accepted();
        }
        steps.add(new VmEvent.LockstepReached(steps.now().at(), s.primary(), s.secondary()))
                .act(new VmAction.SettleAfter(VmRecovery.SETTLED, s.secondary().epoch()));
        if (s.vm().spec().isMirrored()) {
            confirmLockstep(s.primary(), s.secondary()).forEach(steps::act);
        }
        return steps.accepted();
    }

    /**
     * The other server has all of the VM, which is paused on both. Which of them goes on the
     * journal says from here on (safety.md 24).
     */
    private static VmSteps migrated(VmSteps steps, Copying s) {
        if (!Candidates.canWin(steps.now().view(), s.secondary())) {
            return giveUp(steps, s, "the target server is not responding", false);
        }
        var why = Emptying.why(s.vm(), s.primary(), steps.now().view());
        VmRecovery.beginPlanned(steps, s.primary(), why);
        return VmSolo.solo(steps, s.secondary(), s.primary(), why);
    }

    /**
     * Tells both halves that they are in lockstep. Each may live by the other one from the moment
     * that it hears so.
     */
    static List<VmAction> confirmLockstep(RunRight primary, RunRight secondary) {
        return List.of(
                new VmAction.ConfirmLockstep(primary, secondary),
                new VmAction.ConfirmLockstep(secondary, primary));
    }

    /**
     * Ends the secondary.
     *
     * @param plain the primary need not be told
     */
    static VmSteps giveUp(VmSteps steps, Copying s, String why, boolean plain) {
        if (s.vm().lender().isPresent()) {
            return BorrowedDisks.stay(steps, s, why);
        }
        steps.add(new VmEvent.PairEnded(steps.now().at(), s.primary(), s.secondary(), why, plain));
        if (!plain) {
            steps.act(new VmAction.GoSolo(s.primary(), s.secondary()));
        }
        return steps.act(new VmAction.StopReplica(s.secondary(), true));
    }

    /** The secondary is no help before lockstep, so the VM goes on like one on a single server. */
    private static Decision<VmEvent, VmAction> primaryFails(Copying s, Context now, VmInput input) {
        var why = "the primary failed before the sync completed";
        var decision = VmRunning.whenRunning(new Running(s.vm(), s.primary()), now, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> more)) {
            return giveUp(new VmSteps(now, s), s, why, false).accepted();
        }
        var steps = giveUp(new VmSteps(now, s), s, why, true);
        steps.addAll(more);
        return steps.accepted();
    }
}
