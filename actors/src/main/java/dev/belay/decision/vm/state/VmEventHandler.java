package dev.belay.decision.vm.state;

import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.MirrorStep;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.vm.state.Vm.Problem;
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
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DeviceCounts;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Applies events to a VM's state. Replaying an event must give the same result as applying it live,
 * even if the business rules have changed since. This class therefore checks no business rules.
 *
 * <p>Pairing gives the VM a replica on a second server, for mirroring, lockstep or migration. When
 * a pair splits, the winner continues alone ("goes solo") and the loser is terminated. If a VM's
 * local disks fail, the VM runs on its mirror's disks. The mirror is then called the disk lender.
 */
public final class VmEventHandler {
    public static final VmState INITIAL_STATE = new Absent(Epoch.NONE);

    /**
     * The maximum number of failed pairings that are remembered after a VM restarts or reaches
     * lockstep.
     */
    private static final int MAX_CARRIED_OVER_FAILURES = 4;

    public static final String POWERED_OFF_REASON = "the guest powered off";

    private VmEventHandler() {}

    /**
     * Returns the state after the event.
     *
     * @throws IllegalStateException if the event is not valid in this state, which means that the
     *     stored history is corrupt
     */
    public static VmState apply(VmState state, VmEvent event) {
        if (event instanceof VmEvent.VmCreated(_, var spec, var desired)) {
            if (!(state instanceof Absent(var lastEpoch, var orphanedDisks))) {
                throw corruptHistory(state, event);
            }
            var vm = Vm.create(spec, desired, lastEpoch, orphanedDisks);
            return desired == DesiredState.RUNNING ? new Waiting(vm, List.of()) : new Stopped(vm);
        }
        if (event instanceof VmEvent.VmRenamed(_, _, var disks, var handover)
                && handover.isPresent()) {
            return Handovers.giveUp(handover.get(), state, disks);
        }
        if (!(state instanceof Present present)) {
            throw corruptHistory(state, event);
        }
        var next = withoutStaleDiskJobs(clearFinishedMigration(applyToExistingVm(present, event)));
        return next instanceof Present updated
                ? withVm(
                        updated,
                        updated.vm().withCopyHealth(CopyHealthEvents.apply(present, event)))
                : next;
    }

    private static VmState withoutStaleDiskJobs(VmState state) {
        return state instanceof Present present && !present.vm().jobs().isEmpty()
                ? retainDiskJobs(present, job -> ReplicaIds.isInService(present, job.replica()))
                : state;
    }

    private static VmState retainDiskJobs(Present state, Predicate<DiskJob> filter) {
        return withVm(
                state, state.vm().withJobs(state.vm().jobs().stream().filter(filter).toList()));
    }

    /** Clears the migration target once the VM has arrived there or is no longer running. */
    private static VmState clearFinishedMigration(VmState state) {
        if (!(state instanceof Present present) || present.vm().migrationTarget().isEmpty()) {
            return state;
        }
        boolean isMigrationPending =
                switch (present) {
                    case Running _, Pairing _, Syncing _, Lockstep _, GoingSolo _ ->
                            ReplicaIds.current(present)
                                    .filter(replicaId ->
                                            present.vm().shouldMigrateFrom(replicaId.server()))
                                    .isPresent();
                    case Stopped _,
                            Waiting _,
                            Placing _,
                            Starting _,
                            Stopping _,
                            FailingOver _,
                            BackingOff _ ->
                            false;
                };
        return isMigrationPending
                ? present
                : withVm(present, present.vm().withMigrationTarget(Optional.empty()));
    }

