package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;

/**
 * Keeps a guest running after its local disks fail. The guest borrows the disks of its mirror (the
 * lender) over the network, and then migrates to the lender's server.
 *
 * <pre>
 *  Running, mirrored   --DiskFailed-------------> Running, borrowing
 *  Running, borrowing  --lender has capacity----> Syncing
 *  Running, borrowing  --lender or link lost----> Stopping, then restart on the lender's server
 *  Syncing             --SyncFailed-------------> Running, borrowing
 *  Syncing             --GuestSent--------------> GoingSolo on the lender's server
 * </pre>
 *
 * <p>Invariants: a failed write is acknowledged only after the journal has marked the disks that
 * missed it as outdated (safety.md 2), and the lender's copy is never marked outdated. Once a guest
 * has been sent, it never resumes on the source (safety.md 24).
 */
final class BorrowedDisks {
    private BorrowedDisks() {}

    /**
     * Starts a preemptive migration if the VM uses an unhealthy component and the mirror's server
     * is healthier. The local disks still work, so the VM keeps using them until the mirror's
     * server has reserved memory.
     */
    static Optional<Decision<VmEvent, VmAction>> tryLeaveUnhealthyServer(
            VmDecisionBuilder builder, Running state, RunRight mirror, boolean isRetry) {
        var priorRefusals =
                ServerEligibility.reportedRefusals(state.vm().secondarySearch().refusals());
        boolean canLeave =
                PairEligibility.areAllDisksMirrored(state.vm())
                        && isServerUnhealthy(state.vm(), state.runRight(), builder.context())
                        && (isRetry || priorRefusals.isEmpty())
                        && migrationRefusal(state, mirror, builder.context()).isEmpty();
        return canLeave
                ? Optional.of(
                        builder.add(
                                        new VmEvent.PairingTried(
                                                builder.at(),
                                                mirror.server(),
                                                List.of(),
                                                Optional.of(SyncStage.MIGRATION)))
                                .addAction(reserveMemory(state.vm(), mirror))
                                .build())
                : Optional.empty();
    }

    private static boolean isServerUnhealthy(Vm vm, RunRight runRight, VmDecisionContext context) {
        return context.view().worstUnhealthyComponent(runRight.server(), vm.spec()).isPresent();
    }

    private static VmAction reserveMemory(Vm vm, RunRight mirror) {
        return VmActions.reserve(
                mirror, PairEligibility.secondaryMiB(vm.spec(), PairPurpose.MIGRATION));
    }

