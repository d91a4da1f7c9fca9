package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.MirrorStep;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Pairs a running VM (the primary) with a second server. The replica on that server is called the
 * secondary here, whether it serves as a lockstep peer, a disk mirror or a migration target. To go
 * solo means to leave the pair and run the guest alone.
 *
 * <pre>
 *  Running --eligible server found--> Pairing
 *  Pairing --ReservationRefused-----> Pairing with another server, or Running
 *  Pairing --Reserved---------------> Syncing
 *  Syncing --SyncConfirmed----------> Lockstep, Running with a mirror, or GoingSolo on the target
 *  Syncing --SyncFailed-------------> Running
 *  Syncing --otherwise aborted------> GoingSolo on the primary
 * </pre>
 *
 * <p>Invariants: a secondary is unusable until the journal records the completed sync. If either
 * replica fails before then, the primary continues, or the VM restarts from the primary's disks.
 * Completion is recorded only after both servers confirm it. The secondary is asked only after the
 * primary has reported completion, so the secondary's reply implies both confirmations (safety rule
 * 22).
 */
final class VmPairing {
    private static final int MIN_PROGRESS_STEP_PERCENT = 10;

    /**
     * How long to wait for the secondary to confirm the sync. Meanwhile, the primary already runs
     * in lockstep. A short timeout suffices, because the secondary's server checks the sync many
     * times per second.
     */
    private static final Duration CONFIRMATION_TIMEOUT = Duration.ofSeconds(10);

    /** A secondary cannot answer while it loads a checkpoint, which may hold all of the memory. */
    private static final int CHECKPOINT_MIB_PER_SECOND = 100;

    private VmPairing() {}

    // --- Reserving memory on a second server ---

    /**
     * Handles an input while the memory reservation on the candidate server is pending. {@link
     * BorrowedDisks} handles a VM that is about to switch to its mirror's disks and migrate to the
     * mirror's server.
     */
    static Decision<VmEvent, VmAction> whenPairing(
            Pairing state, VmDecisionContext context, VmInput input) {
        return state.vm()
                .mirror()
                .map(mirror -> BorrowedDisks.whenPairing(state, mirror, context, input))
                .orElseGet(() -> whenPairingWithoutMirror(state, context, input));
    }

    private static Decision<VmEvent, VmAction> whenPairingWithoutMirror(
            Pairing state, VmDecisionContext context, VmInput input) {
        var nextEpoch = state.vm().epoch().next();
        return switch (input) {
            case VmInput.Reserved(var server, var incarnation, var epoch)
                    when server.equals(state.candidate()) && epoch.equals(nextEpoch) -> {
                var secondary = new ReplicaId(state.name(), epoch, server, incarnation);
                var builder =
                        new VmDecisionBuilder(context, state)
                                .addEvent(
                                        new VmEvent.PairGranted(
                                                context.at(),
                                                state.replicaId(),
                                                secondary,
                                                ConversionPlanner.startsAsMirror(
                                                        context, state.vm(), state.purpose())));
                RivalCopies.keep(builder, state.replicaId().server(), server);
                yield builder.addAction(prepareSecondaryAction((Syncing) builder.state())).build();
            }
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(state.candidate())
                            && refusal.epoch().equals(nextEpoch) ->
                    SecondServerSearch.search(
                                    new VmDecisionBuilder(context, state),
                                    state.replicaId(),
                                    ServerEligibility.withReportedRefusal(
                                            state.refusals(),
                                            refusal.server(),
                                            refusal.refusalReason()))
                            .build();
            case VmInput.Tick _ ->
                    ServerEligibility.unavailabilityReason(state.candidate(), context.view())
                            .map(reason -> tryAnotherServer(state, context, reason))
                            .orElseGet(() ->
                                    VmDecisionBuilder.ignored(
                                            "waiting for " + state.candidate() + " to reply"));
            case VmInput.BackOffElapsed _ ->
                    VmDecisionBuilder.ignored("already looking for a second server");
            default -> handleAsRunning(state, context, input);
        };
    }

    static VmAction prepareSecondaryAction(Syncing state) {
        return new VmAction.PrepareSecondary(
                state.secondary(),
                state.primary(),
                state.stepPurpose(),
                specForSecondary(state),
                state.vm().diskHistoryFor(state.secondary().server()));
    }

