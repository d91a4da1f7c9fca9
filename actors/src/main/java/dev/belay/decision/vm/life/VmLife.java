package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.stream.Stream;

/**
 * The life of one VM, as plain values; what a second server adds is told by {@link VmPair}, {@link
 * VmSolo} and {@link VmMirror}.
 *
 * <pre>
 *  Absent --Create--> Waiting --a server fits--> Placing --Reserved--> Starting --ReplicaStarted--> Running
 *     ^                ^  ^ ^                     |   (RightGranted, epoch + 1)                        |
 *     |                |  | +--ReservationRefused-+                                                    |
 *   Delete             |  |                                                                            |
 *     |                |  +------- FenceProved ------- FailingOver <----- ServerLost ------------------+
 *  Stopped <- Stopping-+                                                                               |
 *     |         ^                                    BackingOff <-- ReplicaGone (again and again) -----+
 *     +--Start  +------------------- Stop, GuestPanicked, DiskFailed ----------------------------------+
 * </pre>
 *
 * <p>Invariant: a right is granted only when nothing of an older one can run (safety.md 1, 13).
 */
public final class VmLife {
    private VmLife() {}

    public static Decision<VmEvent, VmAction> decide(VmState state, Context now, VmInput input) {
        return switch (state) {
            case Absent s -> whenAbsent(s, now, input);
            case Present s -> VmSolo.noteEndedLosers(s, now, input, whenPresent(s, now, input));
        };
    }

    private static Decision<VmEvent, VmAction> whenPresent(
            Present state, Context now, VmInput input) {
        return switch (state) {
            case Present s when input instanceof VmInput.Request request ->
                    VmRequests.decide(s, now, request);
            case Present s when input instanceof VmInput.ReplicaSeen(var right) -> seen(s, right);
            case Present s when input instanceof VmInput.DiskJobOver(var job) ->
                    DiskJobs.end(s, now, job);
            case Present s when input instanceof VmInput.Tick && DiskJobs.isStopDeferred(s) ->
                    VmRequests.end(s, new VmSteps(now, s), false);
            case Present s when input instanceof VmInput.TroubleSeen seen ->
                    VmGuest.seen(s, now, seen);
            case Present s
                    when input instanceof VmInput.SecondaryReady(var right, _)
                            && !expected(s).contains(right) ->
                    seen(s, right);
            // A server that keeps memory in vain says so again and again until it is told.
            case Present s when input instanceof VmInput.Reserved reserved && !needs(s, reserved) ->
                    VmSteps.tell(new VmAction.Release(reserved.server(), reserved.epoch()));
            case Stopped _ -> VmSteps.ignored("the VM is stopped");
            case Waiting s -> whenWaiting(s, now, input);
            case Placing s -> whenPlacing(s, now, input);
            case Starting s -> whenStarting(s, now, input);
            case Running s -> VmRunning.whenRunning(s, now, input);
            case Stopping s -> whenStopping(s, now, input);
            case FailingOver s -> whenFailingOver(s, now, input);
            case BackingOff s -> whenBackingOff(s, now, input);
            case Pairing s -> VmPair.whenPairing(s, now, input);
            case Copying s -> VmPair.whenCopying(s, now, input);
            case Lockstep s -> VmSolo.whenLockstep(s, now, input);
            case GoingSolo s -> VmSolo.whenGoingSolo(s, now, input);
        };
    }

