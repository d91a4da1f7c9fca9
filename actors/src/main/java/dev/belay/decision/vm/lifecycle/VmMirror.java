package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Handles a VM that runs on one server while a mirror on another server keeps a synchronous copy of
 * its disks. {@link VmPairing} sets up the mirror. If the local disks fail, the VM runs on the
 * disks of the mirror, which becomes its disk lender (see {@link BorrowedDisks}). Going solo means
 * continuing without the mirror. Mirroring ends in one of these ways:
 *
 * <pre>
 *  Cause                                 Event               Up-to-date copy  Next state
 *  mirror misses a write or is unwanted  SoloGranted         local            GoingSolo, then Running
 *  local disks miss a write              LocalDisksOutdated  mirror           Running on the mirror's disks
 *  VM terminates                         MirrorEnded         both             as without a mirror
 *  VM's server is lost                   MirrorEnded         both             FailingOver
 * </pre>
 *
 * <p>In the last case, the event is stored once the mirror has terminated or the lost server is
 * confirmed to be fenced.
 *
 * <p>Invariant: if a copy misses a write, the journal marks that copy as outdated before the write
 * is acknowledged (safety rule 2). Only the server that runs the guest is trusted to report a
 * missed write (safety rule 7).
 */
final class VmMirror {
    private VmMirror() {}

    static VmDecisionBuilder onMirrorSynced(
            VmDecisionBuilder builder, ReplicaId primary, ReplicaId mirror) {
        return builder.addEvent(new VmEvent.MirrorReached(builder.at(), primary, mirror))
                .addAction(scheduleFailureCountReset(mirror));
    }

    private static VmAction scheduleFailureCountReset(ReplicaId mirror) {
        return new VmAction.ScheduleFailureCountReset(VmRecovery.STABLE_RUN_TIME, mirror.epoch());
    }

