package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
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
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Optional;

/**
 * The state machine of a VM, as a pure function from a state and an input to a decision. {@link
 * VmPairing}, {@link VmSolo} and {@link VmMirror} handle the states that involve a second server.
 * The main transitions between the other states are:
 *
 * <pre>
 *  Absent      --Create---------------------------> Waiting
 *  Waiting     --a server is eligible-------------> Placing
 *  Placing     --Reserved-------------------------> Starting (with the next epoch)
 *  Placing     --ReservationRefused---------------> Placing (on another server) or Waiting
 *  Starting    --ReplicaStarted-------------------> Running
 *  Running     --ServerLost-----------------------> FailingOver
 *  Running     --ReplicaGone (repeatedly)---------> BackingOff
 *  Running     --Stop, GuestPanicked, DiskFailed--> Stopping
 *  FailingOver --FenceProved----------------------> Waiting
 *  BackingOff  --BackOffElapsed-------------------> Starting or Placing
 *  Stopping    --ReplicaGone----------------------> Stopped, or Waiting for a restart
 *  Stopped     --Start----------------------------> Waiting
 *  Stopped     --Delete---------------------------> Absent
 * </pre>
 *
 * <p>A replica is the VM's process on one server, and a {@link ReplicaId} identifies it. Invariant:
 * a start is granted only when no older replica can still be running (safety rules 1, 13).
 */
public final class VmStateMachine {
    private VmStateMachine() {}

    /**
     * Decides how the VM reacts to an input.
     *
     * <p>When a pair of replicas splits, one continues alone ("goes solo") and the other, the
     * loser, is terminated. The loser's exit may be reported in any later state.
     */
    public static Decision<VmEvent, VmAction> decide(
            VmState state, VmDecisionContext context, VmInput input) {
        return switch (state) {
            case Absent s -> whenAbsent(s, context, input);
            case Present s ->
                    VmReboots.startIfDue(
                            s,
                            context,
                            VmSolo.recordTerminatedLosers(
                                    s,
                                    context,
                                    input,
                                    Optional.of(input)
                                            .filter(VmInput.Tick.class::isInstance)
                                            .flatMap(_ ->
                                                    DamagedCopies.onTick(s, context)
                                                            .or(() ->
                                                                    HotplugSteps.beginIfDue(
                                                                            s, context)))
                                            .orElseGet(() -> whenPresent(s, context, input))));
        };
    }

    private static Decision<VmEvent, VmAction> whenPresent(
            Present state, VmDecisionContext context, VmInput input) {
        return switch (state) {
            case Present s when input instanceof VmInput.Site(var request) ->
                    VmSites.decide(s, context, request);
            case Present s when input instanceof VmInput.Request request ->
                    VmSiteRequests.decide(s, context, request);
            case Present s when input instanceof VmInput.ReplicaSeen(var replicaId) ->
                    onReplicaSeen(s, replicaId);
            case Present s when input instanceof VmInput.DiskJobFinished(var job) ->
                    DiskJobs.onJobFinished(s, context, job);
            case Syncing s when input instanceof VmInput.Tick && s.precedesShutdown() ->
                    VmPairing.whenSyncing(s, context, input);
            case Present s when input instanceof VmInput.Tick && DiskJobs.isStopDeferred(s) ->
                    VmRequests.beginStop(s, new VmDecisionBuilder(context, s), false);
            case Running s when input instanceof VmInput.DevicesPlugged report ->
                    HotplugSteps.onDevicesPlugged(s, context, report);
            case Present s when input instanceof VmInput.GuestDelayed report ->
                    VmSlowPeer.onGuestDelayed(s, context, report);
            case Present s when input instanceof VmInput.GuestCheckSeen report ->
                    VmGuestEvents.onCheckSeen(s, context, report);
            case Present s when input instanceof VmInput.GuestHealthReported report ->
                    VmHungGuest.restartIfDue(s, context, report)
                            .orElseGet(() -> VmGuestEvents.onHealthReported(s, context, report));
            case Present s
                    when input instanceof VmInput.SecondaryReady(var replicaId, _)
                            && !ReplicaIds.all(s).contains(replicaId) ->
                    onReplicaSeen(s, replicaId);
            // Release an unused reservation, or the server will keep reporting it.
            case Present s
                    when input instanceof VmInput.Reserved reserved
                            && !needsReservation(s, reserved) ->
                    VmDecisionBuilder.actionOnly(
                            new VmAction.Release(reserved.server(), reserved.epoch()));
            case Stopped _ -> VmDecisionBuilder.ignored("the VM is stopped");
            case Waiting s -> whenWaiting(s, context, input);
            case Placing s -> whenPlacing(s, context, input);
            case Starting s -> whenStarting(s, context, input);
            case Running s -> VmRunning.whenRunning(s, context, input);
            case Stopping s -> whenStopping(s, context, input);
            case FailingOver s -> whenFailingOver(s, context, input);
            case BackingOff s -> whenBackingOff(s, context, input);
            case Pairing s -> VmPairing.whenPairing(s, context, input);
            case Syncing s -> VmPairing.whenSyncing(s, context, input);
            case Lockstep s -> VmSolo.whenLockstep(s, context, input);
            case GoingSolo s -> VmSolo.whenGoingSolo(s, context, input);
        };
    }