    private static VmState applyToExistingVm(Present state, VmEvent event) {
        var vm = state.vm();
        return switch (event) {
            case VmEvent.VmCreated _ -> throw corruptHistory(state, event);
            case VmEvent.DisksInherited(_, var orphanedDisks, var renamedFrom) ->
                    withVm(
                            state,
                            DiskChange.apply(
                                    DiskChange.withInheritedDisks(vm, orphanedDisks, renamedFrom),
                                    vm.spec()));
            case VmEvent.SpecChanged(_, var spec) -> withVm(state, DiskChange.apply(vm, spec));
            case VmEvent.ChangeDeferred(_, var spec) -> withVm(state, vm.withPendingSpec(spec));
            case VmEvent.NicsReconnected(_, var nics) ->
                    withVm(state, vm.withReconnectedNics(nics));
            case VmEvent.PendingChangeHeld _ -> withVm(state, vm.withPendingChangeHeld());
            case VmEvent.VmRenamed _ -> state;
            case VmEvent.ReplicationChanged(_, var replication) ->
                    withVm(state, vm.withReplication(Optional.of(replication)));
            case VmEvent.RenameCompleted(_, var from, var disks, var handover) ->
                    withVm(
                            state,
                            DiskChange.apply(
                                    Handovers.takeOver(handover, vm, from, disks), vm.spec()));
            case VmEvent.DesiredStateChanged(_, var desired, var deleting) -> {
                // A start that only cancels a postponed stop leaves the guest running.
                boolean isRestart =
                        desired == DesiredState.RUNNING && state.isGuestStoppingOrDown();
                var updatedVm =
                        (isRestart ? vm.withPairingAttempts(0, List.of()) : vm)
                                .withDesiredState(desired, deleting)
                                .withProblem(Optional.empty())
                                .withPendingChangeDue(isRestart);
                yield state instanceof Stopped && desired == DesiredState.RUNNING
                        ? new Waiting(updatedVm, List.of())
                        : withVm(state, updatedVm);
            }
            // A new request resets the search for a second server, so that earlier refusals are
            // forgotten.
            case VmEvent.MigrationRequested(_, var to) ->
                    withVm(
                            state,
                            to.isPresent()
                                    ? vm.withMigrationTarget(to).withPairingAttempts(0, List.of())
                                    : withoutDelayAfterDecline(vm.withMigrationTarget(to)));
            case VmEvent.LevelChanged(_, var level)
                    when state instanceof Running
                            && vm.pairingAttempts().declinedCopy().isPresent() ->
                    withVm(state, withoutDeclinedCopy(vm.withLevel(level)));
            // Abandon any pending pairing, because it was requested for the old protection level.
            case VmEvent.LevelChanged(_, var level) ->
                    state instanceof Pairing pairing
                            ? new Running(vm.withLevel(level), pairing.replicaId())
                            : withVm(state, vm.withLevel(level));
            case VmEvent.RebootRequested _ ->
                    withVm(state, vm.withIntent(vm.intent().withRebooting(true)));
            case VmEvent.RevertRequested(_, var spec, var startAfterRevert) ->
                    withVm(
                            state,
                            vm.withIntent(
                                    vm.intent()
                                            .withRevert(
                                                    Optional.of(
                                                            new Vm.Revert(
                                                                    spec, startAfterRevert)))));
            case VmEvent.VmReverted _ -> withVm(state, DiskChange.revert(vm));
            case VmEvent.OutdatedCopyChosen chosen ->
                    new Waiting(OutdatedCopyChoice.apply(vm, chosen), List.of());
            case VmEvent.CopyChecked _,
                    VmEvent.CopyKept _,
                    VmEvent.CopiesClosed _,
                    VmEvent.ComparisonCanceled _,
                    VmEvent.DataConfirmed _,
                    VmEvent.CopiesCompared _,
                    VmEvent.CopyIncidentRecorded _ ->
                    state;
            case VmEvent.DiskJobBegan(_, var job) ->
                    withVm(
                            state,
                            vm.withJobs(
                                    Stream.concat(vm.jobs().stream(), Stream.of(job)).toList()));
            case VmEvent.DiskJobEnded(_, var job) ->
                    retainDiskJobs(state, other -> !other.equals(job));
            case VmEvent.SharedDisksChecked(_, var status) ->
                    withVm(state, vm.withSharedDisks(status));
            case VmEvent.DiskGrowthBegan _ -> withVm(state, vm.withResizingDisks(true));
            case VmEvent.DiskGrowthEnded _ -> withVm(state, vm.withResizingDisks(false));
            case VmEvent.HotplugRequested _ ->
                    withVm(state, vm.withHotplug(vm.hotplug().requested()));
            case VmEvent.HotplugBegan _ ->
                    withVm(state, vm.withHotplug(vm.hotplug().begun(DeviceCounts.of(vm.spec()))));
            case VmEvent.HotplugEnded(_, var failure) ->
                    withVm(
                            state,
                            withoutDelayAfterPlannedSplit(vm)
                                    .withGuestRunRecorded()
                                    .withHotplug(vm.hotplug().ended(failure)));
            case VmEvent.PlacementTried(_, var candidate, var refusals) ->
                    new Placing(vm, candidate, refusals);
            case VmEvent.NoServerFound(_, var refusals) -> new Waiting(vm, refusals);
            // Do not mark any disk copy as outdated yet, because the guest may never start
            // (safety rule 20).
            case VmEvent.StartGranted(_, var replicaId) ->
                    new Starting(
                            vm.withGrantedEpoch(replicaId.epoch())
                                    .withProblem(Optional.empty())
                                    .withPendingChangeDue(false),
                            replicaId);
            case VmEvent.VmStarted(_, var replicaId, _) ->
                    new Running(
                            capPairingFailures(
                                    GuestChecks.forget(withoutDeclinedCopy(vm))
                                            .withGuestRunRecorded()
                                            .withoutBootOnce()
                                            .withHardwareAsSpecified()
                                            .withUpToDateDisksOn(replicaId.server())),
                            replicaId);
            case VmEvent.StopBegan(_, var replicaId, var kill, var restartElsewhere, _) ->
                    new Stopping(vm, replicaId, kill, restartElsewhere);
            case VmEvent.ReplicaEnded(var at, var replicaId, var reason, var failed) ->
                    afterReplicaEnded(
                            vm.withPossibleWritesOn(replicaId.server()), at, reason, failed);
            case VmEvent.StartFailed(var at, _, var reason, var failed) ->
                    afterReplicaEnded(vm, at, reason, failed);
            case VmEvent.GuestPoweredOff(var at, _) ->
                    withVm(
                            state,
                            vm.withDesiredState(DesiredState.STOPPED, vm.deleting())
                                    .withProblem(Optional.of(new Problem(at, POWERED_OFF_REASON))));
            case VmEvent.ProblemBegan(var at, _, var description, var verdict) ->
                    withVm(
                            state,
                            vm.withProblem(Optional.of(new Problem(at, description, verdict))));
            case VmEvent.GuestCheckChanged changed -> withVm(state, GuestChecks.apply(vm, changed));
            case VmEvent.ProblemEnded _ -> withVm(state, vm.withProblem(Optional.empty()));
            case VmEvent.BackOffBegan(_, var last, var delay) -> new BackingOff(vm, last, delay);
            case VmEvent.VmStabilized(_, var epoch) ->
                    withVm(
                            state,
                            state instanceof Lockstep
                                            || hasEpoch(vm.mirror(), epoch)
                                            || (vm.mirror().isEmpty() && !vm.needsSecondServer())
                                    ? vm.withConsecutiveFailures(0)
                                            .withPairingAttempts(0, List.of())
                                    : vm.withConsecutiveFailures(0));
            case VmEvent.FailoverBegan(
                            var at,
                            var failoverNumber,
                            var cause,
                            var lostReplica,
                            var requiresFencing,
                            var byHealthCheck) -> {
                var failover =
                        vm.failover()
                                .map(existing ->
                                        existing.isPlanned()
                                                ? existing.asUnplanned(
                                                        failoverNumber, cause, byHealthCheck)
                                                : existing)
                                .orElseGet(() ->
                                        new Failover(
                                                failoverNumber,
                                                cause,
                                                lostReplica.server(),
                                                Optional.empty(),
                                                at,
                                                Optional.empty(),
                                                List.of(),
                                                byHealthCheck));
                var updatedVm =
                        recordPossibleWrites(state, requiresFencing, lostReplica)
                                .withFailover(failover);
                yield requiresFencing
                        ? new FailingOver(updatedVm, lostReplica)
                        : withVm(state, updatedVm);
            }
            case VmEvent.FailoverAdvanced(_, var steps) ->
                    withVm(
                            state,
                            vm.failover()
                                    .map(failover ->
                                            vm.withFailover(failover.withAddedSteps(steps)))
                                    .orElse(vm));
            case VmEvent.LossProved _ -> new Waiting(vm, List.of());
            case VmEvent.FailoverEnded(_, var report) ->
                    withVm(state, vm.withCompletedFailover(report));
            case VmEvent.VmStopped _ ->
                    new Stopped(
                            GuestChecks.forget(vm)
                                    .withHotplug(vm.hotplug().afterRestart())
                                    .withoutBootOnce()
                                    .withConsecutiveFailures(0)
                                    .withPairingAttempts(0, List.of()));
            case VmEvent.VmDeleted(_, var last) ->
                    new Absent(last, DiskChange.orphanedDisksAfterDeletion(vm));
            case VmEvent.PairingTried _,
                    VmEvent.MirrorReached _,
                    VmEvent.LocalDisksOutdated _,
                    VmEvent.ConversionBegan _,
                    VmEvent.ConversionEnded _,
                    VmEvent.MirrorEnded _,
                    VmEvent.NoPeerFound _,
                    VmEvent.PairGranted _,
                    VmEvent.SyncProgressed _,
                    VmEvent.LockstepReached _,
                    VmEvent.PairAborted _,
                    VmEvent.SoloGranted _,
                    VmEvent.SoloReached _,
                    VmEvent.PairLost _,
                    VmEvent.LockstepAbandoned _,
                    VmEvent.LoserEnded _ ->
                    applyPairEvent(state, event);
        };
    }

