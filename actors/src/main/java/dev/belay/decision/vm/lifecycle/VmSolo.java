package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.WireNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Splits a lockstep pair. One replica, the winner, continues alone ("solo"), and the loser is
 * terminated.
 *
 * <pre>
 *  Lockstep  --a replica is lost, fails or is no longer needed--> GoingSolo
 *  Lockstep  --the secondary can stay on as a mirror------------> see {@link MirrorConversion}
 *  Lockstep  --both servers are lost----------------------------> FailingOver
 *  Lockstep  --the survivor's disk cannot be read---------------> see {@link UnusableSurvivors}
 *  GoingSolo --the winner confirms that it runs alone-----------> Running
 *  GoingSolo --the winner's server is lost----------------------> FailingOver
 * </pre>
 *
 * <p>Invariant: the journal records the winner before either replica is notified. From then on, the
 * loser's output never reaches clients, and only the winner's disks are up to date (safety rules 5,
 * 7). The winner need not wait for the loser to terminate: a primary that loses its secondary
 * blocks its output until instructed to continue, and a secondary's output is always blocked.
 */
final class VmSolo {
    /** How long a handover waits for a checkpoint, which normally takes 100 ms or less. */
    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofSeconds(1);

    private VmSolo() {}

    // --- Choosing the winner ---

