package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;

/**
 * Keeps a guest running after its local disks fail. The guest borrows the disks of its mirror (the
 * disk lender) over the network, and then migrates to the lender's server.
 *
 * <pre>
 *  Running, mirrored   --DiskFailed-------------> Running, borrowing
 *  Running, borrowing  --lender has capacity----> Syncing
 *  Running, borrowing  --lender or link lost----> Stopping, then restart on the lender's server
 *  Syncing             --SyncFailed-------------> Running, borrowing
 *  Syncing             --GuestMemorySent--------> GoingSolo (alone on the lender's server)
 * </pre>
 *
 * <p>Invariants: a failed write is acknowledged only after the journal has marked the disks that
 * missed it as outdated (safety rule 2), and the lender's copy is never marked outdated. Once its
 * memory has been sent, a guest never resumes on the source (safety rule 24).
 */
final class BorrowedDisks {
    private static final RefusalReason TARGET_NOT_RESPONDING =
            RefusalReason.other("the target server is not responding");

    private BorrowedDisks() {}

    /**
     * Starts a preemptive migration if the VM uses an unhealthy component and the mirror's server
     * is healthier. The VM keeps using its local disks, which still work, until the mirror's server
     * has reserved memory.
     */
    static Optional<Decision<VmEvent, VmAction>> tryLeaveUnhealthyServer(
            VmDecisionBuilder builder, Running state, ReplicaId mirror, boolean isRetry) {
        var priorRefusals =
                ServerEligibility.refusalsReportedByServers(
                        state.vm().pairingAttempts().refusals());
        boolean canLeave =
                (isRetry
                                || priorRefusals.isEmpty()
                                || state.vm().pairingAttempts().declinedCopy().isPresent())
                        && canEscapeTo(mirror, state.vm(), state.replicaId(), builder.view());
        return canLeave
                ? Optional.of(
                        builder.addEvent(
                                        new VmEvent.PairingTried(
                                                builder.at(),
                                                mirror.server(),
                                                List.of(),
                                                Optional.of(SyncStage.MIGRATION)))
                                .addAction(reserveMemoryAction(state.vm(), mirror))
                                .build())
                : Optional.empty();
    }

    /** Returns whether the guest uses an unhealthy component, and can move to its mirror. */
    static boolean canEscapeTo(ReplicaId mirror, Vm vm, ReplicaId primary, ClusterView view) {
        return PairEligibility.areAllDisksMirrored(vm)
                && usesUnhealthyComponent(vm, primary, view)
                && !isUnusable(vm, mirror)
                && migrationRefusal(vm, primary, mirror, view).isEmpty();
    }

    private static boolean isUnusable(Vm vm, ReplicaId mirror) {
        return vm.copyHealth().checkOf(mirror).verdict() == CopyVerdict.DAMAGED
                || PairDisks.isDetached(vm, mirror);
    }

    private static boolean usesUnhealthyComponent(Vm vm, ReplicaId replicaId, ClusterView view) {
        return view.worstUnhealthyComponent(replicaId.server(), vm.spec()).isPresent();
    }

    private static VmAction reserveMemoryAction(Vm vm, ReplicaId mirror) {
        return VmActions.reserve(
                mirror, PairEligibility.secondServerMemoryMiB(vm.spec(), PairPurpose.MIGRATION));
    }