    private static boolean hasEpoch(Optional<ReplicaId> replicaId, Epoch epoch) {
        return replicaId.filter(replica -> replica.epoch().equals(epoch)).isPresent();
    }

    private static Waiting afterReplicaEnded(Vm vm, Instant at, String reason, boolean failed) {
        return new Waiting(
                failed
                        ? vm.withConsecutiveFailures(vm.consecutiveFailures() + 1)
                                .withProblem(Optional.of(new Problem(at, reason)))
                        : vm,
                List.of());
    }

    /**
     * If a failover requires fencing, records that the guest may have written to its disks on the
     * lost server. This is necessary in two cases:
     *
     * <ul>
     *   <li>The server may have started the VM without confirming the start.
     *   <li>No server is recorded as having up-to-date disks. This happens with VMs from earlier
     *       releases, which did not store the location of local disks.
     * </ul>
     */
    private static Vm recordPossibleWrites(
            Present state, boolean requiresFencing, ReplicaId lostReplica) {
        boolean isDiskLocationUncertain =
                state instanceof Starting
                        || state instanceof Stopping
                        || state.vm().upToDateServers().isEmpty();
        return requiresFencing && isDiskLocationUncertain
                ? state.vm().withPossibleWritesOn(lostReplica.server())
                : state.vm();
    }