    static Duration confirmationTimeout(Syncing state) {
        return state.stepPurpose() == PairPurpose.LOCKSTEP
                ? timeoutForCheckpoint(state.spec())
                : CONFIRMATION_TIMEOUT;
    }

    static Duration timeoutForCheckpoint(VmSpec spec) {
        return Duration.ofSeconds(
                Math.max(
                        CONFIRMATION_TIMEOUT.toSeconds(),
                        spec.memoryMiB() / CHECKPOINT_MIB_PER_SECOND));
    }

    static VmSpec specForSecondary(Syncing state) {
        // Mirrors and migration targets use level RESTART. At level SYSTEM, the packet filter would
        // drop the kinds of traffic that lockstep cannot compare (safety rule 23).
        return state.spec()
                .withLevel(
                        state.stepPurpose() == PairPurpose.LOCKSTEP
                                ? ProtectionLevel.SYSTEM
                                : ProtectionLevel.RESTART);
    }

    private static Decision<VmEvent, VmAction> tryAnotherServer(
            Pairing state, VmDecisionContext context, RefusalReason reason) {
        var builder =
                new VmDecisionBuilder(context, state)
                        .addAction(
                                new VmAction.Release(state.candidate(), state.vm().epoch().next()));
        return SecondServerSearch.search(
                        builder,
                        state.replicaId(),
                        ServerEligibility.withReportedRefusal(
                                state.refusals(), state.candidate(), reason))
                .build();
    }