    /**
     * Handles an input while a preemptive migration waits for the mirror's server to reserve
     * memory.
     */
    static Decision<VmEvent, VmAction> whenPairing(
            Pairing state, ReplicaId mirror, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (input) {
            case VmInput.Reserved(var server, _, var epoch)
                    when server.equals(mirror.server()) && epoch.equals(mirror.epoch()) ->
                    borrowDisksAndMigrate(builder, state, mirror);
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(mirror.server())
                            && refusal.epoch().equals(mirror.epoch()) ->
                    cancelPairing(
                            builder,
                            List.of(
                                    new PlacementRefusal(
                                            refusal.server(), refusal.refusalReason(), true)));
            case VmInput.Tick _ ->
                    usesUnhealthyComponent(state.vm(), state.replicaId(), context.view())
                                    && ServerEligibility.unavailabilityReason(
                                                    mirror.server(), context.view())
                                            .isEmpty()
                            ? VmDecisionBuilder.ignored(
                                    "waiting for " + mirror.server() + " to reply")
                            : cancelPairing(builder, List.of());
            case VmInput.BackOffElapsed _ ->
                    VmDecisionBuilder.ignored("waiting for " + mirror.server() + " to reply");
            default -> VmPairing.handleAsRunning(state, context, input);
        };
    }

    private static Decision<VmEvent, VmAction> cancelPairing(
            VmDecisionBuilder builder, List<PlacementRefusal> refusals) {
        return builder.addEvent(new VmEvent.NoPeerFound(builder.at(), refusals)).build();
    }

    private static Decision<VmEvent, VmAction> borrowDisksAndMigrate(
            VmDecisionBuilder builder, Pairing state, ReplicaId mirror) {
        var context = builder.context();
        var unhealthyComponent =
                context.view().worstUnhealthyComponent(state.replicaId().server(), state.spec());
        if (unhealthyComponent.isEmpty()
                || !ServerEligibility.canContinueWithoutPeer(context.view(), state.replicaId())
                || !ServerEligibility.canContinueWithoutPeer(context.view(), mirror)
                || isUnusable(state.vm(), mirror)) {
            return cancelPairing(builder, List.of());
        }
        builder.addEvent(
                        new VmEvent.LocalDisksOutdated(
                                context.at(),
                                state.replicaId(),
                                mirror,
                                ServerExplanation.unhealthyReason(unhealthyComponent.get())))
                .addAction(new VmAction.BorrowDisks(state.replicaId(), mirror));
        return migrateToDiskLender(builder, (Running) builder.state(), mirror).build();
    }

    /**
     * Switches the guest to its mirror's disks. Returns empty if that is impossible, in which case
     * the VM must restart.
     */
    static Optional<Decision<VmEvent, VmAction>> tryBorrowDisks(
            VmDecisionBuilder builder, ReplicaId primary, ReplicaId mirror, String reason) {
        var context = builder.context();
        if (!ServerEligibility.isIncarnationLive(context.view(), primary)
                || !ServerEligibility.isIncarnationLive(context.view(), mirror)
                || isUnusable(builder.vm(), mirror)
                // A restart can use the repaired copy, which borrowing would outdate.
                || (PairDisks.isDetached(builder.vm(), primary)
                        && PairDisks.isUnreadable(builder.vm(), mirror, context.view()))) {
            return Optional.empty();
        }
        // Ignoring the disk failure for now is safe, because the server reports it again.
        if (!ServerEligibility.isEligibleToRun(context.view(), primary)
                || !ServerEligibility.isEligibleToRun(context.view(), mirror)) {
            return Optional.of(VmDecisionBuilder.ignored("one of the two servers may be down"));
        }
        return Optional.of(borrowDisks(builder, primary, mirror, reason).build());
    }

    static VmDecisionBuilder borrowDisks(
            VmDecisionBuilder builder, ReplicaId primary, ReplicaId mirror, String reason) {
        return builder.addEvent(
                        new VmEvent.LocalDisksOutdated(builder.at(), primary, mirror, reason))
                .addAction(new VmAction.BorrowDisks(primary, mirror));
    }