    private static VmState applyPairEvent(Present state, VmEvent event) {
        var vm = state.vm();
        return switch (event) {
            case VmEvent.PairingTried(_, var candidate, var refusals, var firstStageOverride) ->
                    new Pairing(
                            vm,
                            requireRunningReplica(state, event),
                            candidate,
                            refusals,
                            firstStageOverride.orElse(vm.firstSyncStage()));
            case VmEvent.NoPeerFound(_, var refusals) ->
                    new Running(
                            vm.withPairingAttempts(vm.pairingAttempts().failures(), refusals),
                            requireRunningReplica(state, event));
            case VmEvent.PairGranted granted -> afterPairGranted(state, granted);
            case VmEvent.SyncProgressed(_, var secondary, var stage, var percent) ->
                    state instanceof Syncing s && s.secondary().equals(secondary)
                            ? new Syncing(
                                    vm, s.primary(), secondary, stage, percent, s.mirrorStep())
                            : state;
            case VmEvent.LockstepReached(_, var primary, var secondary) ->
                    new Lockstep(
                            countLockstepAsFailureUntilStable(SiteRights.trusting(vm, secondary))
                                    .withoutMirror()
                                    .withUpToDateDisksOn(primary.server(), secondary.server()),
                            primary,
                            secondary);
            case VmEvent.MirrorReached(_, var primary, var mirror) ->
                    new Running(
                            countMirrorAsFailureUntilStable(
                                            SiteRights.trusting(
                                                    vm.mirror()
                                                            .map(vm::withTerminatingReplica)
                                                            .orElse(vm),
                                                    mirror))
                                    .withMirror(mirror)
                                    .withUpToDateDisksOn(primary.server()),
                            primary);
            case VmEvent.ConversionBegan began -> afterConversionBegan(vm, began);
            case VmEvent.ConversionEnded(_, var primary, var mirror, var stopsMirror) ->
                    new Running(stopsMirror ? vm.withTerminatingReplica(mirror) : vm, primary);
            case VmEvent.LocalDisksOutdated(_, var primary, var mirror, _) ->
                    new Running(withoutDeclinedCopy(vm).withDisksBorrowedFrom(mirror), primary);
            // A failover need not wait for the mirror to terminate. Unlike a lockstep peer, a
            // mirror cannot extend the watchdog deadline of the lost primary (safety rule 14).
            case VmEvent.MirrorEnded(_, _, var mirror, _) ->
                    withVm(
                            state,
                            state instanceof FailingOver
                                    ? vm.withoutMirror()
                                    : vm.withoutMirror().withTerminatingReplica(mirror));
            // The secondary has up-to-date disks, so it must not be terminated.
            case VmEvent.PairAborted aborted
                    when hasEpoch(vm.mirror(), aborted.secondary().epoch()) ->
                    new Running(
                            vm.withPairingAttempts(
                                    failuresAfter(vm, aborted), List.of(aborted.refusal())),
                            aborted.primary());
            case VmEvent.PairAborted aborted -> {
                var secondary = aborted.secondary();
                var refusals = new ArrayList<>(vm.pairingAttempts().refusals());
                refusals.removeIf(refusal -> refusal.server().equals(secondary.server()));
                refusals.add(aborted.refusal());
                var updatedVm =
                        vm.withTerminatingReplica(secondary)
                                .withPairingAttempts(failuresAfter(vm, aborted), refusals);
                yield aborted.skipGoSolo()
                        ? new Running(updatedVm, aborted.primary())
                        : new GoingSolo(updatedVm, aborted.primary(), secondary);
            }
            case VmEvent.SoloGranted(_, var winner, var loser, _) ->
                    new GoingSolo(
                            // A completed migration ends the search for a second server.
                            (state instanceof Syncing
                                            ? vm.withPairingAttempts(0, List.of())
                                            : withoutDeclinedCopy(vm))
                                    .withoutMirror()
                                    .withUpToDateDisksOn(winner.server())
                                    .withTerminatingReplica(loser),
                            winner,
                            loser);
            case VmEvent.SoloReached(_, var winner) -> new Running(vm, winner);
            case VmEvent.PairLost(_, var primary, var secondary, _) ->
                    new Running(vm.withTerminatingReplica(secondary), primary);
            case VmEvent.LockstepAbandoned(_, var primary, var secondary, _) ->
                    new Running(
                            vm.withMirror(secondary).withTerminatingReplica(secondary), primary);
            case VmEvent.LoserEnded(_, var replicaId, _) ->
                    withVm(state, vm.withoutTerminatingReplica(replicaId));
            default -> throw corruptHistory(state, event);
        };
    }

