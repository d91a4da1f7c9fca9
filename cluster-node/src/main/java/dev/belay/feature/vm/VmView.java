package dev.belay.feature.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.decision.Replication;
import dev.belay.decision.SyncStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.CopyConcerns;
import dev.belay.decision.vm.explanation.SyncExplanation;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.lifecycle.PendingChanges;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.GuestChecks;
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
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.LockstepStatistics;
import dev.belay.spec.FieldChange;
import dev.belay.spec.SpecFields;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.annotation.JsonSerialize;

/**
 * A VM as the API shows it. The JSON contains every field, with null for absent values. Only an
 * empty {@code pending}, {@code adding}, {@code declined}, {@code healthState} or {@code standbyOf}
 * is omitted, because older nodes reject them in a specification.
 *
 * @param primary the server that currently runs the VM; empty if there is none or it is unknown
 * @param secondary the server that holds or is receiving the VM's standby copy
 * @param progress the progress of the sync to the secondary
 * @param transfer the progress of a running or queued disk transfer
 * @param queuePosition the VM's position in its server's start queue, while the VM waits there
 * @param lockstep the overhead of lockstep; empty if not queried or unknown
 * @param epoch the number of the VM's latest instance
 * @param problem the VM's current problem, or the reason why it stopped
 * @param current whether the state is up to date: true if it comes directly from the VM's entity
 *     (the actor that owns the state), false if it may be stale, and empty if this was not checked
 * @param failovers the total number of failovers, excluding planned migrations
 * @param failures the number of consecutive failures
 * @param diskCopies empty if the VM has no mirrored disks
 * @param spec includes any pending change, so that sending it back changes nothing
 * @param pending the parts of {@code spec} that wait for the next start
 * @param adding the parts of {@code spec} that the guest gets without a restart
 * @param declined why the last copy of the guest's memory was given up
 * @param healthState empty unless the VM runs and the state of its health check is known
 * @param warnings any warnings about the client's request
 */
