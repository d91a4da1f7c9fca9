package dev.belay.decision.vm.placement;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.DiskJob;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import java.util.Optional;

/**
 * Keeps planned changes (a migration, evacuation, level change, resize or stop) from aborting a
 * {@link DiskJob}, such as a backup. A change waits for running jobs, and new jobs are refused
 * while a change is pending.
 *
 * <p>Failure handling never waits for a job. After a disk failure, a VM may run on the disks of
 * another server, its disk lender. Every change to such a VM counts as failure handling.
 */
public final class DiskJobConflicts {
    public static final String HOTPLUG = "addition of devices";

    private DiskJobConflicts() {}

    /**
     * Returns whether planned changes have to wait for a job. A migration away from unhealthy
     * hardware does not count as planned.
     */
    public static boolean mustDeferChanges(VmState state, ClusterView view) {
        if (!(state instanceof VmState.Present present) || present.vm().jobs().isEmpty()) {
            return false;
        }
        var vm = present.vm();
        boolean isServerUnhealthy =
                ReplicaIds.current(state)
                        .flatMap(replicaId ->
                                view.worstUnhealthyComponent(replicaId.server(), vm.spec()))
                        .isPresent();
        boolean willBeKilled = vm.deleting() || vm.intent().revert().isPresent();
        return vm.diskLender().isEmpty() && !willBeKilled && !(isServerUnhealthy && vm.shouldRun());
    }

    /** Describes the jobs that are delaying a planned change, if any. */
    public static Optional<String> describeBlockingJobs(VmState.Present state, ClusterView view) {
        if (!mustDeferChanges(state, view)) {
            return Optional.empty();
        }
        boolean isEvacuating =
                ReplicaIds.current(state)
                        .filter(replicaId -> view.isInMaintenance(replicaId.server()))
                        .isPresent();
        return isEvacuating || plannedChangeName(state, view).isPresent()
                ? Optional.of(describeJobs(state.vm()))
                : Optional.empty();
    }

    public static String describeJobs(Vm vm) {
        return vm.jobs().stream().map(DiskJob::title).distinct().collect(joining(" and "));
    }

    public static Optional<String> jobRejectionReason(VmState.Present state, ClusterView view) {
        return plannedChangeName(state, view).map(change -> describeRejection(state, change));
    }

    public static String describeRejection(VmState.Present state, String change) {
        return "The %s of VM '%s' is pending or in progress; try again when it has finished"
                .formatted(change, state.name());
    }

    /** Returns the name of the planned change that is pending or in progress. */
    public static Optional<String> plannedChangeName(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        if (ReplicaIds.isDownOrFailingOver(state) || vm.diskLender().isPresent()) {
            return Optional.empty();
        }
        if (!vm.shouldRun()) {
            return Optional.of("shutdown");
        }
        if (vm.isResizingDisks() && ReplicaIds.secondary(state).isPresent()) {
            return Optional.of("disk resize");
        }
        if (vm.hotplug().isInProgress() || areDevicesWaitingForJobs(vm)) {
            return Optional.of(HOTPLUG);
        }
        if (isMigrating(state, view)) {
            return Optional.of("migration");
        }
        if (vm.mirror().filter(mirror -> view.isInMaintenance(mirror.server())).isPresent()) {
            return Optional.of("evacuation");
        }
        return Optional.of("level change").filter(_ -> isChangingLevel(state, view));
    }

    /** Devices that wait for anything else must not keep backups from running. */
    private static boolean areDevicesWaitingForJobs(Vm vm) {
        return vm.hotplug().isRequested()
                && !vm.jobs().isEmpty()
                && !PluggableDevices.addTo(vm, vm.spec(), vm.requestedSpec()).equals(vm.spec());
    }

    private static boolean isMigrating(VmState.Present state, ClusterView view) {
        return switch (state) {
            case VmState.Running s ->
                    EvacuationPolicy.isReadyToMigrate(s.vm(), s.replicaId(), view);
            case VmState.Pairing s -> s.purpose() == PairPurpose.MIGRATION;
            case VmState.Syncing s -> s.purpose() == PairPurpose.MIGRATION;
            case VmState.Lockstep s ->
                    EvacuationPolicy.replicaToKeepIfPairMustSplit(s, view).isPresent();
            default -> false;
        };
    }

    private static boolean isChangingLevel(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        return state instanceof VmState.Running s
                ? vm.needsLockstep()
                        && vm.mirror().isPresent()
                        // A level change that keeps failing must not keep backups from running.
                        && ServerEligibility.refusalsReportedByServers(
                                        vm.pairingAttempts().refusals())
                                .isEmpty()
                        && PairEligibility.hasCandidate(
                                vm, PairPurpose.LOCKSTEP, s.replicaId(), view)
                : state instanceof VmState.Lockstep && !vm.needsLockstep();
    }
}