    private static Syncing afterPairGranted(Present state, VmEvent.PairGranted granted) {
        var vm = state.vm();
        var epoch = granted.secondary().epoch();
        // A disk lender keeps its epoch, which may be older than the last conversion.
        var updatedVm = epoch.isAfter(vm.epoch()) ? vm.withGrantedEpoch(epoch) : vm;
        return new Syncing(
                state instanceof Pairing s
                        ? updatedVm.withPairingAttempts(
                                vm.pairingAttempts().failures(), s.refusals())
                        : updatedVm,
                granted.primary(),
                granted.secondary(),
                state instanceof Pairing s
                        ? s.firstStage()
                        : vm.diskLender().isPresent() ? SyncStage.MIGRATION : vm.firstSyncStage(),
                0,
                Optional.of(MirrorStep.COPY).filter(_ -> granted.startsAsMirror()));
    }

    private static Syncing afterConversionBegan(Vm vm, VmEvent.ConversionBegan began) {
        boolean hasMigrated = vm.mirror().equals(Optional.of(began.primary()));
        return new Syncing(
                (hasMigrated ? vm.withPairingAttempts(0, List.of()) : vm)
                        .withGrantedEpoch(began.conversion())
                        .withMirror(began.mirror()),
                began.primary(),
                began.mirror(),
                began.stage(),
                0,
                Optional.of(began.step()));
    }

    /** A young pair counts as failed in advance, which must not delay its successor. */
    private static Vm withoutDelayAfterPlannedSplit(Vm vm) {
        return vm.pairingAttempts().refusals().isEmpty()
                ? vm.withPairingAttempts(0, List.of())
                : vm;
    }

    /** The long wait after a declined copy must not delay a new mirror or an escape from a disk. */
    private static Vm withoutDeclinedCopy(Vm vm) {
        return vm.pairingAttempts().declinedCopy().isPresent()
                ? vm.withPairingAttempts(0, List.of())
                : vm;
    }