@RecordBuilder
public record VmView(
        VmName name,
        Optional<DesiredState> desired,
        String state,
        Protection protection,
        Optional<ServerName> primary,
        Optional<ServerName> secondary,
        @WireName("movingTo") Optional<ServerName> migrationTarget,
        Optional<Progress> progress,
        Optional<TransferProgress> transfer,
        @WireName("turn") Optional<Integer> queuePosition,
        Optional<LockstepStatistics> lockstep,
        long epoch,
        String explanation,
        @WireName("trouble") Optional<String> problem,
        Optional<Boolean> current,
        Optional<String> address,
        int failovers,
        int failures,
        boolean deleting,
        Optional<DiskCopiesView> diskCopies,
        @JsonUnwrapped @JsonSerialize(using = SpecFields.UnwrappingSerializer.class)
                Optional<VmSpec> spec,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) List<FieldChange> pending,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<AddedDevicesView> adding,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> declined,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<GuestChecks.State> healthState,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> standbyOf,
        List<String> warnings)
        implements VmViewBuilder.With {

    /**
     * The progress of a sync.
     *
     * @param secondsLeft the estimated remaining time at the rate so far; empty if unknown
     */
    public record Progress(SyncStage stage, int percent, Optional<Long> secondsLeft) {}

    /**
     * Returns a view that is marked as up to date. The caller must pass a state that comes directly
     * from the VM's entity.
     */
    static VmView of(VmName name, VmState state, ClusterView cluster) {
        return switch (state) {
            case Present present -> of(present, cluster, Optional.empty(), Optional.of(true));
            case Absent absent -> absent(name, absent, cluster);
        };
    }

    /**
     * Returns the view of a VM for use in a list. The view is marked as stale if the VM's server is
     * not responding.
     */
    static VmView of(Present state, ClusterView cluster) {
        return of(
                state,
                cluster,
                Optional.empty(),
                Optional.of(false).filter(_ -> VmExplanation.isStatusStale(state, cluster)));
    }

    static VmView of(
            Present state,
            ClusterView cluster,
            Optional<LockstepStatistics> lockstepStatistics,
            Optional<Boolean> isUpToDate) {
        var vm = state.vm();
        var spec = vm.spec();
        var adding = AddedDevicesView.of(state, cluster);
        return new VmView(
                        spec.name(),
                        Optional.of(vm.isRebootPending() ? DesiredState.RUNNING : vm.desired()),
                        VmExplanation.stateName(state),
                        VmExplanation.protection(state, cluster),
                        primary(state),
                        ReplicaIds.secondary(state).map(ReplicaId::server),
                        vm.migrationTarget(),
                        progress(state, cluster),
                        DiskJobConflicts.describeBlockingJobs(state, cluster)
                                .map(TransferProgress::queued),
                        Optional.ofNullable(cluster.estimates().queuePositions().get(spec.name()))
                                .filter(_ -> state instanceof Starting),
                        lockstepStatistics,
                        vm.epoch().value(),
                        VmExplanation.of(state, cluster)
                                + adding.map(AddedDevicesView::explain).orElse("")
                                + PendingChanges.obstacle(vm)
                                        .map(
                                                " Its pending changes cannot be applied. %s."
                                                        ::formatted)
                                        .orElse(""),
                        vm.problem().map(Vm.Problem::description),
                        isUpToDate,
                        spec.firstAddress(),
                        vm.failoverCount(),
                        vm.consecutiveFailures(),
                        vm.deleting(),
                        DiskCopiesView.of(state),
                        Optional.of(vm.requestedSpec()),
                        FieldChange.between(Hotplugs.plannedSpec(vm), vm.requestedSpec()),
                        adding,
                        SyncExplanation.declinedCopy(state),
                        GuestChecks.stateOf(state)
                                .filter(known -> known != GuestChecks.State.UNKNOWN),
                        vm.replication().filter(_ -> vm.isStandby()).map(Replication::site),
                        List.of())
                .withProblemFrom(CopyConcerns.differences(state).stream().toList());
    }

    /**
     * Adds a problem if the node's report says that the VM's disk copies differ, or that it stalls.
     */
    VmView withProblemsFrom(NodeReport report) {
        return withProblemFrom(report.concerns());
    }

    private VmView withProblemFrom(List<Concern> concerns) {
        return concerns.stream()
                .filter(concern ->
                        concern.id().equals(Concern.diskMismatchId(name))
                                || concern.id().equals(Concern.stallsId(name)))
                .findFirst()
                .map(concern ->
                        withProblem(problem.or(() -> Optional.of(concern.title())))
                                .withExplanation(
                                        "%s %s. %s"
                                                .formatted(
                                                        explanation,
                                                        concern.title(),
                                                        concern.remedy())))
                .orElse(this);
    }

    VmView withTransferFrom(Map<VmName, TransferProgress> transfers) {
        var activeTransfer = Optional.ofNullable(transfers.get(name));
        return withTransfer(activeTransfer.or(() -> transfer))
                .withExplanation(
                        explanation
                                + activeTransfer.map(TransferProgress::messageSuffix).orElse(""));
    }

    VmView withClockLag(Duration lag) {
        return withExplanation(
                explanation
                        + " The guest clock has lost at least %d s during pauses, and the guest agent is not correcting it. Check that qemu-guest-agent is running in the guest."
                                .formatted(lag.toSeconds()));
    }

    private static VmView absent(VmName name, Absent state, ClusterView cluster) {
        return new VmView(
                name,
                Optional.empty(),
                VmExplanation.stateName(state),
                VmExplanation.protection(state, cluster),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                state.lastEpoch().value(),
                VmExplanation.of(state, cluster),
                Optional.empty(),
                Optional.of(true),
                Optional.empty(),
                0,
                0,
                false,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                List.of());
    }

    private static Optional<ServerName> primary(Present state) {
        return switch (state) {
            case Starting s -> Optional.of(s.replicaId().server());
            case Running s -> Optional.of(s.replicaId().server());
            case Pairing s -> Optional.of(s.replicaId().server());
            case Syncing s -> Optional.of(s.primary().server());
            case Lockstep s -> Optional.of(s.primary().server());
            case GoingSolo s -> Optional.of(s.winner().server());
            case Stopping s -> Optional.of(s.replicaId().server());
            // During a failover, it is unknown whether the lost server still runs the VM.
            case Stopped _, Waiting _, Placing _, FailingOver _, BackingOff _ -> Optional.empty();
        };
    }

    private static Optional<Progress> progress(Present state, ClusterView cluster) {
        return state instanceof Syncing syncing && !syncing.precedesShutdown()
                ? Optional.of(
                        new Progress(
                                syncing.stage(),
                                syncing.percent(),
                                Optional.ofNullable(
                                                cluster.estimates()
                                                        .remainingSyncTimes()
                                                        .get(syncing.name()))
                                        .map(Duration::toSeconds)))
                : Optional.empty();
    }
}
