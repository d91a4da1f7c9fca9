package dev.belay.decision.vm.life;

import dev.belay.decision.SyncStage;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.ServerEligibility;
import dev.belay.decision.vm.fit.DiskJobConflicts;
import dev.belay.decision.vm.fit.EvacuationPolicy;
import dev.belay.decision.vm.fit.PairEligibility;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.ProtectionLevel;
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
final class VmPairing {
    private static final int MIN_PROGRESS_STEP_PERCENT = 10;

    /**
     * Within this time the secondary's server must have seen lockstep. It looks many times a
     * second, and the primary runs in lockstep meanwhile.
     */
    private static final Duration CONFIRMATION_TIMEOUT = Duration.ofSeconds(10);

    private VmPairing() {}

    // ---- asking a second server

    static Decision<VmEvent, VmAction> whenPairing(Pairing state, VmDecisionContext context, VmInput input) {
        return state.vm().mirror()
                .map(mirror -> BorrowedDisks.whenPairing(state, mirror, context, input))
                .orElseGet(() -> whenPairingWithoutMirror(state, context, input));
    }

    private static Decision<VmEvent, VmAction> whenPairingWithoutMirror(
            Pairing state, VmDecisionContext context, VmInput input) {
        var nextEpoch = state.vm().epoch().next();
        return switch (input) {
            case VmInput.Reserved(var server, var incarnation, var epoch)
                    when server.equals(state.candidate()) && epoch.equals(nextEpoch) -> {
                var secondary = new RunRight(state.vm().spec().name(), epoch, server, incarnation);
                var builder =
                        new VmDecisionBuilder(context, state)
                                .add(new VmEvent.PairGranted(context.at(), state.runRight(), secondary));
                yield builder.addAction(prepareSecondary((Syncing) builder.state())).build();
            }
            case VmInput.ReservationRefused(var server, var epoch, var reason)
                    when server.equals(state.candidate()) && epoch.equals(nextEpoch) ->
                    SecondServerSearch.search(
                                    new VmDecisionBuilder(context, state),
                                    state.runRight(),
                                    ServerEligibility.withRefusal(state.refusals(), server, reason))
                            .build();
            case VmInput.Tick _ ->
                    ServerEligibility.unavailabilityReason(state.candidate(), context.view())
                            .map(reason -> tryAnotherServer(state, context, reason))
                            .orElseGet(() ->
                                    VmDecisionBuilder.ignored("waiting for " + state.candidate() + " to reply"));
            case VmInput.BackOffElapsed _ -> VmDecisionBuilder.ignored("already looking for a second server");
            default -> handleAsRunning(state, context, input);
        };
    }

    /** Tells the secondary's server to prepare its half. */
    static VmAction prepareSecondary(Syncing state) {
        // At level SYSTEM it lets out only what lockstep has compared.
        var level = state.purpose() == PairPurpose.LOCKSTEP ? ProtectionLevel.SYSTEM : ProtectionLevel.RESTART;
        return new VmAction.PrepareSecondary(
                state.secondary(),
                state.primary(),
                state.purpose(),
                state.vm().spec().atLevel(level),
                state.vm().diskHistory().withoutOrphanedDisks());
    }

    private static Decision<VmEvent, VmAction> tryAnotherServer(Pairing state, VmDecisionContext context, String reason) {
        var builder =
                new VmDecisionBuilder(context, state).addAction(new VmAction.Release(state.candidate(), state.vm().epoch().next()));
        return SecondServerSearch.search(
                        builder, state.runRight(), ServerEligibility.withRefusal(state.refusals(), state.candidate(), reason))
                .build();
    }