    /**
     * A declined request is over once it is canceled, and must not delay a later evacuation. Its
     * reason is only shown, until the failure count is reset.
     */
    private static Vm withoutDelayAfterDecline(Vm vm) {
        return vm.pairingAttempts()
                .declinedCopy()
                .filter(_ -> !vm.needsLockstep())
                .map(declined ->
                        vm.withPairingAttempts(
                                1,
                                List.of(
                                        new PlacementRefusal(
                                                declined.server(),
                                                declined.reason(),
                                                false,
                                                declined.kind()))))
                .orElse(vm);
    }

    /** Another attempt would only slow down a busy guest again, so one uses up all of them. */
    private static int failuresAfter(Vm vm, VmEvent.PairAborted aborted) {
        int failures = vm.pairingAttempts().failures() + 1;
        return aborted.kind() == RefusalReason.Kind.BUSY_GUEST
                ? Math.max(failures, Vm.PairingAttempts.MAX_MIGRATIONS)
                : failures;
    }

    /**
     * Caps the count of failed pairings when the VM starts. A higher count could prevent any
     * further attempt to migrate or pair the VM.
     */
    private static Vm capPairingFailures(Vm vm) {
        var attempts = vm.pairingAttempts();
        return attempts.failures() > MAX_CARRIED_OVER_FAILURES
                ? vm.withPairingAttempts(MAX_CARRIED_OVER_FAILURES, attempts.refusals())
                : vm;
    }

    /**
     * Counts a new lockstep pair as a failed pairing in advance. The count is reset only after the
     * pair has been stable for a while. If the pair keeps splitting before then, the count grows,
     * and each retry waits longer. The count is capped, because a VM that reached lockstep once is
     * likely to reach it again.
     */
    private static Vm countLockstepAsFailureUntilStable(Vm vm) {
        // The mirror that lockstep began with has been counted already.
        int failures = vm.pairingAttempts().failures() + (vm.mirror().isPresent() ? 0 : 1);
        return vm.withPairingAttempts(
                Math.clamp(failures, 1, MAX_CARRIED_OVER_FAILURES), List.of());
    }

    /**
     * Counts a new mirror as a failed pairing in advance, like {@link
     * #countLockstepAsFailureUntilStable}. A count that already exceeds the cap is kept, because a
     * working mirror does not show that lockstep would succeed.
     */
    private static Vm countMirrorAsFailureUntilStable(Vm vm) {
        return vm.withPairingAttempts(
                Math.max(
                        vm.pairingAttempts().failures(),
                        countLockstepAsFailureUntilStable(vm).pairingAttempts().failures()),
                List.of());
    }

    /** Returns the state without a pending reboot, whose VM needs the same servers afterward. */
    public static Present ignoringReboot(Present state) {
        return state.vm().isRebootPending()
                ? withVm(state, state.vm().withDesiredState(DesiredState.RUNNING, false))
                : state;
    }

    private static ReplicaId requireRunningReplica(Present state, VmEvent event) {
        return switch (state) {
            case Running s -> s.replicaId();
            case Pairing s -> s.replicaId();
            default -> throw corruptHistory(state, event);
        };
    }

    private static Present withVm(Present state, Vm vm) {
        return switch (state) {
            case Stopped _ -> new Stopped(vm);
            case Waiting s -> new Waiting(vm, s.refusals());
            case Placing s -> new Placing(vm, s.candidate(), s.refusals());
            case Starting s -> new Starting(vm, s.replicaId());
            case Running s -> new Running(vm, s.replicaId());
            case Pairing s ->
                    new Pairing(vm, s.replicaId(), s.candidate(), s.refusals(), s.firstStage());
            case Syncing s ->
                    new Syncing(
                            vm, s.primary(), s.secondary(), s.stage(), s.percent(), s.mirrorStep());
            case Lockstep s -> new Lockstep(vm, s.primary(), s.secondary());
            case GoingSolo s -> new GoingSolo(vm, s.winner(), s.loser());
            case Stopping s -> new Stopping(vm, s.replicaId(), s.kill(), s.restartElsewhere());
            case FailingOver s -> new FailingOver(vm, s.lostReplica());
            case BackingOff s -> new BackingOff(vm, s.lastReplicaId(), s.delay());
        };
    }

    private static IllegalStateException corruptHistory(VmState state, VmEvent event) {
        return new IllegalStateException(
                "Stored event " + event + " cannot be applied to state " + state);
    }
}