    private static Decision<VmEvent, VmAction> whenAbsent(Absent s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.Create wish -> VmCreation.create(s, now, wish);
            case VmInput.CreateWithDisks wish -> VmCreation.create(s, now, wish);
            case VmInput.Request _ -> new Rejected<>(Reason.NOT_FOUND, "No such VM");
            // It was deleted, so nothing of it may run: what turns up was left by a server that was
            // away then.
            case VmInput.ReplicaSeen(var right) when !right.epoch().isAfter(s.last()) ->
                    VmSteps.tell(new VmAction.StopReplica(right, true));
            case VmInput.SecondaryReady(var right, _) when !right.epoch().isAfter(s.last()) ->
                    VmSteps.tell(new VmAction.StopReplica(right, true));
            case VmInput.Reserved(var server, _, var epoch) ->
                    VmSteps.tell(new VmAction.Release(server, epoch));
            case VmInput.PairNews _,
                    VmInput.ReplicaSeen _,
                    VmInput.ReservationRefused _,
                    VmInput.ReplicaStarted _,
                    VmInput.ReplicaStartFailed _,
                    VmInput.ReplicaGone _,
                    VmInput.GuestPanicked _,
                    VmInput.DisksGrown _,
                    VmInput.DiskJobOver _,
                    VmInput.GuestSwitchedOff _,
                    VmInput.TroubleSeen _,
                    VmInput.DiskFailed _,
                    VmInput.DiskSilent _,
                    VmInput.ServerLost _,
                    VmInput.FenceProved _,
                    VmInput.BackOffOver _,
                    VmInput.Outlived _,
                    VmInput.Insist _,
                    VmInput.RaiseOverdue _,
                    VmInput.Settled _,
                    VmInput.Tick _ ->
                    VmSteps.ignored("no such VM");
        };
    }

    /** A replica turned up: of the newest right it is expected, of an older one it must go. */
    private static Decision<VmEvent, VmAction> seen(Present state, RunRight right) {
        if (expected(state).contains(right)) {
            return VmSteps.ignored("this is the expected instance");
        }
        return right.epoch().isAfter(state.vm().epoch())
                ? VmSteps.ignored("this epoch was never granted")
                : VmSteps.tell(new VmAction.StopReplica(right, true));
    }

    /** Whether the memory that a server keeps is still wanted there. */
    private static boolean needs(Present state, VmInput.Reserved reserved) {
        boolean asked =
                switch (state) {
                    case Placing s -> reserved.server().equals(s.candidate());
                    case Pairing s -> reserved.server().equals(s.candidate());
                    case BackingOff s ->
                            Rights.isAt(s.last(), reserved.server(), reserved.incarnation());
                    case Stopped _,
                            Waiting _,
                            Starting _,
                            Running _,
                            Copying _,
                            Lockstep _,
                            GoingSolo _,
                            Stopping _,
                            FailingOver _ ->
                            false;
                };
        return asked
                || Stream.concat(expected(state).stream(), state.vm().ending().stream())
                        .anyMatch(right ->
                                Rights.isAt(right, reserved.server(), reserved.incarnation()));
    }

    private static List<RunRight> expected(VmState state) {
        return Stream.concat(Rights.right(state).stream(), Rights.secondary(state).stream())
                .toList();
    }

    private static Decision<VmEvent, VmAction> whenWaiting(Waiting s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.Tick _ ->
                    VmPlacement.pursue(new VmSteps(now, s), Candidates.asked(s.refusals()))
                            .accepted();
            case VmInput.BackOffOver(var epoch) when epoch.equals(s.vm().epoch()) ->
                    VmPlacement.pursue(new VmSteps(now, s), List.of()).accepted();
            case VmInput.Insist(var epoch) when epoch.equals(s.vm().epoch()) ->
                    VmPlacement.pursue(new VmSteps(now, s), Candidates.asked(s.refusals()), true)
                            .accepted();
            default -> VmSteps.ignoredNews("waiting for a server", input);
        };
    }

    private static Decision<VmEvent, VmAction> whenPlacing(Placing s, Context now, VmInput input) {
        var next = s.vm().epoch().next();
        return switch (input) {
            case VmInput.Reserved(var server, var incarnation, var epoch)
                    when server.equals(s.candidate()) && epoch.equals(next) ->
                    VmPlacement.grant(
                                    new VmSteps(now, s)
                                            .step(
                                                    server
                                                            + " reserved "
                                                            + s.vm().spec().memoryMiB()
                                                            + " MiB of memory"),
                                    new RunRight(s.vm().spec().name(), epoch, server, incarnation))
                            .accepted();
            case VmInput.ReservationRefused(var server, var epoch, var why)
                    when server.equals(s.candidate()) && epoch.equals(next) ->
                    VmPlacement.pursue(
                                    new VmSteps(now, s), Candidates.plus(s.refusals(), server, why))
                            .accepted();
            // A candidate that does not answer is not waited for when another one fits.
            case VmInput.Tick _ ->
                    Candidates.gone(s.candidate(), now.view())
                            .map(why ->
                                    VmPlacement.pursue(
                                                    new VmSteps(now, s)
                                                            .act(
                                                                    new VmAction.Release(
                                                                            s.candidate(), next)),
                                                    Candidates.plus(
                                                            s.refusals(), s.candidate(), why))
                                            .accepted())
                            .orElseGet(() ->
                                    VmSteps.ignoredNews(
                                            "waiting for " + s.candidate() + " to reply", input));
            default -> VmSteps.ignoredNews("waiting for " + s.candidate() + " to reply", input);
        };
    }

    private static Decision<VmEvent, VmAction> whenStarting(
            Starting s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaStarted(var right, var detail, var timings)
                    when right.equals(s.right()) ->
                    VmRecovery.started(new VmSteps(now, s), right, detail, timings).accepted();
            case VmInput.ReplicaStartFailed failed when failed.right().equals(s.right()) ->
                    VmRecovery.startFailed(new VmSteps(now, s), failed).accepted();
            case VmInput.ReplicaGone(var right, var cause, var detail)
                    when right.equals(s.right()) ->
                    VmRecovery.died(new VmSteps(now, s), right, cause, detail).accepted();
            default -> VmRecovery.whileRightIsOut(s, s.right(), now, input);
        };
    }

    private static Decision<VmEvent, VmAction> whenStopping(
            Stopping s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaGone(var right, _, var detail) when right.equals(s.right()) ->
                    VmRecovery.stopped(new VmSteps(now, s), s, detail, false).accepted();
            case VmInput.ReplicaStartFailed(var right, var why, _, var neverRan)
                    when right.equals(s.right()) ->
                    VmRecovery.stopped(new VmSteps(now, s), s, why, neverRan).accepted();
            default -> VmRecovery.whileRightIsOut(s, s.right(), now, input);
        };
    }

    private static Decision<VmEvent, VmAction> whenFailingOver(
            FailingOver s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.FenceProved proved
                    when Rights.proves(proved, s.lost())
                            && Rights.mayLiveOn(s.vm(), proved.proof()) ->
                    VmSteps.ignored(
                            "the lease expired, but the lockstep partner may be keeping the instance alive");
            case VmInput.FenceProved proved when Rights.proves(proved, s.lost()) ->
                    VmRecovery.proved(new VmSteps(now, s), s.lost(), proved.proof()).accepted();
            default ->
                    VmMirror.whenFailingOver(s, now, input)
                            .orElseGet(() ->
                                    VmSteps.ignoredNews(
                                            "waiting for confirmation that "
                                                    + s.lost()
                                                    + " has stopped",
                                            input));
        };
    }

    private static Decision<VmEvent, VmAction> whenBackingOff(
            BackingOff s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.BackOffOver(var epoch) when epoch.equals(s.last().epoch()) ->
                    VmRecovery.again(new VmSteps(now, s), s).accepted();
            // Nothing runs, so nothing has to be proved: it need not wait for this server any
            // longer.
            case VmInput.ServerLost(var server, var incarnation, _)
                    when Rights.isAt(s.last(), server, incarnation) ->
                    VmPlacement.pursue(new VmSteps(now, s), List.of()).accepted();
            case VmInput.FenceProved proved when Rights.proves(proved, s.last()) ->
                    VmPlacement.pursue(new VmSteps(now, s), List.of()).accepted();
            default -> VmSteps.ignoredNews("waiting to retry", input);
        };
    }

    public static Epoch last(VmState state) {
        return switch (state) {
            case Absent s -> s.last();
            case Present s -> s.vm().epoch();
        };
    }

    public static Vm vm(VmState state) {
        return ((Present) state).vm();
    }
}