    /**
     * What happens to the VM itself comes first. If it looks for no second server any more, the
     * memory that one was asked for is given back.
     */
    static Decision<VmEvent, VmAction> handleAsRunning(Pairing state, VmDecisionContext context, VmInput input) {
        var decision = VmRunning.whenRunning(new Running(state.vm(), state.runRight()), context, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> accepted)) {
            return decision;
        }
        var builder = new VmDecisionBuilder(context, state);
        builder.addAll(accepted);
        if (!(builder.state() instanceof Pairing)) {
            builder.addAction(new VmAction.Release(state.candidate(), state.vm().epoch().next()));
        }
        return builder.build();
    }

    // ---- on the way into lockstep

    static Decision<VmEvent, VmAction> whenSyncing(Syncing state, VmDecisionContext context, VmInput input) {
        return state.vm().diskLender()
                .map(lender -> BorrowedDisks.whenSyncing(state, lender, context, input))
                .orElseGet(() -> whenSyncingFromLocalDisks(state, context, input));
    }

    private static Decision<VmEvent, VmAction> whenSyncingFromLocalDisks(
            Syncing state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var address)
                    when secondary.equals(state.secondary()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.StartSync(state.primary(), secondary, address));
            case VmInput.SyncAdvanced(var primary, var secondary, var stage, var percent)
                    when isCurrentPair(state, primary, secondary) && shouldRecordProgress(state, stage, percent) ->
                    new VmDecisionBuilder(context, state)
                            .add(new VmEvent.SyncProgressed(context.at(), secondary, stage, percent))
                            .build();
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when isCurrentPair(state, primary, secondary) ->
                    new VmDecisionBuilder(context, state)
                            .addAction(new VmAction.AwaitSync(secondary, primary))
                            .addAction(new VmAction.ScheduleSyncTimeout(CONFIRMATION_TIMEOUT, secondary.epoch()))
                            .build();
            // The journal would refuse it; the loss is told by the server's entity.
            case VmInput.SyncConfirmed(var primary, var secondary)
                    when isCurrentPair(state, primary, secondary)
                            && !(ServerEligibility.canReceiveRunRight(context.view(), primary)
                                    && ServerEligibility.canReceiveRunRight(context.view(), secondary)) ->
                    VmDecisionBuilder.ignored("one of the two servers is down");
            case VmInput.SyncConfirmed(var primary, var secondary)
                    when isCurrentPair(state, primary, secondary) ->
                    onSyncConfirmed(new VmDecisionBuilder(context, state), state);
            case VmInput.SyncTimedOut(var epoch) when epoch.equals(state.secondary().epoch()) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    "the second server did not confirm within %d s that it is in sync and connected to the primary"
                                            .formatted(CONFIRMATION_TIMEOUT.toSeconds()),
                                    false)
                            .build();
            // What was kept may have been for less: a mirror needs no memory, a raise to SYSTEM
            // does.
            case VmInput.ReservationRefused(var server, var epoch, var reason)
                    when server.equals(state.secondary().server())
                            && epoch.equals(state.secondary().epoch()) ->
                    abortSync(new VmDecisionBuilder(context, state), state, reason, false).build();
            case VmInput.SyncFailed(var primary, var secondary, var reason)
                    when isCurrentPair(state, primary, secondary) ->
                    SecondServerSearch.advance(abortSync(new VmDecisionBuilder(context, state), state, reason, true)).build();
            case VmInput.PeerLost(var claimant, var peer, var reason)
                    when isCurrentPair(state, claimant, peer) || isCurrentPair(state, peer, claimant) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    "the servers lost contact before the sync completed: " + reason,
                                    false)
                            .build();
            case VmInput.Tick _ when EvacuationPolicy.isSyncTargetUnsuitable(state, context.view()) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    EvacuationPolicy.departureReason(state.vm(), state.secondary(), context.view()),
                                    false)
                            .build();
            case VmInput.Tick _ when isSyncObsolete(state, context.view()) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    state.purpose() == PairPurpose.MIGRATION
                                            ? "server %s is back in service"
                                                    .formatted(state.primary().server())
                                            : "the VM now needs a different copy",
                                    false)
                            .build();
            default -> {
                var primaryFailure = VmSolo.failureReason(input, state.primary());
                if (primaryFailure.isPresent()) {
                    yield onPrimaryFailed(state, context, input);
                }
                yield VmSolo.failureReason(input, state.secondary())
                        .map(reason -> abortSync(new VmDecisionBuilder(context, state), state, reason, false).build())
                        .orElseGet(() ->
                                VmDecisionBuilder.ignoredInput(
                                        "%s is syncing from %s"
                                                .formatted(state.secondary(), state.primary()),
                                        input));
            }
        };
    }

    /**
     * Whether the copy is not wanted any more. A mirror was better than nothing until a server
     * could take a second copy in lockstep; and the VM need not leave a server that is in use
     * again.
     */
    private static boolean isSyncObsolete(Syncing state, ClusterView view) {
        var vm = state.vm();
        return switch (state.purpose()) {
            case MIRROR ->
                    (vm.needsLockstep() && PairEligibility.hasCandidate(vm, PairPurpose.LOCKSTEP, state.primary(), view))
                            || (EvacuationPolicy.isReadyToMigrate(vm, state.primary(), view)
                                    && !DiskJobConflicts.mustDeferChanges(state, view));
            case LOCKSTEP -> !vm.needsLockstep();
            case MIGRATION -> !EvacuationPolicy.shouldLeave(vm, state.primary().server(), view);
        };
    }

    private static boolean isCurrentPair(Syncing state, RunRight primary, RunRight secondary) {
        return primary.equals(state.primary()) && secondary.equals(state.secondary());
    }

    /**
     * Whether this progress is worth a place in the journal. The end of a stage is not, as the next
     * one begins then; nor is the last stage, in which the guest is paused and its clients wait.
     */
    static boolean shouldRecordProgress(Syncing state, SyncStage stage, int percent) {
        return (stage.compareTo(state.stage()) > 0 && stage.purpose() == state.purpose())
                || (stage == state.stage()
                        && stage != SyncStage.LOCKSTEP
                        && percent >= state.percent() + MIN_PROGRESS_STEP_PERCENT
                        && percent < 100);
    }

    private static Decision<VmEvent, VmAction> onSyncConfirmed(VmDecisionBuilder builder, Syncing state) {
        if (state.purpose() == PairPurpose.MIRROR) {
            return VmMirror.onMirrorSynced(builder, state.primary(), state.secondary()).build();
        }
        if (state.purpose() == PairPurpose.MIGRATION) {
            return completeMigration(builder, state).build();
        }
        builder.add(new VmEvent.LockstepReached(builder.context().at(), state.primary(), state.secondary()))
                .addAction(new VmAction.ScheduleStabilized(VmRecovery.STABLE_RUN_TIME, state.secondary().epoch()));
        if (state.vm().spec().isMirrored()) {
            lockstepChecks(state.primary(), state.secondary()).forEach(builder::addAction);
        }
        return builder.build();
    }

    /**
     * The other server has all of the VM, which is paused on both. Which of them goes on the
     * journal says from here on (safety.md 24).
     */
    private static VmDecisionBuilder completeMigration(VmDecisionBuilder builder, Syncing state) {
        if (!ServerEligibility.canGoSolo(builder.context().view(), state.secondary())) {
            return abortSync(builder, state, "the target server is not responding", false);
        }
        var reason = EvacuationPolicy.departureReason(state.vm(), state.primary(), builder.context().view());
        VmRecovery.beginPlannedFailover(builder, state.primary(), reason);
        return VmSolo.goSolo(builder, state.secondary(), state.primary(), reason);
    }

    /**
     * Tells both halves that they are in lockstep. Each may live by the other one from the moment
     * that it hears so.
     */
    static List<VmAction> lockstepChecks(RunRight primary, RunRight secondary) {
        return List.of(
                new VmAction.CheckRunningInLockstep(primary, secondary),
                new VmAction.CheckRunningInLockstep(secondary, primary));
    }

    /**
     * Ends the secondary.
     *
     * @param skipSolo the primary need not be told
     */
    static VmDecisionBuilder abortSync(VmDecisionBuilder builder, Syncing state, String reason, boolean skipSolo) {
        if (state.vm().diskLender().isPresent()) {
            return BorrowedDisks.abortMigration(builder, state, reason);
        }
        builder.add(new VmEvent.PairAborted(builder.context().at(), state.primary(), state.secondary(), reason, skipSolo));
        if (!skipSolo) {
            builder.addAction(new VmAction.GoSolo(state.primary(), state.secondary()));
        }
        return builder.addAction(new VmAction.StopReplica(state.secondary(), true));
    }

    /** The secondary is no help before lockstep, so the VM goes on like one on a single server. */
    private static Decision<VmEvent, VmAction> onPrimaryFailed(Syncing state, VmDecisionContext context, VmInput input) {
        var reason = "the primary failed before the sync completed";
        var decision = VmRunning.whenRunning(new Running(state.vm(), state.primary()), context, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> accepted)) {
            return abortSync(new VmDecisionBuilder(context, state), state, reason, false).build();
        }
        var builder = abortSync(new VmDecisionBuilder(context, state), state, reason, true);
        builder.addAll(accepted);
        return builder.build();
    }
}
