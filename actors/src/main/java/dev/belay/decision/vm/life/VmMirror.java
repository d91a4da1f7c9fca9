package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.ServerEligibility;
import dev.belay.decision.vm.fit.EvacuationPolicy;
import dev.belay.decision.vm.fit.PairEligibility;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A VM on one server of whose mirrored disks another one keeps a copy. {@link VmPairing} tells how it
 * comes to that, {@link BorrowedDisks} what becomes of it when its own disks fail.
 *
 * <pre>
 *  Running, mirrored --the copy misses a write, or is not wanted--> GoingSolo --SoloDone--> Running
 *      |                   (SoloGranted: it is outdated from here on)
 *      +--its own disks miss one (OwnDiskLeft: these are outdated)--> Running over the copy
 *      +--the VM ends (MirrorEnded: both copies are the newest)--> as ever
 *      +--its server is lost--> FailingOver, mirrored --the copy ended, or the proof came (MirrorEnded)--> as ever
 * </pre>
 *
 * <p>Invariant: a write that a copy misses is acknowledged only after the journal has outdated that
 * copy (safety.md 2). Only the one that runs the guest is believed about that (7).
 */
final class VmMirror {
    private VmMirror() {}

    static VmDecisionBuilder onMirrorSynced(VmDecisionBuilder builder, RunRight primary, RunRight mirror) {
        return builder.add(new VmEvent.MirrorReached(builder.context().at(), primary, mirror))
                .addAction(scheduleStabilized(mirror));
    }

    private static VmAction scheduleStabilized(RunRight mirror) {
        return new VmAction.ScheduleStabilized(VmRecovery.STABLE_RUN_TIME, mirror.epoch());
    }