    /**
     * Handles an input that concerns the mirror. Returns empty for other inputs, or if the VM has
     * no mirror.
     */
    static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running state, VmDecisionContext context, VmInput input) {
        return state.vm().diskLender().isPresent()
                ? BorrowedDisks.whenRunning(state, state.vm().diskLender().get(), context, input)
                : state.vm()
                        .mirror()
                        .flatMap(mirror -> whenMirrored(state, mirror, context, input));
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running state, ReplicaId mirror, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        var preemptiveMigration =
                input instanceof VmInput.Tick || input instanceof VmInput.BackOffElapsed
                        ? BorrowedDisks.tryLeaveUnhealthyServer(
                                builder, state, mirror, input instanceof VmInput.BackOffElapsed)
                        : Optional.<Decision<VmEvent, VmAction>>empty();
        return preemptiveMigration.isPresent()
                ? preemptiveMigration
                : whenMirrored(builder, state, mirror, input);
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            VmDecisionBuilder builder, Running state, ReplicaId mirror, VmInput input) {
        var context = builder.context();
        return switch (input) {
            case VmInput.PeerLost(var reporter, var peer, var reason)
                    when reporter.equals(state.replicaId()) && peer.equals(mirror) ->
                    // Ignore the report if the primary's own server is lost. The journal would
                    // reject a SoloGranted event for that server, and a separate ServerLost input
                    // triggers the failover.
                    Optional.of(
                            ServerEligibility.isEligibleToRun(context.view(), reporter)
                                    ? LostMirrors.keepIfLastCopy(
                                                    builder,
                                                    input,
                                                    reason,
                                                    UnaryOperator.identity())
                                            .orElseGet(() ->
                                                    dropMirror(builder, state.replicaId(), reason))
                                            .build()
                                    : VmDecisionBuilder.ignored("its server is down or suspect"));
            case VmInput.PeerLost(var reporter, _, _) when reporter.equals(mirror) ->
                    Optional.of(
                            VmDecisionBuilder.ignored(
                                    "a mirror cannot take over; only the primary may report a lost partner"));
            case VmInput.DiskFailed(var replicaId, var disk, var reason)
                    when replicaId.equals(state.replicaId())
                            && PairEligibility.areAllDisksMirrored(state.vm()) ->
                    BorrowedDisks.tryBorrowDisks(
                            builder,
                            state.replicaId(),
                            mirror,
                            "disk %s failed: %s".formatted(disk, reason));
            // A disk stall never causes a restart, because the guest can continue when its disk
            // responds again.
            case VmInput.DiskStalled(var replicaId, var reason)
                    when replicaId.equals(state.replicaId()) ->
                    Optional.of(
                            Optional.of(state.vm())
                                    .filter(PairEligibility::areAllDisksMirrored)
                                    .filter(_ ->
                                            EvacuationPolicy.unhealthyDisk(
                                                            mirror.server(), context.view())
                                                    .isEmpty())
                                    .flatMap(_ ->
                                            BorrowedDisks.tryBorrowDisks(
                                                    builder, replicaId, mirror, reason))
                                    .orElseGet(
                                            () -> VmDecisionBuilder.ignored("no usable mirror")));
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.replicaId()) && secondary.equals(mirror) ->
                    Optional.of(VmDecisionBuilder.ignored("mirror already recorded"));
            case VmInput.Stabilized(var epoch)
                    when epoch.equals(mirror.epoch())
                            && state.vm().pairingAttempts().failures() > 0 ->
                    // The count of failed pairings includes failed migrations, so do not reset it
                    // while the VM still has to leave its server.
                    Optional.of(
                            EvacuationPolicy.shouldLeaveServer(
                                                    state.vm(),
                                                    state.replicaId().server(),
                                                    context.view())
                                            || ConversionPlanner.isDelayed(context, state.vm())
                                    ? VmDecisionBuilder.actionOnly(
                                            scheduleFailureCountReset(mirror))
                                    : builder.addEvent(
                                                    new VmEvent.VmStabilized(context.at(), epoch))
                                            .build());
            case VmInput.Tick _ when DiskJobs.mustDeferPlannedChanges(builder) -> Optional.empty();
            case VmInput.Tick _ when state.vm().isChangingHardware() ->
                    Optional.of(
                            dropMirrorIfSafe(builder, state, "a disk is being resized").build());
            case VmInput.Tick _
                    when context.view().isInMaintenance(mirror.server())
                            && !PairDisks.mustKeepPeer(state, context.view()) ->
                    Optional.of(
                            dropMirrorIfSafe(
                                            builder,
                                            state,
                                            EvacuationPolicy.maintenanceReason(mirror))
                                    .build());
            case VmInput.Tick _
                    when EvacuationPolicy.isReadyToMigrate(
                            state.vm(), state.replicaId(), context.view()) ->
                    Optional.of(beginMigration(builder, state).build());
            case VmInput.Tick _ when state.vm().needsLockstep() ->
                    Optional.of(beginLockstep(builder, state).build());
            case VmInput.BackOffElapsed(var epoch)
                    when epoch.equals(state.vm().epoch()) && context.convertsMirrors() ->
                    Optional.of(ConversionPlanner.retry(builder, state).build());
            default ->
                    VmSolo.failureReason(input, mirror)
                            .map(reason ->
                                    LostMirrors.keepIfLastCopy(
                                                    builder,
                                                    input,
                                                    reason,
                                                    UnaryOperator.identity())
                                            .orElseGet(
                                                    () -> dropFailedMirror(builder, state, reason))
                                            .build());
        };
    }

    /** Drops a working mirror, unless the VM's own disk could not replace it. */
    static VmDecisionBuilder dropMirrorIfSafe(
            VmDecisionBuilder builder, Running state, String reason) {
        return PairDisks.isUnreadable(state.vm(), state.replicaId(), builder.view())
                ? builder
                : dropFailedMirror(builder, state, reason);
    }

    /**
     * Drops the mirror, unless the primary's server is unreachable. If that server has failed, the
     * VM needs the mirror, which has every acknowledged write.
     *
     * <p>Keeping the mirror is safe, because the reason for dropping it will be reported or
     * detected again.
     */
    static VmDecisionBuilder dropFailedMirror(
            VmDecisionBuilder builder, Running state, String reason) {
        // A VM that has borrowed the mirror's disks must keep the mirror, because it is the only
        // up-to-date copy.
        return ServerEligibility.canContinueWithoutPeer(builder.view(), state.replicaId())
                        && state.vm().diskLender().isEmpty()
                ? dropMirror(builder, state.replicaId(), reason)
                : builder;
    }

    private static VmDecisionBuilder beginMigration(VmDecisionBuilder builder, Running state) {
        return builder.context().convertsMirrors()
                ? ConversionPlanner.beginUnlessDelayed(builder, state, PairPurpose.MIGRATION)
                : dropMirrorIfSafe(
                        builder,
                        state,
                        EvacuationPolicy.departureReason(
                                state.vm(), state.replicaId(), builder.view()));
    }

    /**
     * Lets the VM enter lockstep once a server is eligible to run its secondary. While a node
     * cannot convert mirrors, the mirror is dropped for that.
     */
    static VmDecisionBuilder beginLockstep(VmDecisionBuilder builder, Running state) {
        if (builder.context().convertsMirrors()) {
            return ConversionPlanner.beginUnlessDelayed(builder, state, PairPurpose.LOCKSTEP);
        }
        if (PairEligibility.hasCandidate(
                builder.vm(), PairPurpose.LOCKSTEP, state.replicaId(), builder.view())) {
            return PairDisks.mustKeepPeer(state, builder.view())
                    ? builder
                    : dropMirrorIfSafe(
                            builder, state, "replacing the mirror with a lockstep secondary");
        }
        var priorRefusals =
                ServerEligibility.refusalsReportedByServers(
                        builder.vm().pairingAttempts().refusals());
        SecondServerSearch.recordRefusals(
                builder, PairPurpose.LOCKSTEP, state.replicaId(), priorRefusals);
        return builder;
    }

    /** Marks the mirror as outdated and lets the guest continue without it. */
    static VmDecisionBuilder dropMirror(
            VmDecisionBuilder builder, ReplicaId primary, String reason) {
        return builder.vm()
                .mirror()
                .map(mirror ->
                        builder.addEvent(
                                        new VmEvent.SoloGranted(
                                                builder.at(), primary, mirror, reason))
                                .addAction(new VmAction.GoSolo(primary, mirror))
                                .addAction(new VmAction.StopReplica(mirror, true)))
                .orElse(builder);
    }

    /** Records the mirror's termination while the VM's lost server is still being fenced. */
    static Optional<Decision<VmEvent, VmAction>> whenFailingOver(
            VmState.FailingOver state, VmDecisionContext context, VmInput input) {
        return state.vm()
                .mirror()
                .filter(mirror -> ReplicaIds.isTerminatedOrLost(input, mirror))
                .map(mirror ->
                        new VmDecisionBuilder(context, state)
                                .addEvent(
                                        new VmEvent.MirrorEnded(
                                                context.at(),
                                                state.lostReplica(),
                                                mirror,
                                                "the mirror has stopped"))
                                .addAction(new VmAction.Release(mirror.server(), mirror.epoch()))
                                .build());
    }

    /**
     * Repeats the stop command until the mirror has terminated. Otherwise the mirror would be left
     * running if the VM starts elsewhere or stays stopped.
     */
    static List<VmAction> pendingStopActions(Vm vm) {
        return vm.mirror()
                .map(mirror ->
                        List.of(
                                new VmAction.StopReplica(mirror, true),
                                VmActions.checkIncarnation(mirror)))
                .orElse(List.of());
    }

    static List<VmAction> pendingActions(Vm vm) {
        var actions = new ArrayList<VmAction>();
        vm.mirror()
                .ifPresent(mirror -> {
                    actions.add(VmActions.checkRunning(vm, mirror));
                    actions.add(VmActions.checkIncarnation(mirror));
                    actions.add(VmActions.reserve(mirror, 0));
                    if (vm.pairingAttempts().failures() > 0) {
                        actions.add(scheduleFailureCountReset(mirror));
                    }
                    if (!ServerEligibility.refusalsReportedByServers(
                                    vm.pairingAttempts().refusals())
                            .isEmpty()) {
                        actions.add(SecondServerSearch.retryAction(vm));
                    }
                });
        return actions;
    }
}
