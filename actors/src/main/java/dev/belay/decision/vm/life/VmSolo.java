package dev.belay.decision.vm.life;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.RunRight;
import dev.belay.model.WireNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * How a VM on two servers goes on on one.
 *
 * <pre>
 *  Lockstep --one is lost, fails, or is not wanted--> GoingSolo --SoloDone--> Running
 *     |                   (SoloGranted)                   |
 *     +-- both servers are lost --> FailingOver <---------+-- the winner's server is lost, too
 * </pre>
 *
 * <p>Invariant: of two in lockstep one is chosen, in the journal, before either is told; the other
 * is never heard again, and the newest bytes are the winner's (safety.md 5, 7). The winner does not
 * wait for the loser's end: a primary without its secondary is not heard until it is told to go on
 * alone, a secondary never was.
 */
final class VmSolo {
    /**
     * A planned move waits for a checkpoint at most this long; it takes a tenth of that or less.
     */
    private static final Duration CHECKPOINT_LIMIT = Duration.ofSeconds(1);

    private VmSolo() {}

    // ---- one of two

    static Decision<VmEvent, VmAction> whenLockstep(Lockstep s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.PartnerLost(var claimant, var partner, _)
                    when isOf(s, claimant, partner) && isAtFault(s, now, claimant) ->
                    VmSteps.ignored(
                            "its own disk has failed, and %s may be healthy".formatted(partner));
            // The claimant speaks, so it is there.
            case VmInput.PartnerLost(var claimant, var partner, var why)
                    when isOf(s, claimant, partner)
                            && Candidates.mayBeGranted(now.view(), claimant) ->
                    failover(
                                    s,
                                    now,
                                    claimant,
                                    "%s lost its lockstep connection to %s: %s"
                                            .formatted(claimant.server(), partner.server(), why))
                            .accepted();
            case VmInput.HandOver(var primary, var secondary, var asked)
                    when primary.equals(s.primary())
                            && secondary.equals(s.secondary())
                            && (asked || isToBeEmptied(s, now))
                            && Candidates.canWin(now.view(), secondary) ->
                    move(s, now, secondary, whyHandOver(s, now, asked)).accepted();
            case VmInput.Settled(var epoch)
                    when epoch.equals(s.secondary().epoch()) && s.vm().pursuit().failures() > 0 ->
                    new VmSteps(now, s).add(new VmEvent.VmSettled(now.at(), epoch)).accepted();
            case VmInput.Tick _ when DiskHolds.isHeld(s, now.view()) ->
                    VmSteps.ignored("a job is reading its disks");
            case VmInput.Tick _ when !s.vm().wantsPair() || s.vm().isGrowing() ->
                    windDown(new VmSteps(now, s), s).accepted();
            case VmInput.Tick _ -> empty(s, now);
            case VmInput.GuestPanicked(var right)
                    when right.equals(s.primary()) && Candidates.mayBeGranted(now.view(), right) ->
                    VmRecovery.stopToRestart(
                                    chooseFirst(now, s, "guest kernel panic"),
                                    right,
                                    "guest kernel panic",
                                    false)
                            .accepted();
            case VmInput.GuestSwitchedOff(var right)
                    when right.equals(s.primary()) && Candidates.mayBeGranted(now.view(), right) ->
                    VmGuest.end(chooseFirst(now, s, VmHistory.SWITCHED_OFF), right).accepted();
            case VmInput.ReplicaGone(var right, var cause, var detail)
                    when right.equals(s.primary())
                            && cause == VmInput.Cause.POWERED_OFF
                            && Candidates.mayBeGranted(now.view(), right) ->
                    VmRecovery.died(
                                    chooseFirst(now, s, VmHistory.SWITCHED_OFF),
                                    right,
                                    cause,
                                    detail)
                            .accepted();
            default -> {
                var first = trouble(input, s.primary());
                if (first.isPresent()) {
                    yield primaryFails(s, now, input, first.get());
                }
                var second = trouble(input, s.secondary());
                yield second.isPresent() && Candidates.canWin(now.view(), s.primary())
                        ? failover(s, now, s.primary(), second.get()).accepted()
                        : VmSteps.ignoredNews("running in lockstep", input);
            }
        };
    }

    /**
     * Chooses the primary after its guest did something by itself: the secondary's guest has done
     * the same, or will.
     */
    private static VmSteps chooseFirst(Context now, Lockstep s, String why) {
        return choose(new VmSteps(now, s), s.primary(), s.secondary(), why);
    }

    /**
     * Whether the claimant had better not win, as its own disk has failed. A secondary that cannot
     * write loses its primary, which then says so, too, and can go on. If the primary is gone, its
     * server does not answer in a moment, and the secondary is heard when it repeats its claim. A
     * primary is always heard, as its guest may have been muted for it.
     */
    private static boolean isAtFault(Lockstep s, Context now, RunRight claimant) {
        return claimant.equals(s.secondary())
                && s.vm().spec().isMirrored()
                && hasFailedDisk(claimant, now)
                && !hasFailedDisk(s.primary(), now)
                && Candidates.canWin(now.view(), s.primary());
    }

    private static boolean hasFailedDisk(RunRight right, Context now) {
        return now.view()
                .server(right.server())
                .flatMap(here -> here.sick(Component.Kind.DISK))
                .filter(disk -> disk.health() == Component.Health.FAILED)
                .isPresent();
    }

    private static boolean isOf(Lockstep s, RunRight one, RunRight other) {
        return (one.equals(s.primary()) && other.equals(s.secondary()))
                || (one.equals(s.secondary()) && other.equals(s.primary()));
    }

    private static Decision<VmEvent, VmAction> primaryFails(
            Lockstep s, Context now, VmInput input, String why) {
        if (Candidates.canWin(now.view(), s.secondary())) {
            return failover(s, now, s.secondary(), why).accepted();
        }
        boolean both =
                Rights.isLost(input, s.primary()) && !Candidates.lives(now.view(), s.secondary());
        if (!both) {
            return VmSteps.ignored(
                    "%s, and %s is not responding; will retry".formatted(why, s.secondary()));
        }
        // What the secondary's server still runs was never allowed to be heard.
        var steps =
                new VmSteps(now, s)
                        .add(
                                new VmEvent.PairLost(
                                        now.at(),
                                        s.primary(),
                                        s.secondary(),
                                        "both servers are down"))
                        .act(new VmAction.StopReplica(s.secondary(), true));
        if (VmRunning.whenRunning((VmState.Running) steps.state(), now, input)
                instanceof Accepted<VmEvent, VmAction> more) {
            steps.addAll(more);
        }
        return steps.accepted();
    }

    /**
     * The winner goes on alone because of a failure. The report says that the guest did not notice.
     */
    private static VmSteps failover(Lockstep s, Context now, RunRight winner, String why) {
        var steps = new VmSteps(now, s);
        VmRecovery.begin(steps, s.primary(), why, false);
        return solo(steps.step(why), winner, loser(s, winner), why);
    }

    /** The winner goes on alone although nothing has failed. */
    private static VmSteps move(Lockstep s, Context now, RunRight winner, String why) {
        var steps = new VmSteps(now, s);
        VmRecovery.beginPlanned(steps, s.primary(), why);
        return solo(steps.step(why), winner, loser(s, winner), why);
    }

    static VmSteps solo(VmSteps steps, RunRight winner, RunRight loser, String why) {
        return choose(
                steps.step(
                                "selected %s to continue alone; the instance on %s is outdated"
                                        .formatted(winner.server(), loser.server()))
                        .act(new VmAction.GoSolo(winner, loser)),
                winner,
                loser,
                why);
    }

    private static VmSteps choose(VmSteps steps, RunRight winner, RunRight loser, String why) {
        return steps.add(new VmEvent.SoloGranted(steps.now().at(), winner, loser, why))
                .act(new VmAction.StopReplica(loser, true));
    }

    private static Decision<VmEvent, VmAction> empty(Lockstep s, Context now) {
        return Emptying.stays(s, now.view())
                .filter(stays -> Candidates.canWin(now.view(), stays))
                .map(stays ->
                        stays.equals(s.secondary())
                                ? handOver(s, now, false)
                                : move(
                                                s,
                                                now,
                                                stays,
                                                Emptying.why(s.vm(), s.secondary(), now.view()))
                                        .accepted())
                .orElseGet(() -> VmSteps.ignored("running in lockstep"));
    }

    static Decision<VmEvent, VmAction> switchover(Present state, Context now) {
        return state instanceof Lockstep s && Candidates.canWin(now.view(), s.secondary())
                ? handOver(s, now, true)
                : notOnTwo(state);
    }

    /** Why the VM cannot go on at its second server now. */
    private static Decision<VmEvent, VmAction> notOnTwo(Present state) {
        return new Rejected<>(
                Reason.CONFLICT,
                "Cannot switch over VM '%s' because it is not running in lockstep on two servers"
                        .formatted(state.vm().spec().name()));
    }

    /**
     * Passes a checkpoint before the secondary takes over, as there is time: a connection that was
     * opened since the last checkpoint may hang at the next failover after this one. Nothing is
     * stored for it, and a failure meanwhile is one as ever.
     */
    private static Decision<VmEvent, VmAction> handOver(Lockstep s, Context now, boolean asked) {
        return Candidates.canWin(now.view(), s.primary())
                ? new VmSteps(now, s)
                        .act(new VmAction.PassCheckpoint(s.primary(), s.secondary(), asked))
                        .act(
                                new VmAction.HandOverAfter(
                                        CHECKPOINT_LIMIT, s.primary(), s.secondary(), asked))
                        .accepted()
                : move(s, now, s.secondary(), whyHandOver(s, now, asked)).accepted();
    }

    private static String whyHandOver(Lockstep s, Context now, boolean asked) {
        return asked ? "switchover requested" : Emptying.why(s.vm(), s.primary(), now.view());
    }

    private static boolean isToBeEmptied(Lockstep s, Context now) {
        return Emptying.stays(s, now.view()).filter(s.secondary()::equals).isPresent();
    }

    /** Two replicas are not wanted any more: one goes on alone, then does what else is wanted. */
    static VmSteps windDown(VmSteps steps, Lockstep s) {
        return winner(steps.now(), s)
                .map(winner ->
                        solo(steps, winner, loser(s, winner), "the secondary is no longer needed"))
                .orElse(steps);
    }

    /** Neither replica is wanted any more, and both end at once. */
    static VmSteps kill(VmSteps steps, Lockstep s) {
        return winner(steps.now(), s)
                .map(winner -> {
                    choose(steps, winner, loser(s, winner), "killing both instances");
                    return end(steps, winner, true);
                })
                .orElse(steps);
    }

    static VmSteps end(VmSteps steps, RunRight right, boolean kill) {
        return steps.add(
                        new VmEvent.StopBegan(
                                steps.now().at(), right, kill, false, "requested by the user"))
                .act(new VmAction.StopReplica(right, kill));
    }

    private static Optional<RunRight> winner(Context now, Lockstep s) {
        return Candidates.canWin(now.view(), s.primary())
                ? Optional.of(s.primary())
                : Optional.of(s.secondary())
                        .filter(second -> Candidates.canWin(now.view(), second));
    }

    private static RunRight loser(Lockstep s, RunRight winner) {
        return winner.equals(s.primary()) ? s.secondary() : s.primary();
    }

    // ---- going on alone

    static Decision<VmEvent, VmAction> whenGoingSolo(GoingSolo s, Context now, VmInput input) {
        var steps = new VmSteps(now, s);
        return switch (input) {
            case VmInput.SoloDone(var winner, var loser, var timings)
                    when winner.equals(s.winner()) && loser.equals(s.loser()) ->
                    done(VmRecovery.timed(steps, winner, timings), winner).accepted();
            case VmInput.ReplicaGone(var right, var cause, var detail)
                    when right.equals(s.winner()) ->
                    VmRecovery.died(steps, right, cause, detail).accepted();
            case VmInput.GuestPanicked(var right) when right.equals(s.winner()) ->
                    VmRecovery.stopToRestart(steps, right, "guest kernel panic", false).accepted();
            case VmInput.GuestSwitchedOff(var right) when right.equals(s.winner()) ->
                    VmGuest.end(steps, right).accepted();
            case VmInput.DiskFailed(var right, var disk, var why) when right.equals(s.winner()) ->
                    VmRecovery.stopToRestart(
                                    steps, right, "disk %s failed: %s".formatted(disk, why), true)
                            .accepted();
            default -> VmRecovery.whileRightIsOut(s, s.winner(), now, input);
        };
    }

    private static VmSteps done(VmSteps steps, RunRight winner) {
        var now = steps.now();
        steps.step("resumed on %s with memory intact".formatted(winner.server()))
                .add(new VmEvent.SoloReached(now.at(), winner));
        steps.vm()
                .failover()
                .ifPresent(failover ->
                        steps.add(
                                new VmEvent.FailoverEnded(
                                        now.at(), failover.ended(winner.server(), now.at()))));
        return steps.vm().isWanted() || DiskJobs.holdBack(steps)
                ? SecondServer.pursue(steps)
                : end(
                        steps,
                        winner,
                        steps.vm().deleting() || steps.vm().wish().revert().isPresent());
    }

    // ---- what is left of the others

    /** If this input proves that a replica which lost has ended, stores that too. */
    static Decision<VmEvent, VmAction> noteEndedLosers(
            Present before, Context now, VmInput input, Decision<VmEvent, VmAction> decision) {
        var events =
                decision instanceof Accepted<VmEvent, VmAction> accepted
                        ? accepted.events()
                        : List.<VmEvent>of();
        var steps = new VmSteps(now, before);
        events.forEach(steps::add);
        if (!(steps.state() instanceof Present after)) {
            return decision;
        }
        if (after instanceof VmState.FailingOver && decision instanceof Decision.Ignored) {
            var ended =
                    after.vm().ending().stream()
                            .filter(right -> Rights.isProvedEnded(input, right))
                            .findFirst();
            if (ended.isPresent()) {
                return new Accepted<>(List.of(), List.of(new VmAction.OutliveAfter(ended.get())));
            }
        }
        var over =
                after.vm().ending().stream().filter(right -> isOver(after, input, right)).toList();
        if (over.isEmpty() || decision instanceof Decision.Rejected) {
            return decision;
        }
        if (decision instanceof Accepted<VmEvent, VmAction> accepted) {
            accepted.actions().forEach(steps::act);
        }
        for (var right : over) {
            steps.add(new VmEvent.LoserEnded(now.at(), right, WireNames.of(input.getClass())))
                    .act(new VmAction.Release(right.server(), right.epoch()));
        }
        if (steps.state() instanceof Stopped stopped
                && stopped.vm().deleting()
                && stopped.vm().ending().isEmpty()) {
            steps.add(new VmEvent.VmDeleted(now.at(), stopped.vm().epoch()));
        }
        return steps.accepted();
    }

    /**
     * What is sent to replicas that lost, again and again until it is known that they have ended.
     */
    static List<VmAction> pending(Vm vm) {
        var actions = new ArrayList<VmAction>();
        for (var right : vm.ending()) {
            actions.add(new VmAction.StopReplica(right, true));
            actions.add(new VmAction.AskStanding(right.server(), right.incarnation()));
        }
        return actions;
    }

    /**
     * Whether a replica that lost has ended. It is never heard again, so the loss of its server is
     * enough; but not while the winner may still live by its word, as it was not heard to be alone.
     */
    private static boolean isOver(Present state, VmInput input, RunRight right) {
        return switch (state) {
            case VmState.FailingOver _ ->
                    input instanceof VmInput.Outlived(var partner) && partner.equals(right);
            case GoingSolo _, VmState.Stopping _ -> Rights.isProvedEnded(input, right);
            default -> Rights.isEndedOrLost(input, right);
        };
    }

    /** Why this input makes a replica useless in a pair, in words; empty if it does not. */
    static Optional<String> trouble(VmInput input, RunRight right) {
        return switch (input) {
            case VmInput.ReplicaGone(var gone, var cause, var detail) when gone.equals(right) ->
                    Optional.of(VmRecovery.describe(cause, detail));
            case VmInput.ReplicaStartFailed(var failed, var why, _, _) when failed.equals(right) ->
                    Optional.of(why);
            case VmInput.GuestPanicked(var panicked) when panicked.equals(right) ->
                    Optional.of("guest kernel panic");
            case VmInput.DiskFailed(var failed, var disk, var why) when failed.equals(right) ->
                    Optional.of("disk %s failed: %s".formatted(disk, why));
            case VmInput.ReplicaHung(var hung, var why) when hung.equals(right) -> Optional.of(why);
            default ->
                    Rights.isLost(input, right)
                            ? Optional.of("server " + right.server() + " is down")
                            : Optional.empty();
        };
    }
}