    /**
     * Delegates the input to {@link VmRunning}. If the resulting decision ends the pairing, the
     * reservation on the candidate is released.
     */
    static Decision<VmEvent, VmAction> handleAsRunning(
            Pairing state, VmDecisionContext context, VmInput input) {
        var decision =
                VmRunning.whenRunning(new Running(state.vm(), state.replicaId()), context, input);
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

    // --- Syncing ---

    /**
     * Handles an input during a sync. Delegates to {@link BorrowedDisks} if the VM is running on
     * the disks of its mirror (the disk lender).
     */
    static Decision<VmEvent, VmAction> whenSyncing(
            Syncing state, VmDecisionContext context, VmInput input) {
        if (state.keepsMirror()) {
            return MirrorConversion.whenConverting(state, context, input);
        }
        return state.vm()
                .diskLender()
                .map(diskLender -> BorrowedDisks.whenSyncing(state, diskLender, context, input))
                .orElseGet(() -> whenSyncingFromLocalDisks(state, context, input));
    }

    private static Decision<VmEvent, VmAction> whenSyncingFromLocalDisks(
            Syncing state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var address)
                    when secondary.equals(state.secondary()) ->
                    VmDecisionBuilder.actionOnly(
                            new VmAction.StartSync(state.primary(), secondary, address));
            case VmInput.SyncAdvanced progress ->
                    recordProgress(new VmDecisionBuilder(context, state), state, progress).build();
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when isCurrentPair(state, primary, secondary) ->
                    new VmDecisionBuilder(context, state)
                            .addAction(new VmAction.AwaitSync(secondary, primary))
                            .addAction(
                                    new VmAction.ScheduleSyncTimeout(
                                            confirmationTimeout(state), secondary.epoch()))
                            .build();
            // Ignore the confirmation unless both servers are eligible to run VMs, because the
            // journal would refuse to record the completed sync. A lost server is handled later,
            // when the ServerLost input arrives.
            case VmInput.SyncConfirmed(var primary, var secondary)
                    when isCurrentPair(state, primary, secondary)
                            && !(ServerEligibility.isEligibleToRun(context.view(), primary)
                                    && ServerEligibility.isEligibleToRun(
                                            context.view(), secondary)) ->
                    VmDecisionBuilder.ignored("one of the two servers is down");
            case VmInput.SyncConfirmed(var primary, var secondary)
                    when isCurrentPair(state, primary, secondary) ->
                    onSyncConfirmed(new VmDecisionBuilder(context, state), state);
            case VmInput.SyncTimedOut(var epoch) when epoch.equals(state.secondary().epoch()) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    "the second server did not confirm within %d s that it is in sync and connected to the primary"
                                            .formatted(confirmationTimeout(state).toSeconds()),
                                    false)
                            .build();
            // A refusal can arrive even during the sync. A server that accepted a mirror, which
            // needs no memory, may later refuse the memory for a lockstep secondary.
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(state.secondary().server())
                            && refusal.epoch().equals(state.secondary().epoch()) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    refusal.refusalReason(),
                                    false)
                            .build();
            case VmInput.SyncFailed(var primary, var secondary, var reason, var kind)
                    when isCurrentPair(state, primary, secondary) ->
                    SecondServerSearch.searchIfNeeded(
                                    abortSync(
                                            new VmDecisionBuilder(context, state),
                                            state,
                                            new RefusalReason(reason, kind),
                                            true))
                            .build();
            case VmInput.PeerLost(var reporter, var peer, var reason)
                    when isCurrentPair(state, reporter, peer)
                            || isCurrentPair(state, peer, reporter) ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    "the servers lost contact before the sync completed: " + reason,
                                    false)
                            .build();
            case VmInput.Tick _ when reasonToAbort(state, context.view()).isPresent() ->
                    abortSync(
                                    new VmDecisionBuilder(context, state),
                                    state,
                                    reasonToAbort(state, context.view()).orElseThrow(),
                                    false)
                            .build();
            default -> {
                var primaryFailure = VmSolo.failureReason(input, state.primary());
                if (primaryFailure.isPresent()) {
                    yield onPrimaryFailed(state, context, input);
                }
                yield VmSolo.failureReason(input, state.secondary())
                        .map(reason ->
                                abortSync(
                                                new VmDecisionBuilder(context, state),
                                                state,
                                                reason,
                                                false)
                                        .build())
                        .orElseGet(() ->
                                VmDecisionBuilder.ignoredInput(
                                        "%s is syncing from %s"
                                                .formatted(state.secondary(), state.primary()),
                                        input));
            }
        };
    }

    static Optional<RefusalReason> reasonToAbort(Syncing state, ClusterView view) {
        if (EvacuationPolicy.isSyncTargetUnsuitable(state, view)) {
            return Optional.of(EvacuationPolicy.reasonToLeave(state.vm(), state.secondary(), view));
        }
        if (!isSyncObsolete(state, view)) {
            return Optional.empty();
        }
        return Optional.of(
                RefusalReason.other(
                        state.purpose() == PairPurpose.MIGRATION
                                ? "server %s is back in service".formatted(state.primary().server())
                                : "the VM no longer needs this kind of secondary"));
    }

    /**
     * Returns whether the sync no longer suits the VM. For example, lockstep has become possible
     * for a VM that had fallen back to a mirror, or the source server of a migration is back in
     * service.
     */
    private static boolean isSyncObsolete(Syncing state, ClusterView view) {
        var vm = state.vm();
        return switch (state.purpose()) {
            case MIRROR ->
                    (vm.needsLockstep()
                                    && PairEligibility.hasCandidate(
                                            vm, PairPurpose.LOCKSTEP, state.primary(), view))
                            || (EvacuationPolicy.isReadyToMigrate(vm, state.primary(), view)
                                    && !DiskJobConflicts.mustDeferChanges(state, view));
            case LOCKSTEP -> !vm.needsLockstep();
            case MIGRATION ->
                    !EvacuationPolicy.shouldLeaveServer(vm, state.primary().server(), view);
        };
    }

    private static boolean isCurrentPair(Syncing state, ReplicaId primary, ReplicaId secondary) {
        return primary.equals(state.primary()) && secondary.equals(state.secondary());
    }

    static VmDecisionBuilder recordProgress(
            VmDecisionBuilder builder, Syncing state, VmInput.SyncAdvanced progress) {
        // The primary does not know what a new mirror is meant to become.
        var stage =
                state.isAt(MirrorStep.COPY) && progress.stage() == SyncStage.MIRROR
                        ? state.stage()
                        : progress.stage();
        return isCurrentPair(state, progress.primary(), progress.secondary())
                        && shouldRecordProgress(state, stage, progress.percent())
                ? builder.addEvent(
                        new VmEvent.SyncProgressed(
                                builder.at(), state.secondary(), stage, progress.percent()))
                : builder;
    }

    /**
     * Returns whether the progress is worth a journal entry. The end of a stage is not recorded,
     * because the next stage begins immediately. Progress within the {@code LOCKSTEP} stage is not
     * recorded either. That stage pauses the guest, so extra work must be avoided.
     */
    static boolean shouldRecordProgress(Syncing state, SyncStage stage, int percent) {
        return (stage.compareTo(state.stage()) > 0 && stage.purpose() == state.purpose())
                || (stage == state.stage()
                        && stage != SyncStage.LOCKSTEP
                        && percent >= state.percent() + MIN_PROGRESS_STEP_PERCENT
                        && percent < 100);
    }

    private static Decision<VmEvent, VmAction> onSyncConfirmed(
            VmDecisionBuilder builder, Syncing state) {
        if (state.isAt(MirrorStep.COPY)) {
            return MirrorConversion.onMirrorCopied(builder, state).build();
        }
        return switch (state.purpose()) {
            case MIRROR ->
                    VmMirror.onMirrorSynced(builder, state.primary(), state.secondary()).build();
            case MIGRATION -> completeMigration(builder, state).build();
            case LOCKSTEP -> onLockstepConfirmed(builder, state).build();
        };
    }

    static VmDecisionBuilder onLockstepConfirmed(VmDecisionBuilder builder, Syncing state) {
        builder.addEvent(
                        new VmEvent.LockstepReached(
                                builder.at(), state.primary(), state.secondary()))
                .addAction(
                        new VmAction.ScheduleFailureCountReset(
                                VmRecovery.STABLE_RUN_TIME, state.secondary().epoch()));
        if (state.spec().isMirrored()) {
            lockstepChecks(state.primary(), state.secondary()).forEach(builder::addAction);
        }
        return builder;
    }

    /**
     * Decides whether the source or the target resumes the guest. When this method is called, the
     * target has the complete VM, and the guest is paused on both servers. Neither server resumes
     * the guest until the journal has stored this decision (safety rule 24).
     */
    static VmDecisionBuilder completeMigration(VmDecisionBuilder builder, Syncing state) {
        if (!ServerEligibility.canContinueWithoutPeer(builder.view(), state.secondary())) {
            return abortSync(builder, state, "the target server is not responding", false);
        }
        var reason = EvacuationPolicy.departureReason(state.vm(), state.primary(), builder.view());
        VmRecovery.beginPlannedFailover(builder, state.primary(), reason);
        return VmSolo.goSolo(builder, state.secondary(), state.primary(), reason);
    }

    /**
     * Returns a status check for each replica. The checks also notify the replicas that lockstep is
     * committed. From then on, a replica may keep running after its server's lease expires, for as
     * long as its peer reports that lockstep is intact.
     */
    static List<VmAction> lockstepChecks(ReplicaId primary, ReplicaId secondary) {
        return List.of(
                new VmAction.CheckRunningInLockstep(primary, secondary),
                new VmAction.CheckRunningInLockstep(secondary, primary));
    }

    /**
     * Aborts the sync and terminates the secondary, unless that is the VM's mirror.
     *
     * @param skipGoSolo true if the primary has already left the pair or is also being terminated
     */
    static VmDecisionBuilder abortSync(
            VmDecisionBuilder builder, Syncing state, String reason, boolean skipGoSolo) {
        return abortSync(builder, state, RefusalReason.other(reason), skipGoSolo);
    }

    private static VmDecisionBuilder abortSync(
            VmDecisionBuilder builder, Syncing state, RefusalReason reason, boolean skipGoSolo) {
        if (state.vm().diskLender().isPresent()) {
            return BorrowedDisks.abortMigration(builder, state, reason);
        }
        if (state.keepsMirror()) {
            return skipGoSolo
                    ? MirrorConversion.abandon(builder, state, reason.text())
                    : MirrorConversion.abort(builder, state, reason);
        }
        builder.addEvent(
                new VmEvent.PairAborted(
                        builder.at(), state.primary(), state.secondary(), reason, skipGoSolo));
        if (!skipGoSolo) {
            builder.addAction(new VmAction.GoSolo(state.primary(), state.secondary()));
        }
        return builder.addAction(new VmAction.StopReplica(state.secondary(), true));
    }

    /**
     * Recovers as if the VM ran on a single server, because an unsynced secondary cannot take over.
     */
    private static Decision<VmEvent, VmAction> onPrimaryFailed(
            Syncing state, VmDecisionContext context, VmInput input) {
        var reason = "the primary failed before the sync completed";
        var decision =
                VmRunning.whenRunning(new Running(state.vm(), state.primary()), context, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> accepted)) {
            return abortSync(new VmDecisionBuilder(context, state), state, reason, false).build();
        }
        var builder = abortSync(new VmDecisionBuilder(context, state), state, reason, true);
        builder.addAll(accepted);
        return builder.build();
    }
}
