package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.LockstepMemory;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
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
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Derives a VM's outstanding actions from its state. The VM's entity (its event-sourced actor)
 * resends these actions periodically and after its own restart.
 *
 * <p>A {@link ReplicaId} identifies a replica, which is the VM's process on one server. When a pair
 * of replicas splits, one replica (the winner) "goes solo": it continues without the other (the
 * loser).
 */
public final class VmPendingActions {
    private VmPendingActions() {}

    /** Returns whether the VM is stopped or absent and needs no work until the next request. */
    public static boolean isIdle(VmState state) {
        return (state instanceof Absent || state instanceof Stopped)
                && pendingActions(state).isEmpty();
    }

    public static List<VmAction> pendingActions(VmState state) {
        return state instanceof Present present
                ? Stream.of(
                                actionsForState(state),
                                VmSolo.pendingActions(present.vm()),
                                VmGuestEvents.pendingActions(present),
                                DiskJobs.pendingActions(present.vm()),
                                PendingChanges.pendingActions(present))
                        .flatMap(List::stream)
                        .distinct()
                        .toList()
                : actionsForState(state);
    }

    /**
     * Returns the pending actions, except for stale memory reservations. A reservation is stale if
     * its server has a newer incarnation (generation number) than the replica, for example after a
     * reboot. Resending a stale reservation would start a loop: the memory would be released and
     * requested again until fencing is confirmed.
     *
     * @param view evaluated only if there are pending actions
     */
    public static List<VmAction> pendingActions(VmState state, Supplier<ClusterView> view) {
        var actions = pendingActions(state);
        return actions.isEmpty() ? actions : withoutStaleReservations(actions, state, view.get());
    }

    private static List<VmAction> withoutStaleReservations(
            List<VmAction> actions, VmState state, ClusterView view) {
        return actions.stream()
                .filter(action ->
                        !(action instanceof VmAction.Reserve(var server, var epoch, _))
                                || replicaIds(state)
                                        .filter(replicaId -> replicaId.server().equals(server))
                                        .filter(replicaId -> replicaId.epoch().equals(epoch))
                                        .noneMatch(replicaId ->
                                                isIncarnationSuperseded(replicaId, view)))
                .toList();
    }

    private static Stream<ReplicaId> replicaIds(VmState state) {
        return Stream.concat(
                Stream.concat(
                        ReplicaIds.current(state).stream(), ReplicaIds.secondary(state).stream()),
                state instanceof Present s ? s.vm().mirror().stream() : Stream.empty());
    }

    private static boolean isIncarnationSuperseded(ReplicaId replicaId, ClusterView view) {
        return view.server(replicaId.server())
                .filter(server -> server.incarnation().isAfter(replicaId.incarnation()))
                .isPresent();
    }