    /**
     * Handles an input while the VM borrows disks. Returns empty to fall back to {@link VmRunning}.
     */
    static Optional<Decision<VmEvent, VmAction>> whenRunning(
            Running state, ReplicaId diskLender, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.DiskFailed(var replicaId, _, _) when replicaId.equals(state.replicaId()) ->
                    Optional.of(
                            VmDecisionBuilder.ignored("the local disk copy is no longer in use"));
            case VmInput.DiskStalled _ ->
                    Optional.of(
                            VmDecisionBuilder.ignored("the local disk copy is no longer in use"));
            case VmInput.PeerLost(var reporter, var peer, var reason)
                    when reporter.equals(state.replicaId()) && peer.equals(diskLender) ->
                    Optional.of(
                            restartAfterDiskLenderLoss(
                                            new VmDecisionBuilder(context, state),
                                            state.replicaId(),
                                            diskLender,
                                            reason)
                                    .build());
            // The migration was aborted, so the guest cannot resume on the target. It must not
            // resume on the source either, because its state has already been sent.
            case VmInput.GuestMemorySent(var primary, var target)
                    when primary.equals(state.replicaId()) && target.equals(diskLender) ->
                    Optional.of(
                            restartAfterDiskLenderLoss(
                                            new VmDecisionBuilder(context, state),
                                            primary,
                                            diskLender,
                                            "the guest had already been migrated")
                                    .build());
            case VmInput.PeerLost _, VmInput.SyncCompleted _ ->
                    Optional.of(VmDecisionBuilder.ignored("running on the disks of " + diskLender));
            // There is no other copy, so the guest must wait until the lender's disks respond again
            // or are declared lost.
            case VmInput.ReplicaHung(var replicaId, _) when replicaId.equals(diskLender) ->
                    Optional.of(VmDecisionBuilder.ignored("there is no other disk copy"));
            case VmInput.Tick _ when state.vm().pairingAttempts().failures() == 0 ->
                    Optional.of(
                            migrateToDiskLender(
                                            new VmDecisionBuilder(context, state),
                                            state,
                                            diskLender)
                                    .build());
            case VmInput.BackOffElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    Optional.of(
                            migrateToDiskLender(
                                            new VmDecisionBuilder(context, state),
                                            state,
                                            diskLender)
                                    .build());
            case VmInput.Tick _, VmInput.BackOffElapsed _, VmInput.Stabilized _ ->
                    Optional.of(VmDecisionBuilder.ignored("running on the disks of " + diskLender));
            default ->
                    VmSolo.failureReason(input, diskLender)
                            .map(reason ->
                                    restartAfterDiskLenderLoss(
                                                    new VmDecisionBuilder(context, state),
                                                    state.replicaId(),
                                                    diskLender,
                                                    reason)
                                            .build());
        };
    }

    private static VmDecisionBuilder restartAfterDiskLenderLoss(
            VmDecisionBuilder builder, ReplicaId replicaId, ReplicaId diskLender, String reason) {
        return VmRecovery.killForRestart(
                builder,
                replicaId,
                "%s, and the mirror on server %s was lost: %s"
                        .formatted(
                                departureReason(builder, replicaId), diskLender.server(), reason),
                true);
    }

    /**
     * Describes why the VM is leaving its server. A VM borrows disks not only after a disk failure,
     * but also to migrate away from a failed uplink.
     */
    private static String departureReason(VmDecisionBuilder builder, ReplicaId replicaId) {
        return builder.view()
                        .worstUnhealthyComponent(replicaId.server(), builder.vm().spec())
                        .isPresent()
                ? EvacuationPolicy.departureReason(
                        builder.vm().withoutMigrationTarget(), replicaId, builder.view())
                : "the VM stopped using its disk copy on server %s%s"
                        .formatted(
                                replicaId.server(),
                                builder.context().borrowingReason().map(": "::concat).orElse(""));
    }

    // --- Migration to the lender's server ---

    private static VmDecisionBuilder migrateToDiskLender(
            VmDecisionBuilder builder, Running state, ReplicaId diskLender) {
        var refusal = migrationRefusal(state.vm(), state.replicaId(), diskLender, builder.view());
        if (refusal.isPresent()) {
            var isAlreadyRecorded =
                    state.vm().pairingAttempts().refusals().equals(List.of(refusal.get()));
            return isAlreadyRecorded
                    ? builder
                    : builder.addEvent(
                            new VmEvent.NoPeerFound(builder.at(), List.of(refusal.get())));
        }
        builder.addEvent(new VmEvent.PairGranted(builder.at(), state.replicaId(), diskLender));
        return builder.addAction(reserveMemoryAction(state.vm(), diskLender))
                .addAction(VmPairing.prepareSecondaryAction((Syncing) builder.state()));
    }

    /** An escape comes before a requested migration to another server. */
    private static Optional<PlacementRefusal> migrationRefusal(
            Vm vm, ReplicaId primary, ReplicaId diskLender, ClusterView view) {
        if (!vm.shouldRun()
                || !ServerEligibility.canContinueWithoutPeer(view, primary)
                || !ServerEligibility.canContinueWithoutPeer(view, diskLender)) {
            return Optional.of(
                    new PlacementRefusal(diskLender.server(), "currently not responding", false));
        }
        return PairEligibility.refusal(
                vm.withoutMigrationTarget(),
                PairPurpose.MIGRATION,
                view,
                view.server(primary.server()).orElseThrow(),
                view.server(diskLender.server()).orElseThrow(),
                List.of());
    }

    static Decision<VmEvent, VmAction> whenSyncing(
            Syncing state, ReplicaId diskLender, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var address)
                    when secondary.equals(diskLender)
                            && address.purpose() == PairPurpose.MIGRATION -> {
                // This report repeats, so only the source knows whether the migration has begun.
                builder.addAction(new VmAction.StartSync(state.primary(), diskLender, address));
                yield context.convertsMirrors() && isUnwanted(state, context.view())
                        ? cancelMigration(builder, state).build()
                        : builder.build();
            }
            case VmInput.SyncAdvanced(var primary, var secondary, var stage, var percent)
                    when primary.equals(state.primary())
                            && secondary.equals(diskLender)
                            && VmPairing.shouldRecordProgress(state, stage, percent) ->
                    builder.addEvent(
                                    new VmEvent.SyncProgressed(
                                            context.at(), diskLender, stage, percent))
                            .build();
            // Ignore the report for now: the lender's server may recover shortly, and the primary
            // will repeat the report.
            case VmInput.GuestMemorySent _
                    when ServerEligibility.isIncarnationLive(context.view(), diskLender)
                            && !ServerEligibility.canContinueWithoutPeer(
                                    context.view(), diskLender) ->
                    VmDecisionBuilder.ignored("the target server is not responding");
            case VmInput.GuestMemorySent(var primary, var target)
                    when primary.equals(state.primary()) && target.equals(diskLender) ->
                    onGuestMemorySent(builder, state, diskLender).build();
            // This report shows that the primary has not yet received the command to borrow the
            // disks, so send the command again.
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.primary()) && secondary.equals(diskLender) ->
                    VmDecisionBuilder.actionOnly(new VmAction.BorrowDisks(primary, diskLender));
            case VmInput.SyncFailed(var primary, var secondary, var reason, var kind)
                    when primary.equals(state.primary()) && secondary.equals(diskLender) ->
                    abortMigration(
                                    builder,
                                    state,
                                    reasonToCancel(state, context.view())
                                            .orElse(new RefusalReason(reason, kind)))
                            .build();
            // A suspect server also refuses to renew a reservation, at any stage of the migration.
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(diskLender.server())
                            && refusal.epoch().equals(diskLender.epoch()) ->
                    refusal.refusalReason().kind() == RefusalReason.Kind.OTHER
                            ? cancelMigration(builder, state).build()
                            : abortMigration(builder, state, refusal.refusalReason()).build();
            case VmInput.Tick _ when isUnwanted(state, context.view()) ->
                    cancelMigration(builder, state).build();
            case VmInput.Tick _, VmInput.BackOffElapsed _ ->
                    VmDecisionBuilder.ignored("migrating to server " + diskLender.server());
            default -> handleAsRunning(state, context, input);
        };
    }

    private static VmDecisionBuilder onGuestMemorySent(
            VmDecisionBuilder builder, Syncing state, ReplicaId diskLender) {
        if (!ServerEligibility.canContinueWithoutPeer(builder.view(), diskLender)) {
            return restartAfterDiskLenderLoss(
                    abortMigration(builder, state, TARGET_NOT_RESPONDING),
                    state.primary(),
                    diskLender,
                    "currently not responding");
        }
        VmRecovery.beginFailover(
                builder, state.primary(), departureReason(builder, state.primary()), false);
        return VmSolo.goSolo(
                builder, diskLender, state.primary(), departureReason(builder, state.primary()));
    }

    private static boolean isUnwanted(Syncing state, ClusterView view) {
        return !state.vm().shouldRun() || view.isInMaintenance(state.secondary().server());
    }

    private static Optional<RefusalReason> reasonToCancel(Syncing state, ClusterView view) {
        var target = state.secondary().server();
        if (view.isInMaintenance(target)) {
            return Optional.of(RefusalReason.maintenance(target));
        }
        if (!ServerEligibility.canContinueWithoutPeer(view, state.secondary())) {
            return Optional.of(TARGET_NOT_RESPONDING);
        }
        return state.vm().shouldRun()
                ? Optional.empty()
                : Optional.of(RefusalReason.other("requested by the user"));
    }

    /**
     * Asks the source to stop migrating. If it has begun, it replies with {@code SyncFailed}, or
     * with {@code GuestMemorySent} if it is too late. An abort that did not wait for the reply
     * could end the only process that can still run the guest (safety rule 24).
     */
    static VmDecisionBuilder cancelMigration(VmDecisionBuilder builder, Syncing state) {
        // Belay 0.4.0 can resume a guest that it has just sent, so the target must not resume it.
        return builder.context().convertsMirrors()
                ? builder.addAction(new VmAction.BorrowDisks(state.primary(), state.secondary()))
                : abortMigration(
                        builder,
                        state,
                        reasonToCancel((Syncing) builder.state(), builder.view())
                                .orElse(TARGET_NOT_RESPONDING));
    }

    /** Aborts the migration. The guest keeps running on the borrowed disks. */
    static VmDecisionBuilder abortMigration(
            VmDecisionBuilder builder, Syncing state, RefusalReason reason) {
        var diskLender = state.secondary();
        return builder.addEvent(
                        new VmEvent.PairAborted(
                                builder.at(), state.primary(), diskLender, reason, true))
                .addAction(new VmAction.BorrowDisks(state.primary(), diskLender))
                .addAction(
                        new VmAction.PrepareSecondary(
                                diskLender,
                                state.primary(),
                                PairPurpose.MIRROR,
                                state.spec().withLevel(ProtectionLevel.RESTART),
                                state.vm().diskHistoryFor(diskLender.server())));
    }

    /**
     * Handles the input as if no migration were in progress, and aborts the migration if the input
     * has an effect.
     */
    private static Decision<VmEvent, VmAction> handleAsRunning(
            Syncing state, VmDecisionContext context, VmInput input) {
        var decision =
                VmRunning.whenRunning(new Running(state.vm(), state.primary()), context, input);
        if (!(decision instanceof Accepted<VmEvent, VmAction> accepted)) {
            return decision;
        }
        var builder =
                abortMigration(
                        new VmDecisionBuilder(context, state),
                        state,
                        RefusalReason.other("interrupted by another operation"));
        builder.addAll(accepted);
        return builder.build();
    }

    static List<VmAction> pendingActions(Vm vm, ReplicaId replicaId) {
        return vm.diskLender()
                .map(diskLender ->
                        vm.pairingAttempts().failures() > 0
                                ? List.of(
                                        new VmAction.BorrowDisks(replicaId, diskLender),
                                        SecondServerSearch.retryAction(vm))
                                : List.<VmAction>of(
                                        new VmAction.BorrowDisks(replicaId, diskLender)))
                .orElse(List.of());
    }
}
