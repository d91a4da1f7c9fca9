package dev.belay.feature.vm;

import dev.belay.model.WireName;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import dev.belay.cluster.NodeReport;
import dev.belay.decision.SyncStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.fit.DiskJobConflicts;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Syncing;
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
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.VmExplanation;
import dev.belay.decision.vm.words.VmExplanation.Protection;
import dev.belay.model.DesiredState;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.LockstepStatistics;
import dev.belay.spec.SpecFields;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A VM as the API shows it. All fields are always there; absent values are null.
 *
 * @param primary the server that runs it now; null when none does, or when that is unknown
 * @param secondary the second server of a VM that runs on two, or that is prepared for that
 * @param migrationTarget the server on which it is to go on, as somebody asked; null: it is not moved
 * @param progress how far it is on its way to two servers; null otherwise
 * @param queuePosition its place in its server's queue while it waits to be started; null otherwise
 * @param lockstep what lockstep costs it; null when it is not asked for or not known
 * @param problem what is wrong with it, or why it ended; null: nothing
 * @param current whether the VM's entity said so; false: only what this node last knew. In a list,
 *     for which no entity is asked, it is null, or false if the VM's server does not answer
 * @param failovers how many it went through in its life, without planned moves
 * @param failures how often in a row it has failed
 * @param spec its fields stand beside the others
 * @param warnings in the answer to its creation: what will harm it on the servers that it may run
 *     on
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
        @JsonUnwrapped @JsonSerialize(using = SpecFields.UnwrappingSerializer.class) Optional<VmSpec> spec,
        List<String> warnings)
        implements VmViewBuilder.With {

    /**
     * @param secondsLeft until it is over, at the pace so far; null: not known
     */
    public record Progress(SyncStage stage, int percent, Optional<Long> secondsLeft) {}

    /** A VM whose entity has just answered a request. */
    static VmView of(VmName name, VmState state, ClusterView cluster) {
        return switch (state) {
            case Present present -> of(present, cluster, Optional.empty(), Optional.of(true));
            case Absent absent -> absent(name, absent, cluster);
        };
    }

    /** A VM as it stands in a list. */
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
            Optional<LockstepStatistics> lockstep,
            Optional<Boolean> current) {
        var vm = state.vm();
        var spec = vm.spec();
        return new VmView(
                spec.name(),
                Optional.of(vm.desired()),
                VmExplanation.name(state),
                VmExplanation.protection(state, cluster),
                primary(state),
                RunRights.secondary(state).map(RunRight::server),
                vm.migrationTarget(),
                progress(state, cluster),
                DiskJobConflicts.describeBlockingJobs(state, cluster).map(TransferProgress::queued),
                Optional.ofNullable(cluster.estimates().queuePositions().get(spec.name()))
                        .filter(_ -> state instanceof Starting),
                lockstep,
                vm.epoch().value(),
                VmExplanation.of(state, cluster),
                vm.problem().map(Vm.Problem::description),
                current,
                spec.address(),
                vm.failoverCount(),
                vm.failures(),
                vm.deleting(),
                Optional.of(spec),
                List.of());
    }

    /** Adds that the VM's disk copies differ, if its server says so. */
    VmView withProblemsFrom(NodeReport report) {
        return report.problems().stream()
                .filter(concern -> concern.id().equals(Concern.copiesDifferId(name)))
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

    /** Adds the copy that the VM waits for, if it is among these. */
    VmView withTransferFrom(Map<VmName, TransferProgress> transfers) {
        var activeTransfer = Optional.ofNullable(transfers.get(name));
        return withTransfer(activeTransfer.or(() -> transfer))
                .withExplanation(explanation + activeTransfer.map(TransferProgress::messageSuffix).orElse(""));
    }

    /** Adds to the explanation that the guest agent has let the clock lose so much. */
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
                VmExplanation.name(state),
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
                List.of());
    }

    private static Optional<ServerName> primary(Present state) {
        return switch (state) {
            case Starting s -> Optional.of(s.runRight().server());
            case Running s -> Optional.of(s.runRight().server());
            case Pairing s -> Optional.of(s.runRight().server());
            case Syncing s -> Optional.of(s.primary().server());
            case Lockstep s -> Optional.of(s.primary().server());
            case GoingSolo s -> Optional.of(s.winner().server());
            case Stopping s -> Optional.of(s.runRight().server());
            // FailingOver: whether the lost server still runs it is exactly what is not known.
            case Stopped _, Waiting _, Placing _, FailingOver _, BackingOff _ -> Optional.empty();
        };
    }

    private static Optional<Progress> progress(Present state, ClusterView cluster) {
        return state instanceof Syncing syncing
                ? Optional.of(
                        new Progress(
                                syncing.stage(),
                                syncing.percent(),
                                Optional.ofNullable(
                                                cluster.estimates().remainingSyncTimes().get(syncing.vm().spec().name()))
                                        .map(Duration::toSeconds)))
                : Optional.empty();
    }
}