    private static List<VmAction> actionsForState(VmState state) {
        return switch (state) {
            case Absent _, Stopped _ -> List.of();
            case Waiting s ->
                    List.of(
                            new VmAction.ScheduleBackOffEnd(
                                    VmPlacement.retryDelay(s.vm()), s.vm().epoch()),
                            new VmAction.SchedulePriorityTimeout(
                                    s.spec().startAfter().isEmpty()
                                            ? VmPriority.YIELD_TIMEOUT
                                            : StartOrder.DEPENDENCY_TIMEOUT,
                                    s.vm().epoch()));
            case Placing s ->
                    List.of(
                            new VmAction.Reserve(
                                    s.candidate(), s.vm().epoch().next(), s.spec().memoryMiB()));
            case Starting s ->
                    List.of(
                            VmActions.start(s.vm(), s.replicaId()),
                            VmActions.checkIncarnation(s.replicaId()),
                            renewReservation(s.vm(), s.replicaId()));
            case Running s -> {
                var actions = actionsWhileRunning(s.vm(), s.replicaId());
                actions.addAll(SecondServerSearch.pendingActions(s.vm()));
                actions.addAll(VmMirror.pendingActions(s.vm()));
                actions.addAll(DiskGrowth.pendingActions(s));
                actions.addAll(Hotplugs.pendingActions(s));
                actions.addAll(BorrowedDisks.pendingActions(s.vm(), s.replicaId()));
                yield actions;
            }
            case Pairing s -> {
                var actions = actionsWhileRunning(s.vm(), s.replicaId());
                actions.add(
                        new VmAction.Reserve(
                                s.candidate(),
                                s.vm().mirror().map(ReplicaId::epoch).orElse(s.vm().epoch().next()),
                                PairEligibility.secondServerMemoryMiB(s.spec(), s.purpose())));
                yield actions;
            }
            case Syncing s -> {
                var actions = new ArrayList<VmAction>();
                actions.add(MirrorConversion.prepareAction(s));
                actions.add(
                        VmActions.checkPrimary(
                                s.vm(), s.primary(), s.secondary().epoch().previous()));
                actions.add(VmActions.checkIncarnation(s.primary()));
                actions.add(VmActions.checkIncarnation(s.secondary()));
                actions.add(
                        s.purpose() == PairPurpose.LOCKSTEP
                                ? VmActions.reserve(s.primary(), LockstepMemory.onPrimary(s.spec()))
                                : renewReservation(s.vm(), s.primary()));
                actions.add(VmActions.reserveForSecondary(s));
                actions.addAll(MirrorConversion.pendingActions(s));
                // A sync that sets up a mirror copies only the disks, so the ISOs may change
                // meanwhile. Other syncs transfer the running guest with its current ISOs.
                if (s.purpose() == PairPurpose.MIRROR) {
                    actions.addAll(isoActions(s.vm(), s.primary()));
                }
                yield actions;
            }
            case Lockstep s -> {
                var actions = new ArrayList<VmAction>();
                if (s.spec().isMirrored()) {
                    actions.addAll(VmPairing.lockstepChecks(s.primary(), s.secondary()));
                } else {
                    // Do not send CheckRunningInLockstep, because it would let the replicas keep
                    // each other running after their servers' leases expire. That is unsafe for a
                    // VM without mirrored disks, which may restart on a third server as soon as
                    // both leases have expired.
                    actions.add(VmActions.checkRunning(s.vm(), s.primary()));
                    actions.add(VmActions.checkRunning(s.vm(), s.secondary()));
                }
                actions.add(VmActions.checkIncarnation(s.primary()));
                actions.add(VmActions.checkIncarnation(s.secondary()));
                actions.add(VmActions.reserve(s.primary(), LockstepMemory.onPrimary(s.spec())));
                actions.add(
                        VmActions.reserve(
                                s.secondary(),
                                PairEligibility.secondServerMemoryMiB(
                                        s.spec(), PairPurpose.LOCKSTEP)));
                if (s.vm().pairingAttempts().failures() > 0) {
                    actions.add(
                            new VmAction.ScheduleFailureCountReset(
                                    VmRecovery.STABLE_RUN_TIME, s.secondary().epoch()));
                }
                yield actions;
            }
            case GoingSolo s ->
                    List.of(
                            new VmAction.GoSolo(s.winner(), s.loser()),
                            VmActions.checkRunning(s.vm(), s.winner()),
                            VmActions.checkIncarnation(s.winner()));
            case Stopping s -> {
                var actions = new ArrayList<VmAction>();
                actions.add(new VmAction.StopReplica(s.replicaId(), s.kill()));
                actions.add(VmActions.checkIncarnation(s.replicaId()));
                actions.addAll(ShutdownFaults.pendingActions(s));
                yield actions;
            }
            case FailingOver s -> {
                var actions = new ArrayList<VmAction>();
                actions.add(VmActions.checkIncarnation(s.lostReplica()));
                actions.addAll(VmMirror.pendingStopActions(s.vm()));
                yield actions;
            }
            case BackingOff s ->
                    List.of(
                            new VmAction.ScheduleBackOffEnd(s.delay(), s.lastReplicaId().epoch()),
                            VmActions.checkIncarnation(s.lastReplicaId()));
        };
    }

    private static List<VmAction> actionsWhileRunning(Vm vm, ReplicaId replicaId) {
        var actions = new ArrayList<VmAction>();
        actions.add(VmActions.checkPrimary(vm, replicaId, vm.epoch()));
        actions.add(VmActions.checkIncarnation(replicaId));
        actions.add(renewReservation(vm, replicaId));
        actions.addAll(isoActions(vm, replicaId));
        if (vm.consecutiveFailures() > 0) {
            actions.add(
                    new VmAction.ScheduleFailureCountReset(
                            VmRecovery.STABLE_RUN_TIME, replicaId.epoch()));
        }
        return actions;
    }

    private static List<VmAction> isoActions(Vm vm, ReplicaId replicaId) {
        var drives = vm.spec().cdroms();
        return drives.isEmpty() ? List.of() : List.of(new VmAction.SetIsos(replicaId, drives));
    }

    /** Repeats the memory reservation, because a delayed release may have canceled it. */
    private static VmAction renewReservation(Vm vm, ReplicaId replicaId) {
        return VmActions.reserve(replicaId, vm.spec().memoryMiB());
    }
}