    private static Decision<VmEvent, VmAction> whenAbsent(
            Absent state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.Create request -> VmCreation.create(state, context, request);
            case VmInput.CreateWithDisks request -> VmCreation.create(state, context, request);
            case VmInput.HandOverDisks request -> VmRename.handOver(state, context, request);
            case VmInput.CompleteRename request -> VmRename.complete(state, context, request);
            case VmInput.Site(SiteInput.CreateStandby request) ->
                    VmSites.createStandby(state, context, request);
            case VmInput.Request _ -> new Rejected<>(Reason.NOT_FOUND, "No such VM");
            // This replica survived the VM's deletion, because its server was unreachable at the
            // time.
            case VmInput.ReplicaSeen(var replicaId)
                    when !replicaId.epoch().isAfter(state.lastEpoch()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.StopReplica(replicaId, true));
            case VmInput.SecondaryReady(var replicaId, _)
                    when !replicaId.epoch().isAfter(state.lastEpoch()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.StopReplica(replicaId, true));
            case VmInput.Reserved(var server, _, var epoch) ->
                    VmDecisionBuilder.actionOnly(new VmAction.Release(server, epoch));
            case VmInput.PairNotification _,
                    VmInput.ReplicaSeen _,
                    VmInput.ReservationRefused _,
                    VmInput.ReplicaStarted _,
                    VmInput.ReplicaStartFailed _,
                    VmInput.ReplicaGone _,
                    VmInput.GuestPanicked _,
                    VmInput.DisksGrown _,
                    VmInput.DevicesPlugged _,
                    VmInput.DiskJobFinished _,
                    VmInput.LockstepGuestPoweredOff _,
                    VmInput.GuestHealthReported _,
                    VmInput.GuestCheckSeen _,
                    VmInput.DiskFailed _,
                    VmInput.DiskStalled _,
                    VmInput.CheckpointsHeld _,
                    VmInput.ServerLost _,
                    VmInput.FenceProved _,
                    VmInput.BackOffElapsed _,
                    VmInput.DeadlineExtensionExpired _,
                    VmInput.PriorityWaitElapsed _,
                    VmInput.SyncTimedOut _,
                    VmInput.Stabilized _,
                    VmInput.Tick _ ->
                    VmDecisionBuilder.ignored("no such VM");
        };
    }

    /**
     * Terminates a reported replica if it is obsolete. Each replica that is permitted to start gets
     * a higher epoch than the previous replica.
     */
    private static Decision<VmEvent, VmAction> onReplicaSeen(Present state, ReplicaId replicaId) {
        if (ReplicaIds.all(state).contains(replicaId)) {
            return VmDecisionBuilder.ignored("this is the expected instance");
        }
        return replicaId.epoch().isAfter(state.vm().epoch())
                ? VmDecisionBuilder.ignored("this epoch was never granted")
                : VmDecisionBuilder.actionOnly(new VmAction.StopReplica(replicaId, true));
    }

    private static boolean needsReservation(Present state, VmInput.Reserved reserved) {
        boolean isRequested =
                switch (state) {
                    case Placing s -> reserved.server().equals(s.candidate());
                    case Pairing s -> reserved.server().equals(s.candidate());
                    case BackingOff s ->
                            ReplicaIds.isHostedBy(
                                    s.lastReplicaId(), reserved.server(), reserved.incarnation());
                    case Stopped _,
                            Waiting _,
                            Starting _,
                            Running _,
                            Syncing _,
                            Lockstep _,
                            GoingSolo _,
                            Stopping _,
                            FailingOver _ ->
                            false;
                };
        return isRequested
                || ReplicaIds.unfinished(state).stream()
                        .anyMatch(replicaId ->
                                ReplicaIds.isHostedBy(
                                        replicaId, reserved.server(), reserved.incarnation()));
    }

    private static Decision<VmEvent, VmAction> whenWaiting(
            Waiting state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.Tick _ ->
                    VmPlacement.placeOrStop(
                                    new VmDecisionBuilder(context, state),
                                    ServerEligibility.refusalsReportedByServers(state.refusals()))
                            .build();
            case VmInput.BackOffElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    VmPlacement.placeOrStop(new VmDecisionBuilder(context, state), List.of())
                            .build();
            case VmInput.PriorityWaitElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    VmPlacement.advanceToDesiredState(
                                    new VmDecisionBuilder(context, state),
                                    ServerEligibility.refusalsReportedByServers(state.refusals()),
                                    true)
                            .build();
            default -> VmDecisionBuilder.ignoredInput("waiting for a server", input);
        };
    }

    private static Decision<VmEvent, VmAction> whenPlacing(
            Placing state, VmDecisionContext context, VmInput input) {
        var nextEpoch = state.vm().epoch().next();
        return switch (input) {
            case VmInput.Reserved(var server, var incarnation, var epoch)
                    when server.equals(state.candidate()) && epoch.equals(nextEpoch) ->
                    VmPlacement.grantStart(
                                    new VmDecisionBuilder(context, state)
                                            .addFailoverStep(
                                                    server
                                                            + " reserved "
                                                            + state.spec().memoryMiB()
                                                            + " MiB of memory"),
                                    new ReplicaId(state.name(), epoch, server, incarnation))
                            .build();
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(state.candidate())
                            && refusal.epoch().equals(nextEpoch) ->
                    VmPlacement.placeOrStop(
                                    new VmDecisionBuilder(context, state),
                                    ServerEligibility.withReportedRefusal(
                                            state.refusals(),
                                            refusal.server(),
                                            refusal.refusalReason()))
                            .build();
            // If the chosen server has become unavailable, try other servers instead of waiting for
            // its reply.
            case VmInput.Tick _ ->
                    ServerEligibility.unavailabilityReason(state.candidate(), context.view())
                            .map(reason ->
                                    VmPlacement.placeOrStop(
                                                    new VmDecisionBuilder(context, state)
                                                            .addAction(
                                                                    new VmAction.Release(
                                                                            state.candidate(),
                                                                            nextEpoch)),
                                                    ServerEligibility.withReportedRefusal(
                                                            state.refusals(),
                                                            state.candidate(),
                                                            reason))
                                            .build())
                            .orElseGet(() ->
                                    VmDecisionBuilder.ignoredInput(
                                            "waiting for " + state.candidate() + " to reply",
                                            input));
            default ->
                    VmDecisionBuilder.ignoredInput(
                            "waiting for " + state.candidate() + " to reply", input);
        };
    }

    private static Decision<VmEvent, VmAction> whenStarting(
            Starting state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaStarted(var replicaId, var detail, var timings)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.onStarted(
                                    new VmDecisionBuilder(context, state),
                                    replicaId,
                                    detail,
                                    timings)
                            .build();
            case VmInput.ReplicaStartFailed failure
                    when failure.replicaId().equals(state.replicaId()) ->
                    VmRecovery.onStartFailed(new VmDecisionBuilder(context, state), failure)
                            .build();
            case VmInput.ReplicaGone(var replicaId, var cause, var detail)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.onReplicaExited(
                                    new VmDecisionBuilder(context, state), replicaId, cause, detail)
                            .build();
            default -> VmRecovery.handleServerLoss(state, state.replicaId(), context, input);
        };
    }

    private static Decision<VmEvent, VmAction> whenStopping(
            Stopping state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaGone(var replicaId, var cause, var detail)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.onStopped(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    cause,
                                    detail,
                                    false)
                            .build();
            case VmInput.ReplicaStartFailed(var replicaId, var reason, _, var neverRan)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.onStopped(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    VmInput.Cause.DIED,
                                    reason,
                                    neverRan)
                            .build();
            default ->
                    ShutdownFaults.decide(state, context, input)
                            .orElseGet(() ->
                                    VmRecovery.handleServerLoss(
                                            state, state.replicaId(), context, input));
        };
    }

    /**
     * Waits for proof that the lost replica has stopped, such as an expired lease or a confirmed
     * power-off.
     */
    private static Decision<VmEvent, VmAction> whenFailingOver(
            FailingOver state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.FenceProved fenceProved
                    when ReplicaIds.proofCovers(fenceProved, state.lostReplica())
                            && ReplicaIds.mayRunDespiteProof(
                                    state.vm(), state.lostReplica(), fenceProved.proof()) ->
                    VmDecisionBuilder.ignored(
                            "the lease expired, but the instance may be running without it");
            case VmInput.FenceProved fenceProved
                    when ReplicaIds.proofCovers(fenceProved, state.lostReplica()) ->
                    VmRecovery.onFenceProved(
                                    new VmDecisionBuilder(context, state),
                                    state.lostReplica(),
                                    fenceProved.proof())
                            .build();
            default ->
                    VmMirror.whenFailingOver(state, context, input)
                            .orElseGet(() ->
                                    VmDecisionBuilder.ignoredInput(
                                            "waiting for confirmation that "
                                                    + state.lostReplica()
                                                    + " has stopped",
                                            input));
        };
    }

    private static Decision<VmEvent, VmAction> whenBackingOff(
            BackingOff state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.BackOffElapsed(var epoch)
                    when epoch.equals(state.lastReplicaId().epoch()) ->
                    VmRecovery.retryAfterBackOff(new VmDecisionBuilder(context, state), state)
                            .build();
            // No replica is running, so the VM can start elsewhere without waiting for the server
            // to be fenced.
            case VmInput.ServerLost(var server, var incarnation, _)
                    when ReplicaIds.isHostedBy(state.lastReplicaId(), server, incarnation) ->
                    VmPlacement.placeOrStop(new VmDecisionBuilder(context, state), List.of())
                            .build();
            case VmInput.FenceProved fenceProved
                    when ReplicaIds.proofCovers(fenceProved, state.lastReplicaId()) ->
                    VmPlacement.placeOrStop(new VmDecisionBuilder(context, state), List.of())
                            .build();
            default -> VmDecisionBuilder.ignoredInput("waiting to retry", input);
        };
    }

    public static Epoch lastEpoch(VmState state) {
        return switch (state) {
            case Absent s -> s.lastEpoch();
            case Present s -> s.vm().epoch();
        };
    }

    public static Vm vmOf(VmState state) {
        return ((Present) state).vm();
    }
}