    /** What an input means for the mirror; empty if it means nothing for it, or there is none. */
    static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running state, VmDecisionContext context, VmInput input) {
        return state.vm().diskLender().isPresent()
                ? BorrowedDisks.whenRunning(state, state.vm().diskLender().get(), context, input)
                : state.vm().mirror().flatMap(mirror -> whenMirrored(state, mirror, context, input));
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            Running state, RunRight mirror, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        var preemptiveMigration =
                input instanceof VmInput.Tick || input instanceof VmInput.BackOffElapsed
                        ? BorrowedDisks.tryLeaveUnhealthyServer(
                                builder, state, mirror, input instanceof VmInput.BackOffElapsed)
                        : Optional.<Decision<VmEvent, VmAction>>empty();
        return preemptiveMigration.isPresent() ? preemptiveMigration : whenMirrored(builder, state, mirror, input);
    }

    private static Optional<Decision<VmEvent, VmAction>> whenMirrored(
            VmDecisionBuilder builder, Running state, RunRight mirror, VmInput input) {
        var context = builder.context();
        return switch (input) {
            case VmInput.PeerLost(var claimant, var peer, var reason)
                    when claimant.equals(state.runRight()) && peer.equals(mirror) ->
                    // The journal would refuse it for a lost server, whose entity tells the loss.
                    Optional.of(
                            ServerEligibility.canReceiveRunRight(context.view(), claimant)
                                    ? dropMirror(builder, state.runRight(), reason).build()
                                    : VmDecisionBuilder.ignored("its server is down or suspect"));
            case VmInput.PeerLost(var claimant, _, _) when claimant.equals(mirror) ->
                    Optional.of(
                            VmDecisionBuilder.ignored(
                                    "a mirror cannot take over; only the primary may report a lost partner"));
            case VmInput.DiskFailed(var runRight, var disk, var reason)
                    when runRight.equals(state.runRight()) && PairEligibility.areAllDisksMirrored(state.vm()) ->
                    BorrowedDisks.tryBorrow(
                            builder, state.runRight(), mirror, "disk %s failed: %s".formatted(disk, reason));
            // The guest waits, and may go on when its disk answers again: no reason to reboot.
            case VmInput.DiskStalled(var runRight, var reason) when runRight.equals(state.runRight()) ->
                    Optional.of(
                            Optional.of(state.vm())
                                    .filter(PairEligibility::areAllDisksMirrored)
                                    .filter(_ ->
                                            EvacuationPolicy.unhealthyDisk(mirror.server(), context.view())
                                                    .isEmpty())
                                    .flatMap(_ -> BorrowedDisks.tryBorrow(builder, runRight, mirror, reason))
                                    .orElseGet(() -> VmDecisionBuilder.ignored("no usable mirror")));
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.runRight()) && secondary.equals(mirror) ->
                    Optional.of(VmDecisionBuilder.ignored("mirror already recorded"));
            case VmInput.Stabilized(var epoch)
                    when epoch.equals(mirror.epoch()) && state.vm().secondarySearch().failures() > 0 ->
                    // A mirror does not mend what kept the VM from leaving this server.
                    Optional.of(
                            EvacuationPolicy.shouldLeave(state.vm(), state.runRight().server(), context.view())
                                    ? VmDecisionBuilder.actionOnly(scheduleStabilized(mirror))
                                    : builder.add(new VmEvent.VmStabilized(context.at(), epoch)).build());
            case VmInput.Tick _ when DiskJobs.mustDeferChanges(builder) -> Optional.empty();
            case VmInput.Tick _ when state.vm().isGrowing() ->
                    Optional.of(dropMirrorIfSafe(builder, state, "a disk is being resized").build());
            case VmInput.Tick _ when context.view().isInMaintenance(mirror.server()) ->
                    Optional.of(dropMirrorIfSafe(builder, state, EvacuationPolicy.departureReason(mirror)).build());
            case VmInput.Tick _ when EvacuationPolicy.isReadyToMigrate(state.vm(), state.runRight(), context.view()) ->
                    Optional.of(
                            dropMirrorIfSafe(builder, state, EvacuationPolicy.departureReason(state.vm(), state.runRight(), context.view()))
                                    .build());
            case VmInput.Tick _ when state.vm().needsLockstep() ->
                    Optional.of(replaceWithLockstep(builder, state).build());
            default -> VmSolo.failureReason(input, mirror).map(reason -> dropMirrorIfSafe(builder, state, reason).build());
        };
    }

    /**
     * Gives the mirror up, unless the server that runs the guest cannot be told. That one may be
     * lost in a moment, and the copy, which has all that was acknowledged, would be outdated for
     * nothing. Whatever speaks against the mirror is heard or seen again.
     */
    static VmDecisionBuilder dropMirrorIfSafe(VmDecisionBuilder builder, Running state, String reason) {
        // The last copy is never outdated.
        return ServerEligibility.canGoSolo(builder.context().view(), state.runRight()) && state.vm().diskLender().isEmpty()
                ? dropMirror(builder, state.runRight(), reason)
                : builder;
    }

    /**
     * A VM that is to run on two servers keeps its mirror until a server can take a second copy of
     * it, as that is better than nothing.
     */
    static VmDecisionBuilder replaceWithLockstep(VmDecisionBuilder builder, Running state) {
        if (PairEligibility.hasCandidate(builder.vm(), PairPurpose.LOCKSTEP, state.runRight(), builder.context().view())) {
            return dropMirrorIfSafe(builder, state, "replacing the mirror with a lockstep secondary");
        }
        var priorRefusals = ServerEligibility.reportedRefusals(builder.vm().secondarySearch().refusals());
        SecondServerSearch.recordRefusals(builder, PairPurpose.LOCKSTEP, state.runRight(), priorRefusals);
        return builder;
    }

    /** The guest goes on without the mirror, which is outdated from here on. */
    private static VmDecisionBuilder dropMirror(VmDecisionBuilder builder, RunRight primary, String reason) {
        return builder.vm()
                .mirror()
                .map(mirror ->
                        builder.add(new VmEvent.SoloGranted(builder.context().at(), primary, mirror, reason))
                                .addAction(new VmAction.GoSolo(primary, mirror))
                                .addAction(new VmAction.StopReplica(mirror, true)))
                .orElse(builder);
    }

    /** What keeps the copy may end while the VM still waits for the proof about its own server. */
    static Optional<Decision<VmEvent, VmAction>> whenFailingOver(
            VmState.FailingOver state, VmDecisionContext context, VmInput input) {
        return state.vm().mirror()
                .filter(mirror -> RunRights.isTerminatedOrLost(input, mirror))
                .map(mirror ->
                        new VmDecisionBuilder(context, state)
                                .add(
                                        new VmEvent.MirrorEnded(
                                                context.at(),
                                                state.lostReplica(),
                                                mirror,
                                                "the mirror has stopped"))
                                .addAction(new VmAction.Release(mirror.server(), mirror.epoch()))
                                .build());
    }

    /**
     * What keeps the copy is told to end until it has. Otherwise it would be left behind when the
     * VM starts elsewhere, or not again.
     */
    static List<VmAction> pendingStopActions(Vm vm) {
        return vm.mirror()
                .map(mirror ->
                        List.of(new VmAction.StopReplica(mirror, true), VmActions.checkIncarnation(mirror)))
                .orElse(List.of());
    }

    static List<VmAction> pendingActions(Vm vm) {
        var actions = new ArrayList<VmAction>();
        vm.mirror()
                .ifPresent(mirror -> {
                    actions.add(VmActions.checkRunning(vm, mirror));
                    actions.add(VmActions.checkIncarnation(mirror));
                    actions.add(VmActions.reserve(mirror, 0));
                    if (vm.secondarySearch().failures() > 0) {
                        actions.add(scheduleStabilized(mirror));
                    }
                    if (!ServerEligibility.reportedRefusals(vm.secondarySearch().refusals()).isEmpty()) {
                        actions.add(SecondServerSearch.scheduleRetry(vm));
                    }
                });
        return actions;
    }
}