    static Decision<VmEvent, VmAction> whenLockstep(
            Lockstep state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.PeerLost(var reporter, var peer, _)
                    when isCurrentPair(state, reporter, peer)
                            && shouldIgnorePeerLoss(state, context, reporter) ->
                    VmDecisionBuilder.ignored(
                            "its own disk has failed, and %s may be healthy".formatted(peer));
            case VmInput.PeerLost(var reporter, _, _)
                    when reporter.equals(state.secondary()) && isOnlySecondaryDamaged(state) ->
                    VmDecisionBuilder.ignored("its disk copy is damaged");
            // By reporting its peer as lost, a replica requests permission to continue alone. Its
            // server's reachability is not checked, because the report has just arrived from there.
            case VmInput.PeerLost(var reporter, var peer, var reason)
                    when isCurrentPair(state, reporter, peer)
                            && ServerEligibility.isEligibleToRun(context.view(), reporter) ->
                    onPeerLost(
                                    state,
                                    context,
                                    reporter,
                                    input,
                                    "%s lost its lockstep connection to %s: %s"
                                            .formatted(reporter.server(), peer.server(), reason))
                            .build();
            case VmInput.SwitchoverReady(var primary, var secondary, var userRequested)
                    when primary.equals(state.primary())
                            && secondary.equals(state.secondary())
                            && (userRequested || shouldEvacuatePrimary(state, context))
                            && !isOnlySecondaryDamaged(state)
                            && PairDisks.peerFault(state, context.view()).isEmpty()
                            && ServerEligibility.canContinueWithoutPeer(
                                    context.view(), secondary) ->
                    handOver(state, context, userRequested).build();
            case VmInput.Stabilized(var epoch)
                    when epoch.equals(state.secondary().epoch())
                            && state.vm().pairingAttempts().failures() > 0 ->
                    new VmDecisionBuilder(context, state)
                            .addEvent(new VmEvent.VmStabilized(context.at(), epoch))
                            .build();
            case VmInput.Tick _ when DiskJobConflicts.mustDeferChanges(state, context.view()) ->
                    VmDecisionBuilder.ignored("a job is reading its disks");
            case VmInput.Tick _
                    when !state.vm().needsLockstep() || state.vm().isChangingHardware() ->
                    leaveLockstep(new VmDecisionBuilder(context, state), state).build();
            case VmInput.Tick _ -> evacuateIfNeeded(state, context);
            case VmInput.CheckpointsHeld(var replicaId)
                    when replicaId.equals(state.primary())
                            && (!state.vm().needsLockstep()
                                    || shouldGiveUpSecondary(state, context))
                            && !DiskJobConflicts.mustDeferChanges(state, context.view())
                            && ConversionPlanner.canSecondaryBecomeMirror(state, context.view()) ->
                    becomeMirrored(new VmDecisionBuilder(context, state), state).build();
            case VmInput.GuestPanicked(var replicaId)
                    when replicaId.equals(state.primary())
                            && ServerEligibility.isEligibleToRun(context.view(), replicaId) ->
                    VmRecovery.killForRestart(
                                    makePrimaryWinner(context, state, "guest kernel panic"),
                                    replicaId,
                                    "guest kernel panic",
                                    false)
                            .build();
            case VmInput.LockstepGuestPoweredOff(var replicaId)
                    when replicaId.equals(state.primary())
                            && ServerEligibility.isEligibleToRun(context.view(), replicaId) ->
                    VmGuestEvents.terminateAfterPowerOff(
                                    makePrimaryWinner(
                                            context, state, VmEventHandler.POWERED_OFF_REASON),
                                    replicaId)
                            .build();
            case VmInput.ReplicaGone(var replicaId, var cause, var detail)
                    when replicaId.equals(state.primary())
                            && cause == VmInput.Cause.POWERED_OFF
                            && ServerEligibility.isEligibleToRun(context.view(), replicaId) ->
                    VmRecovery.onReplicaExited(
                                    makePrimaryWinner(
                                            context, state, VmEventHandler.POWERED_OFF_REASON),
                                    replicaId,
                                    cause,
                                    detail)
                            .build();
            default -> {
                var primaryFailure = failureReason(input, state.primary());
                if (primaryFailure.isPresent()) {
                    yield onPrimaryFailed(state, context, input, primaryFailure.get());
                }
                var secondaryFailure = failureReason(input, state.secondary());
                yield secondaryFailure.isPresent()
                                && ServerEligibility.canContinueWithoutPeer(
                                        context.view(), state.primary())
                        ? onPeerLost(state, context, state.primary(), input, secondaryFailure.get())
                                .build()
                        : VmDecisionBuilder.ignoredInput("running in lockstep", input);
            }
        };
    }

    /**
     * Makes the primary the winner after its guest panicked or powered off. Failing over would not
     * help, because the secondary's guest panics or powers off too. The caller must end the
     * primary.
     */
    static VmDecisionBuilder makePrimaryWinner(
            VmDecisionContext context, Lockstep state, String reason) {
        var builder = new VmDecisionBuilder(context, state);
        return UnusableSurvivors.isUnusable(state, state.primary(), context)
                ? UnusableSurvivors.endWithoutWinner(builder, state, reason)
                : recordWinner(builder, state.primary(), state.secondary(), reason);
    }

    /**
     * Returns true if the reporter is a secondary whose own disk has failed, so that the healthy
     * primary wins. The primary will send its own report, because the secondary's write errors
     * break the lockstep connection. If the primary is in fact down, its server soon becomes
     * unreachable, and the secondary's next report is accepted.
     *
     * <p>A primary whose disk can be read is never ignored, because its output may be blocked until
     * a winner is chosen.
     */
    private static boolean shouldIgnorePeerLoss(
            Lockstep state, VmDecisionContext context, ReplicaId reporter) {
        return reporter.equals(state.secondary())
                && PairDisks.isFaulty(state.vm(), reporter, context.view())
                && !PairDisks.mustKeepPeer(state, context.view())
                && ServerEligibility.canContinueWithoutPeer(context.view(), state.primary());
    }

    private static boolean isCurrentPair(Lockstep state, ReplicaId replica, ReplicaId peer) {
        return (replica.equals(state.primary()) && peer.equals(state.secondary()))
                || (replica.equals(state.secondary()) && peer.equals(state.primary()));
    }

    private static Decision<VmEvent, VmAction> onPrimaryFailed(
            Lockstep state, VmDecisionContext context, VmInput input, String reason) {
        boolean isSecondaryDamaged = isOnlySecondaryDamaged(state);
        if (!isSecondaryDamaged
                && ServerEligibility.canContinueWithoutPeer(context.view(), state.secondary())) {
            return onPeerLost(state, context, state.secondary(), input, reason).build();
        }
        boolean areBothServersLost =
                ReplicaIds.reportsServerLoss(input, state.primary())
                        && (isSecondaryDamaged
                                || !ServerEligibility.isIncarnationLive(
                                        context.view(), state.secondary()));
        if (!areBothServersLost) {
            return VmDecisionBuilder.ignored(
                    "%s, and %s is not responding; will retry"
                            .formatted(reason, state.secondary()));
        }
        // The secondary may still be running, but its output was never unblocked.
        var builder =
                new VmDecisionBuilder(context, state)
                        .addEvent(
                                new VmEvent.PairLost(
                                        context.at(),
                                        state.primary(),
                                        state.secondary(),
                                        isSecondaryDamaged
                                                ? "the primary's server is down, and the secondary's disk copy is damaged"
                                                : "both servers are down"))
                        .addAction(new VmAction.StopReplica(state.secondary(), true));
        if (VmRunning.whenRunning((VmState.Running) builder.state(), context, input)
                instanceof Accepted<VmEvent, VmAction> accepted) {
            builder.addAll(accepted);
        }
        return builder.build();
    }

    private static VmDecisionBuilder onPeerLost(
            Lockstep state,
            VmDecisionContext context,
            ReplicaId survivor,
            VmInput loss,
            String reason) {
        return UnusableSurvivors.isUnusable(state, survivor, context)
                ? UnusableSurvivors.onPeerLost(state, context, survivor, loss, reason)
                : failover(state, context, survivor, reason);
    }

    /** Lets the winner continue alone after a failure, and opens a failover report. */
    private static VmDecisionBuilder failover(
            Lockstep state, VmDecisionContext context, ReplicaId winner, String reason) {
        var builder = new VmDecisionBuilder(context, state);
        VmRecovery.beginFailover(builder, state.primary(), reason, false);
        return goSolo(builder.addFailoverStep(reason), winner, state.peerOf(winner), reason);
    }

    /**
     * Lets the winner continue alone for a planned reason. Nothing has failed, so the VM's failover
     * count is unchanged.
     */
    private static VmDecisionBuilder plannedFailover(
            Lockstep state, VmDecisionContext context, ReplicaId winner, String reason) {
        var builder = new VmDecisionBuilder(context, state);
        VmRecovery.beginPlannedFailover(builder, state.primary(), reason);
        return goSolo(builder.addFailoverStep(reason), winner, state.peerOf(winner), reason);
    }

    static VmDecisionBuilder goSolo(
            VmDecisionBuilder builder, ReplicaId winner, ReplicaId loser, String reason) {
        return recordWinner(
                builder.addFailoverStep(
                                "selected %s to continue alone; the instance on %s is outdated"
                                        .formatted(winner.server(), loser.server()))
                        .addAction(new VmAction.GoSolo(winner, loser)),
                winner,
                loser,
                reason);
    }

    private static VmDecisionBuilder recordWinner(
            VmDecisionBuilder builder, ReplicaId winner, ReplicaId loser, String reason) {
        return builder.addEvent(new VmEvent.SoloGranted(builder.at(), winner, loser, reason))
                .addAction(new VmAction.StopReplica(loser, true));
    }

    private static Decision<VmEvent, VmAction> evacuateIfNeeded(
            Lockstep state, VmDecisionContext context) {
        return EvacuationPolicy.replicaToKeepIfPairMustSplit(state, context.view())
                .filter(survivor ->
                        ServerEligibility.canContinueWithoutPeer(context.view(), survivor))
                .filter(_ -> !isOnlySecondaryDamaged(state))
                .map(survivor ->
                        survivor.equals(state.secondary())
                                ? beginHandOver(state, context, false)
                                : giveUpSecondary(state, context).build())
                .orElseGet(() -> VmDecisionBuilder.ignored("running in lockstep"));
    }

    /** The secondary's disks stay a mirror, if they may, until another server has a copy. */
    private static VmDecisionBuilder giveUpSecondary(Lockstep state, VmDecisionContext context) {
        return ConversionPlanner.canSecondaryBecomeMirror(state, context.view())
                ? convertBetweenCheckpoints(new VmDecisionBuilder(context, state), state)
                : plannedFailover(
                        state,
                        context,
                        state.primary(),
                        EvacuationPolicy.departureReason(
                                state.vm(), state.secondary(), context.view()));
    }

    static Decision<VmEvent, VmAction> switchover(Present state, VmDecisionContext context) {
        var obstacle =
                VmMigration.disputeObstacle(state.vm())
                        .or(() ->
                                PairDisks.peerFault(state, context.view())
                                        .filter(_ -> state instanceof Lockstep));
        if (obstacle.isPresent()) {
            return conflict(
                    "Cannot switch over VM '%s': %s".formatted(state.name(), obstacle.get()));
        }
        return state instanceof Lockstep lockstep
                        && !isOnlySecondaryDamaged(lockstep)
                        && ServerEligibility.canContinueWithoutPeer(
                                context.view(), lockstep.secondary())
                ? beginHandOver(lockstep, context, true)
                : rejectSwitchover(state);
    }

    private static Decision<VmEvent, VmAction> rejectSwitchover(Present state) {
        return conflict(
                "Cannot switch over VM '%s' because it is not running in lockstep on two servers"
                        .formatted(state.name()));
    }

    /**
     * Begins a planned handover to the secondary, for an evacuation or a user's switchover request.
     * A primary of Belay 0.3.0 needs a checkpoint first, or a new connection could hang at a later
     * failover. Newer primaries reply immediately.
     *
     * <p>No event is stored yet. If a replica fails before the checkpoint completes, the failure is
     * handled as if no handover had begun.
     */
    private static Decision<VmEvent, VmAction> beginHandOver(
            Lockstep state, VmDecisionContext context, boolean userRequested) {
        return ServerEligibility.canContinueWithoutPeer(context.view(), state.primary())
                ? new VmDecisionBuilder(context, state)
                        .addAction(
                                new VmAction.ForceCheckpoint(
                                        state.primary(), state.secondary(), userRequested))
                        .addAction(
                                new VmAction.ScheduleHandOver(
                                        CHECKPOINT_TIMEOUT,
                                        state.primary(),
                                        state.secondary(),
                                        userRequested))
                        .build()
                : handOver(state, context, userRequested).build();
    }

    /** A handover counts as a failover only if a failed component is its cause. */
    private static VmDecisionBuilder handOver(
            Lockstep state, VmDecisionContext context, boolean userRequested) {
        if (userRequested) {
            return plannedFailover(state, context, state.secondary(), "switchover requested");
        }
        var view = context.view();
        var reason = EvacuationPolicy.departureReason(state.vm(), state.primary(), view);
        return EvacuationPolicy.isLeavingFailedComponent(state.vm(), state.primary().server(), view)
                ? failover(state, context, state.secondary(), reason)
                : plannedFailover(state, context, state.secondary(), reason);
    }

    private static boolean shouldGiveUpSecondary(Lockstep state, VmDecisionContext context) {
        return !isOnlySecondaryDamaged(state)
                && EvacuationPolicy.replicaToKeepIfPairMustSplit(state, context.view())
                        .filter(state.primary()::equals)
                        .isPresent();
    }

    private static boolean shouldEvacuatePrimary(Lockstep state, VmDecisionContext context) {
        return EvacuationPolicy.replicaToKeepIfPairMustSplit(state, context.view())
                .filter(state.secondary()::equals)
                .isPresent();
    }

    /**
     * Splits a pair that is no longer needed. Any other pending change proceeds once the winner
     * runs alone.
     */
    static VmDecisionBuilder leaveLockstep(VmDecisionBuilder builder, Lockstep state) {
        // The builder has the state after any stop request.
        if (builder.state() instanceof Lockstep current
                && ConversionPlanner.canSecondaryBecomeMirror(current, builder.view())) {
            return convertBetweenCheckpoints(builder, state);
        }
        var selected = selectWinner(builder.context(), state);
        if (selected.isPresent()
                && UnusableSurvivors.isUnusable(state, selected.get(), builder.context())) {
            // A shutdown would never finish on a dead disk. A faulty secondary may lack writes, so
            // it must not become the only copy for the sake of a shutdown.
            return builder.vm().shouldRun()
                            || PairDisks.onlyHangs(state.vm(), selected.get(), builder.view())
                    ? builder
                    : killBoth(builder, state);
        }
        // Only a stop cannot wait for the primary's disk to be repaired.
        return selected.filter(winner ->
                        winner.equals(state.secondary())
                                || !builder.vm().shouldRun()
                                || !PairDisks.mustKeepPeer(state, builder.view()))
                .map(winner ->
                        goSolo(
                                builder,
                                winner,
                                state.peerOf(winner),
                                "the secondary is no longer needed"))
                .orElse(builder);
    }

    /**
     * A checkpoint does not survive a failed or hung write. Until the last one has ended, the
     * secondary must therefore be able to take over.
     */
    private static VmDecisionBuilder convertBetweenCheckpoints(
            VmDecisionBuilder builder, Lockstep state) {
        return PairDisks.onlyHangs(state.vm(), state.primary(), builder.view())
                ? builder
                : builder.addAction(new VmAction.HoldCheckpoints(state.primary()));
    }

    private static VmDecisionBuilder becomeMirrored(VmDecisionBuilder builder, Lockstep state) {
        return MirrorConversion.begin(
                builder, state.primary(), state.secondary(), PairPurpose.MIRROR);
    }

    static VmDecisionBuilder killBoth(VmDecisionBuilder builder, Lockstep state) {
        var reason = "killing both instances";
        return selectWinner(builder.context(), state)
                .map(winner -> {
                    if (UnusableSurvivors.isUnusable(state, winner, builder.context())) {
                        UnusableSurvivors.endWithoutWinner(builder, state, reason);
                        return stopReplica(builder, state.primary(), true);
                    }
                    recordWinner(builder, winner, state.peerOf(winner), reason);
                    return stopReplica(builder, winner, true);
                })
                .orElse(builder);
    }

    static VmDecisionBuilder stopReplica(
            VmDecisionBuilder builder, ReplicaId replicaId, boolean kill) {
        return builder.addEvent(
                        new VmEvent.StopBegan(
                                builder.at(), replicaId, kill, false, "requested by the user"))
                .addAction(new VmAction.StopReplica(replicaId, kill));
    }

    /** Prefers the primary, unless only its disk is faulty. */
    private static Optional<ReplicaId> selectWinner(VmDecisionContext context, Lockstep state) {
        var view = context.view();
        var byPreference =
                PairDisks.mustKeepPeer(state, view) && PairDisks.peerFault(state, view).isEmpty()
                        ? Stream.of(state.secondary(), state.primary())
                        : Stream.of(state.primary(), state.secondary());
        return byPreference
                .filter(replica ->
                        replica.equals(state.primary()) || !isOnlySecondaryDamaged(state))
                .filter(replica -> ServerEligibility.canContinueWithoutPeer(view, replica))
                .findFirst();
    }

    // --- Continuing alone ---

    static Decision<VmEvent, VmAction> whenGoingSolo(
            GoingSolo state, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (input) {
            case VmInput.SoloStarted(var winner, var loser, var timings)
                    when winner.equals(state.winner()) && loser.equals(state.loser()) ->
                    onWentSolo(VmRecovery.recordTimings(builder, winner, timings), winner).build();
            case VmInput.ReplicaGone(var replicaId, var cause, var detail)
                    when replicaId.equals(state.winner()) ->
                    VmRecovery.onReplicaExited(builder, replicaId, cause, detail).build();
            case VmInput.GuestPanicked(var replicaId) when replicaId.equals(state.winner()) ->
                    VmRecovery.killForRestart(builder, replicaId, "guest kernel panic", false)
                            .build();
            case VmInput.LockstepGuestPoweredOff(var replicaId)
                    when replicaId.equals(state.winner()) ->
                    VmGuestEvents.terminateAfterPowerOff(builder, replicaId).build();
            case VmInput.DiskFailed(var replicaId, var disk, var reason)
                    when replicaId.equals(state.winner()) ->
                    VmRecovery.killForRestart(
                                    builder,
                                    replicaId,
                                    "disk %s failed: %s".formatted(disk, reason),
                                    true)
                            .build();
            default -> VmRecovery.handleServerLoss(state, state.winner(), context, input);
        };
    }

    private static VmDecisionBuilder onWentSolo(VmDecisionBuilder builder, ReplicaId winner) {
        builder.addFailoverStep(resumedStep(winner))
                .addEvent(new VmEvent.SoloReached(builder.at(), winner));
        closeFailoverReport(builder, winner);
        Hotplugs.pendingActions((VmState.Running) builder.state()).forEach(builder::addAction);
        return builder.vm().shouldRun() || DiskJobs.mustDeferPlannedChanges(builder)
                ? SecondServerSearch.searchIfNeeded(builder)
                : stopReplica(
                        builder,
                        winner,
                        builder.vm().deleting() || builder.vm().intent().revert().isPresent());
    }

    /** Ends the report of a migration whose source has become the mirror. */
    static void endFailover(VmDecisionBuilder builder, ReplicaId winner) {
        closeFailoverReport(builder.addFailoverStep(resumedStep(winner)), winner);
    }

    private static String resumedStep(ReplicaId winner) {
        return "resumed on %s with memory intact".formatted(winner.server());
    }

    private static void closeFailoverReport(VmDecisionBuilder builder, ReplicaId winner) {
        builder.vm()
                .failover()
                .ifPresent(failover ->
                        builder.addEvent(
                                new VmEvent.FailoverEnded(
                                        builder.at(),
                                        failover.completedOn(winner.server(), builder.at()))));
    }

    // --- Tracking losers until they terminate ---

    /**
     * Adds a {@code LoserEnded} event to the decision if the input proves that a loser has
     * terminated. Before it terminated, the loser may have extended its peer's watchdog deadline.
     * In {@code FailingOver}, the event is therefore deferred until that extension has expired.
     */
    static Decision<VmEvent, VmAction> recordTerminatedLosers(
            Present oldState,
            VmDecisionContext context,
            VmInput input,
            Decision<VmEvent, VmAction> decision) {
        var events =
                decision instanceof Accepted<VmEvent, VmAction> accepted
                        ? accepted.events()
                        : List.<VmEvent>of();
        var builder = new VmDecisionBuilder(context, oldState);
        events.forEach(builder::addEvent);
        if (!(builder.state() instanceof Present newState)) {
            return decision;
        }
        if (newState instanceof VmState.FailingOver && decision instanceof Decision.Ignored) {
            var terminatedPeer =
                    newState.vm().terminatingReplicas().stream()
                            .filter(replicaId -> ReplicaIds.provesTermination(input, replicaId))
                            .findFirst();
            if (terminatedPeer.isPresent()) {
                return new Accepted<>(
                        List.of(),
                        List.of(
                                new VmAction.ScheduleDeadlineExtensionExpiry(
                                        terminatedPeer.get())));
            }
        }
        var terminatedLosers =
                newState.vm().terminatingReplicas().stream()
                        .filter(replicaId -> isLoserTerminated(newState, input, replicaId))
                        .toList();
        if (terminatedLosers.isEmpty() || decision instanceof Decision.Rejected) {
            return decision;
        }
        if (decision instanceof Accepted<VmEvent, VmAction> accepted) {
            accepted.actions().forEach(builder::addAction);
        }
        for (var replicaId : terminatedLosers) {
            builder.addEvent(
                            new VmEvent.LoserEnded(
                                    context.at(), replicaId, WireNames.of(input.getClass())))
                    .addAction(new VmAction.Release(replicaId.server(), replicaId.epoch()));
        }
        if (builder.state() instanceof Stopped stopped
                && stopped.vm().deleting()
                && stopped.vm().terminatingReplicas().isEmpty()) {
            builder.addEvent(new VmEvent.VmDeleted(context.at(), stopped.vm().epoch()));
        }
        return builder.build();
    }

    /** Returns the actions to repeat for each loser until its termination is confirmed. */
    static List<VmAction> pendingActions(Vm vm) {
        var actions = new ArrayList<VmAction>();
        for (var replicaId : vm.terminatingReplicas()) {
            actions.add(new VmAction.StopReplica(replicaId, true));
            actions.add(new VmAction.CheckIncarnation(replicaId.server(), replicaId.incarnation()));
        }
        return actions;
    }

    /**
     * Returns whether a loser counts as terminated. Once the winner has confirmed that it runs
     * alone, the loss of the loser's server is sufficient, because the loser's output is blocked
     * permanently. Until then, the loser might be alive and extending the winner's watchdog
     * deadline, which would keep the winner running after its lease has expired.
     */
    private static boolean isLoserTerminated(Present state, VmInput input, ReplicaId replicaId) {
        return switch (state) {
            case VmState.FailingOver _ ->
                    input instanceof VmInput.DeadlineExtensionExpired(var peer)
                            && peer.equals(replicaId);
            // With two up-to-date copies, nothing else keeps an expired lease from counting as
            // proof.
            case VmState.Stopping s when s.vm().mirror().equals(Optional.of(replicaId)) -> false;
            case GoingSolo _, VmState.Stopping _ -> ReplicaIds.provesTermination(input, replicaId);
            default -> ReplicaIds.isTerminatedOrLost(input, replicaId);
        };
    }

    static Optional<String> failureReason(VmInput input, ReplicaId replicaId) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, var cause, var detail)
                    when terminated.equals(replicaId) ->
                    Optional.of(VmRecovery.describeExit(cause, detail));
            case VmInput.ReplicaStartFailed(var failed, var reason, _, _)
                    when failed.equals(replicaId) ->
                    Optional.of(reason);
            case VmInput.GuestPanicked(var panicked) when panicked.equals(replicaId) ->
                    Optional.of("guest kernel panic");
            case VmInput.DiskFailed(var failed, var disk, var reason)
                    when failed.equals(replicaId) ->
                    Optional.of(
                            "disk %s failed on %s: %s".formatted(disk, failed.server(), reason));
            case VmInput.ReplicaHung(var hung, var reason) when hung.equals(replicaId) ->
                    Optional.of(reason);
            default ->
                    ReplicaIds.reportsServerLoss(input, replicaId)
                            ? Optional.of("server " + replicaId.server() + " is down")
                            : Optional.empty();
        };
    }

    /** A takeover would then run the guest on the only copy that has lost data. */
    private static boolean isOnlySecondaryDamaged(Lockstep state) {
        var health = state.vm().copyHealth();
        return health.checkOf(state.secondary()).verdict() == CopyVerdict.DAMAGED
                && health.checkOf(state.primary()).verdict() != CopyVerdict.DAMAGED;
    }
}