    static Decision<VmEvent, VmAction> whenPairing(
            Pairing state, RunRight mirror, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (input) {
            case VmInput.Reserved(var server, _, var epoch)
                    when server.equals(mirror.server()) && epoch.equals(mirror.epoch()) ->
                    borrowAndMigrate(builder, state, mirror);
            case VmInput.ReservationRefused(var server, var epoch, var reason)
                    when server.equals(mirror.server()) && epoch.equals(mirror.epoch()) ->
                    cancelPairing(builder, List.of(new PlacementRefusal(server, reason, true)));
            case VmInput.Tick _ ->
                    isServerUnhealthy(state.vm(), state.runRight(), context)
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
        return builder.add(new VmEvent.NoPeerFound(builder.at(), refusals)).build();
    }

    private static Decision<VmEvent, VmAction> borrowAndMigrate(
            VmDecisionBuilder builder, Pairing state, RunRight mirror) {
        var context = builder.context();
        var unhealthyComponent =
                context.view().worstUnhealthyComponent(state.runRight().server(), state.spec());
        if (unhealthyComponent.isEmpty()
                || !ServerEligibility.canGoSolo(context.view(), state.runRight())
                || !ServerEligibility.canGoSolo(context.view(), mirror)) {
            return cancelPairing(builder, List.of());
        }
        builder.add(
                        new VmEvent.LocalDisksOutdated(
                                context.at(),
                                state.runRight(),
                                mirror,
                                ServerExplanation.unhealthyReason(unhealthyComponent.get())))
                .addAction(new VmAction.BorrowDisks(state.runRight(), mirror));
        return migrateToLender(builder, (Running) builder.state(), mirror).build();
    }

    /**
     * Switches the guest to its mirror's disks. Returns empty if that is impossible, in which case
     * the VM must restart.
     */
    static Optional<Decision<VmEvent, VmAction>> tryBorrow(
            VmDecisionBuilder builder, RunRight primary, RunRight mirror, String reason) {
        var context = builder.context();
        if (!ServerEligibility.isIncarnationLive(context.view(), primary)
                || !ServerEligibility.isIncarnationLive(context.view(), mirror)) {
            return Optional.empty();
        }
        // Ignoring the report is safe, because the server repeats it.
        if (!ServerEligibility.canReceiveRunRight(context.view(), primary)
                || !ServerEligibility.canReceiveRunRight(context.view(), mirror)) {
            return Optional.of(VmDecisionBuilder.ignored("one of the two servers may be down"));
        }
        return Optional.of(
                builder.add(new VmEvent.LocalDisksOutdated(context.at(), primary, mirror, reason))
                        .addAction(new VmAction.BorrowDisks(primary, mirror))
                        .build());
    }

    /**
     * Handles an input while the VM borrows disks. Returns empty to fall back to {@link VmRunning}.
     */
    static Optional<Decision<VmEvent, VmAction>> whenRunning(
            Running state, RunRight lender, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.DiskFailed(var runRight, _, _) when runRight.equals(state.runRight()) ->
                    Optional.of(
                            VmDecisionBuilder.ignored("the local disk copy is no longer in use"));
            case VmInput.DiskStalled _ ->
                    Optional.of(
                            VmDecisionBuilder.ignored("the local disk copy is no longer in use"));
            case VmInput.PeerLost(var claimant, var peer, var reason)
                    when claimant.equals(state.runRight()) && peer.equals(lender) ->
                    Optional.of(
                            restartAfterMirrorLoss(
                                            new VmDecisionBuilder(context, state),
                                            state.runRight(),
                                            lender,
                                            reason)
                                    .build());
            // The migration was aborted after the guest was sent, so neither side can resume it.
            case VmInput.GuestSent(var primary, var target)
                    when primary.equals(state.runRight()) && target.equals(lender) ->
                    Optional.of(
                            restartAfterMirrorLoss(
                                            new VmDecisionBuilder(context, state),
                                            primary,
                                            lender,
                                            "the guest had already been migrated")
                                    .build());
            case VmInput.PeerLost _, VmInput.SyncCompleted _ ->
                    Optional.of(VmDecisionBuilder.ignored("running on the disks of " + lender));
            // There is no other copy, so the guest must wait until the lender's disks respond again
            // or are declared lost.
            case VmInput.ReplicaHung(var runRight, _) when runRight.equals(lender) ->
                    Optional.of(VmDecisionBuilder.ignored("there is no other disk copy"));
            case VmInput.Tick _ when state.vm().secondarySearch().failures() == 0 ->
                    Optional.of(
                            migrateToLender(new VmDecisionBuilder(context, state), state, lender)
                                    .build());
            case VmInput.BackOffElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    Optional.of(
                            migrateToLender(new VmDecisionBuilder(context, state), state, lender)
                                    .build());
            case VmInput.Tick _, VmInput.BackOffElapsed _, VmInput.Stabilized _ ->
                    Optional.of(VmDecisionBuilder.ignored("running on the disks of " + lender));
            default ->
                    VmSolo.failureReason(input, lender)
                            .map(reason ->
                                    restartAfterMirrorLoss(
                                                    new VmDecisionBuilder(context, state),
                                                    state.runRight(),
                                                    lender,
                                                    reason)
                                            .build());
        };
    }

    private static VmDecisionBuilder restartAfterMirrorLoss(
            VmDecisionBuilder builder, RunRight runRight, RunRight lender, String reason) {
        return VmRecovery.killForRestart(
                builder,
                runRight,
                "%s, and the mirror on server %s was lost: %s"
                        .formatted(departureReason(builder, runRight), lender.server(), reason),
                true);
    }

    /**
     * Describes why the VM is leaving its server. The cause need not be a disk, because a failed
     * uplink also leads to borrowing.
     */
    private static String departureReason(VmDecisionBuilder builder, RunRight runRight) {
        return builder.view()
                        .worstUnhealthyComponent(runRight.server(), builder.vm().spec())
                        .isPresent()
                ? EvacuationPolicy.departureReason(builder.vm(), runRight, builder.view())
                : "the VM stopped using its disk copy on server %s".formatted(runRight.server());
    }

    // --- Migration to the lender's server ---

    private static VmDecisionBuilder migrateToLender(
            VmDecisionBuilder builder, Running state, RunRight lender) {
        var refusal = migrationRefusal(state, lender, builder.context());
        if (refusal.isPresent()) {
            var isAlreadyRecorded =
                    state.vm().secondarySearch().refusals().equals(List.of(refusal.get()));
            return isAlreadyRecorded
                    ? builder
                    : builder.add(new VmEvent.NoPeerFound(builder.at(), List.of(refusal.get())));
        }
        builder.add(new VmEvent.PairGranted(builder.at(), state.runRight(), lender));
        return builder.addAction(reserveMemory(state.vm(), lender))
                .addAction(VmPairing.prepareSecondary((Syncing) builder.state()));
    }

    private static Optional<PlacementRefusal> migrationRefusal(
            Running state, RunRight lender, VmDecisionContext context) {
        if (!state.vm().shouldRun()
                || !ServerEligibility.canGoSolo(context.view(), state.runRight())
                || !ServerEligibility.canGoSolo(context.view(), lender)) {
            return Optional.of(
                    new PlacementRefusal(lender.server(), "currently not responding", false));
        }
        var view = context.view();
        return PairEligibility.refusal(
                state.vm(),
                PairPurpose.MIGRATION,
                view,
                view.server(state.runRight().server()).orElseThrow(),
                view.server(lender.server()).orElseThrow(),
                List.of());
    }

    static Decision<VmEvent, VmAction> whenSyncing(
            Syncing state, RunRight lender, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        return switch (input) {
            case VmInput.SecondaryReady(var secondary, var address)
                    when secondary.equals(lender) && address.purpose() == PairPurpose.MIGRATION ->
                    VmDecisionBuilder.actionOnly(
                            new VmAction.StartSync(state.primary(), lender, address));
            case VmInput.SyncAdvanced(var primary, var secondary, var stage, var percent)
                    when primary.equals(state.primary())
                            && secondary.equals(lender)
                            && VmPairing.shouldRecordProgress(state, stage, percent) ->
                    builder.add(new VmEvent.SyncProgressed(context.at(), lender, stage, percent))
                            .build();
            // The lender's server may recover shortly, and the primary repeats this report.
            case VmInput.GuestSent _
                    when ServerEligibility.isIncarnationLive(context.view(), lender)
                            && !ServerEligibility.canGoSolo(context.view(), lender) ->
                    VmDecisionBuilder.ignored("the target server is not responding");
            case VmInput.GuestSent(var primary, var target)
                    when primary.equals(state.primary()) && target.equals(lender) ->
                    onGuestSent(builder, state, lender).build();
            // The primary has not yet received the command to borrow the disks.
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.primary()) && secondary.equals(lender) ->
                    VmDecisionBuilder.actionOnly(new VmAction.BorrowDisks(primary, lender));
            case VmInput.SyncFailed(var primary, var secondary, var reason)
                    when primary.equals(state.primary()) && secondary.equals(lender) ->
                    abortMigration(builder, state, reason).build();
            case VmInput.ReservationRefused(var server, var epoch, var reason)
                    when server.equals(lender.server()) && epoch.equals(lender.epoch()) ->
                    abortMigration(builder, state, reason).build();
            case VmInput.Tick _ when context.view().isInMaintenance(lender.server()) ->
                    abortMigration(builder, state, EvacuationPolicy.departureReason(lender))
                            .build();
            case VmInput.Tick _, VmInput.BackOffElapsed _ ->
                    VmDecisionBuilder.ignored("migrating to server " + lender.server());
            default -> handleAsRunning(state, context, input);
        };
    }

    private static VmDecisionBuilder onGuestSent(
            VmDecisionBuilder builder, Syncing state, RunRight lender) {
        if (!ServerEligibility.canGoSolo(builder.view(), lender)) {
            return restartAfterMirrorLoss(
                    abortMigration(builder, state, "the target server is not responding"),
                    state.primary(),
                    lender,
                    "currently not responding");
        }
        VmRecovery.beginFailover(
                builder, state.primary(), departureReason(builder, state.primary()), false);
        return VmSolo.goSolo(
                builder, lender, state.primary(), departureReason(builder, state.primary()));
    }

    /** Aborts the migration. The guest keeps running on the borrowed disks. */
    static VmDecisionBuilder abortMigration(
            VmDecisionBuilder builder, Syncing state, String reason) {
        var lender = state.secondary();
        return builder.add(
                        new VmEvent.PairAborted(
                                builder.at(), state.primary(), lender, reason, true))
                .addAction(new VmAction.BorrowDisks(state.primary(), lender))
                .addAction(
                        new VmAction.PrepareSecondary(
                                lender,
                                state.primary(),
                                PairPurpose.MIRROR,
                                state.spec().atLevel(ProtectionLevel.RESTART),
                                state.vm().diskHistory()));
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
                        "interrupted by another operation");
        builder.addAll(accepted);
        return builder.build();
    }

    static List<VmAction> pendingActions(Vm vm, RunRight runRight) {
        return vm.diskLender()
                .map(lender ->
                        vm.secondarySearch().failures() > 0
                                ? List.of(
                                        new VmAction.BorrowDisks(runRight, lender),
                                        SecondServerSearch.scheduleRetry(vm))
                                : List.<VmAction>of(new VmAction.BorrowDisks(runRight, lender)))
                .orElse(List.of());
    }
}
