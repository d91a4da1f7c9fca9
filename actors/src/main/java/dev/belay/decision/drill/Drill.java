package dev.belay.decision.drill;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Phrases;
import dev.belay.decision.status.VmForecast;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.HealthCheck;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A failover drill, in which one server is deliberately isolated from all other nodes for a while.
 * Its VMs fail over through the normal logic. This record compares the results with the forecast,
 * Belay's prediction of what happens to each VM.
 *
 * @param startedAt wall-clock time, for display only
 * @param wasIsolationDetected whether the other nodes have detected the server's absence
 */
public record Drill(
        ServerName server,
        Instant startedAt,
        Stage stage,
        boolean wasIsolationDetected,
        List<VmResult> vmResults) {
    /** The progress of a drill. The constant names are part of the API. */
    public enum Stage {
        /** The server is cut off from the other nodes (or the attempt to cut it off has failed). */
        @WireName("CUT")
        ISOLATED,
        /** The isolation has been lifted, and the server is rejoining. */
        @WireName("RETURNING")
        REJOINING,
        /** The drill has ended, and the server has rejoined. */
        @WireName("BACK")
        REJOINED,
        /** The drill has ended, but the server has not rejoined and needs an operator. */
        @WireName("AWAY")
        REJOIN_FAILED;

        public boolean isOver() {
            return this == REJOINED || this == REJOIN_FAILED;
        }
    }

    /**
     * The predicted and actual outcome for one VM.
     *
     * @param initialReplicaId identifies the process that ran the VM when the drill started
     * @param initialSecondary identifies the VM's secondary or disk mirror when the drill started
     * @param measurement empty until the outcome is known, or if the VM is no longer supposed to
     *     run
     */
    public record VmResult(
            VmForecast forecast,
            Optional<ReplicaId> initialReplicaId,
            Optional<ReplicaId> initialSecondary,
            int initialFailoverCount,
            Optional<Measurement> measurement) {
        private static VmResult of(VmForecast forecast, Present vmState) {
            return new VmResult(
                    forecast,
                    ReplicaIds.current(vmState),
                    ReplicaIds.secondary(vmState),
                    vmState.vm().failoverCount(),
                    Optional.empty());
        }

        private VmResult withMeasurement(Measurement actual) {
            return new VmResult(
                    forecast,
                    initialReplicaId,
                    initialSecondary,
                    initialFailoverCount,
                    Optional.of(actual));
        }

        private boolean isBootingIn(ObservedCluster cluster) {
            return measurement.isEmpty()
                    && findVm(forecast.vm(), cluster.vms())
                            .filter(GuestChecks::isBooting)
                            .isPresent();
        }

        /** A guest that was not restarted may have failed its check before the drill. */
        private boolean awaitsGuest(Present vmState) {
            return ReplicaIds.current(vmState)
                            .map(this::outcome)
                            .equals(Optional.of(Outcome.RESTARTS))
                    && (GuestChecks.isBooting(vmState) || HealthRestarts.isFailing(vmState.vm()));
        }

        private boolean deviatesFromForecast() {
            return measurement.filter(actual -> actual.outcome() != forecast.outcome()).isPresent();
        }

        /** Returns whether the VM is running and no longer depends on the isolated server. */
        private boolean isRunningWithout(Present vmState, ServerName isolatedServer) {
            boolean isRunning =
                    switch (vmState) {
                        case VmState.Running _,
                                VmState.Pairing _,
                                VmState.Syncing _,
                                VmState.Lockstep _ ->
                                vmState.vm().failover().isEmpty();
                        case VmState.Stopped _,
                                VmState.Waiting _,
                                VmState.Placing _,
                                VmState.Starting _,
                                VmState.GoingSolo _,
                                VmState.Stopping _,
                                VmState.FailingOver _,
                                VmState.BackingOff _ ->
                                false;
                    };
            return isRunning
                    && !awaitsGuest(vmState)
                    && Stream.concat(
                                    ReplicaIds.current(vmState).stream(),
                                    ReplicaIds.secondary(vmState).stream())
                            .map(ReplicaId::server)
                            .noneMatch(isolatedServer::equals);
        }

        private Measurement measure(Present vmState) {
            var replicaId =
                    ReplicaIds.current(vmState)
                            .filter(_ ->
                                    !ReplicaIds.isDownOrFailingOver(vmState)
                                            && !awaitsGuest(vmState));
            return new Measurement(
                    replicaId.map(this::outcome).orElse(Outcome.STAYS_DOWN),
                    replicaId.map(ReplicaId::server),
                    vmState.vm().failoverReports().stream()
                            .filter(report -> report.number() > initialFailoverCount)
                            .flatMap(report -> report.duration().stream())
                            .findFirst()
                            .map(Duration::toMillis));
        }

        private Outcome outcome(ReplicaId currentReplicaId) {
            return initialReplicaId.filter(currentReplicaId::equals).isPresent()
                    ? Outcome.KEEPS_RUNNING
                    : initialSecondary.filter(currentReplicaId::equals).isPresent()
                            ? Outcome.TAKEN_OVER
                            : Outcome.RESTARTS;
        }
    }

    /**
     * The observed outcome for a VM.
     *
     * @param server the server that runs the VM, or empty if it is down
     * @param recoveryMs the time from the first sign of failure until the VM ran again, or empty if
     *     no interruption was reported
     */
    public record Measurement(
            Outcome outcome,
            Optional<ServerName> server,
            @WireName("afterMs") Optional<Long> recoveryMs) {}

    public Drill {
        vmResults = List.copyOf(vmResults);
    }

    /** Returns the reason why the server cannot be isolated now, or empty if a drill is safe. */
    public static Optional<String> refusalReason(
            ObservedNode node, ObservedCluster cluster, Forecast forecast) {
        if (!cluster.isCurrent()) {
            return Optional.of("The node that received this request may have lost quorum");
        }
        if (node.status() != ObservedNode.Status.UP) {
            return Optional.of(
                    "A drill requires a server that is up. %s".formatted(node.explanation()));
        }
        if (cluster.view().disarmPeriod().isPresent()) {
            // While automatic failover is disarmed (disabled), the cluster would not replace the
            // mirrors and secondaries that VMs lose in the drill.
            return Optional.of(
                    "Cannot run a drill while %s"
                            .formatted(cluster.view().disarmPeriod().get().describe()));
        }
        var offlineNodeNames =
                cluster.nodes().stream()
                        .filter(other -> other.status().isLost())
                        .map(other -> other.name().value())
                        .collect(joining(" and "));
        if (!offlineNodeNames.isEmpty()) {
            return Optional.of(
                    "Cannot run a drill with %s offline: a drill tests one failure at a time"
                            .formatted(offlineNodeNames));
        }
        return cluster.view()
                .quorum()
                .quorumLossWarning(node.name())
                .or(() ->
                        forecast.vmForecasts().stream()
                                .filter(vmForecast -> vmForecast.server().isEmpty())
                                .findFirst()
                                .map(vmForecast ->
                                        "%s. VM %s: %s"
                                                .formatted(
                                                        forecast.summary(),
                                                        vmForecast.vm(),
                                                        vmForecast.explanation())));
    }

    public static Drill start(Forecast forecast, Collection<Present> vms, Instant at) {
        return new Drill(
                forecast.server(),
                at,
                Stage.ISOLATED,
                false,
                forecast.vmForecasts().stream()
                        .flatMap(vmForecast ->
                                findVm(vmForecast.vm(), vms).stream()
                                        .map(vmState -> VmResult.of(vmForecast, vmState)))
                        .toList());
    }

    private static Optional<Present> findVm(VmName name, Collection<Present> vms) {
        return vms.stream().filter(vmState -> vmState.name().equals(name)).findFirst();
    }

    /**
     * Returns this drill, updated from a new observation of the cluster.
     *
     * @param isReconnected whether the isolation has been lifted
     * @param isTimedOut whether the caller has stopped waiting for the server to rejoin
     */
    public Drill update(ObservedCluster cluster, boolean isReconnected, boolean isTimedOut) {
        if (!cluster.isCurrent() && !isTimedOut) {
            return this;
        }
        var node =
                cluster.nodes().stream()
                        .filter(candidate -> candidate.name().equals(server))
                        .findFirst();
        boolean isServerLost = node.filter(candidate -> !candidate.status().isLost()).isEmpty();
        var results =
                vmResults.stream()
                        .map(vmResult ->
                                measureIfSettled(vmResult, cluster, isReconnected, isTimedOut))
                        .toList();
        var nextStage = isReconnected ? stageAfterIsolation(node, isServerLost, isTimedOut) : stage;
        boolean awaitsGuests = results.stream().anyMatch(result -> result.isBootingIn(cluster));
        return new Drill(
                server,
                startedAt,
                nextStage.isOver() && awaitsGuests ? Stage.REJOINING : nextStage,
                wasIsolationDetected || isServerLost,
                results);
    }

    /** Returns how much longer than the isolation the drill may have to wait for its guests. */
    public Duration bootAllowance(ObservedCluster cluster) {
        return Duration.ofSeconds(
                vmResults.stream()
                        .filter(result -> result.isBootingIn(cluster))
                        .flatMap(result -> findVm(result.forecast().vm(), cluster.vms()).stream())
                        .flatMap(vm -> vm.spec().healthCheck().stream())
                        .mapToInt(HealthCheck::bootLimitSeconds)
                        .max()
                        .orElse(0));
    }

    private static Stage stageAfterIsolation(
            Optional<ObservedNode> node, boolean isServerLost, boolean isTimedOut) {
        if (!isServerLost) {
            return Stage.REJOINED;
        }
        return isTimedOut || node.filter(Drill::isPoweredOff).isPresent()
                ? Stage.REJOIN_FAILED
                : Stage.REJOINING;
    }

    private static boolean isPoweredOff(ObservedNode node) {
        return node.state() instanceof ServerState.Fenced fenced
                && fenced.proof().kind() == FencingProof.Kind.AGENT;
    }

    /**
     * Records a VM's outcome once it has recovered, or when the isolation ends. A booting guest has
     * until its health check passes or fails.
     */
    private VmResult measureIfSettled(
            VmResult vmResult,
            ObservedCluster cluster,
            boolean hasIsolationEnded,
            boolean isTimedOut) {
        return findVm(vmResult.forecast().vm(), cluster.vms())
                .filter(vmState -> vmResult.measurement().isEmpty() && vmState.vm().shouldRun())
                .filter(vmState ->
                        (hasIsolationEnded && (isTimedOut || !GuestChecks.isBooting(vmState)))
                                || vmResult.isRunningWithout(vmState, server))
                .map(vmState -> vmResult.withMeasurement(vmResult.measure(vmState)))
                .orElse(vmResult);
    }

    /**
     * Like {@link #vmsMatchedForecast}, but returns false if the drill ended without the server
     * rejoining.
     */
    public boolean matchesForecast() {
        return stage != Stage.REJOIN_FAILED && vmsMatchedForecast();
    }

    public boolean vmsMatchedForecast() {
        return wasIsolationDetected && vmResults.stream().noneMatch(VmResult::deviatesFromForecast);
    }

    /** Describes the progress or result, without a trailing period. */
    public String summary() {
        return switch (stage) {
            case ISOLATED ->
                    vmResults.isEmpty()
                            ? "%s is isolated, and no VM is affected".formatted(server)
                            : "%s is isolated. Results so far: %d of %s"
                                    .formatted(
                                            server,
                                            vmResults.stream()
                                                    .filter(vmResult ->
                                                            vmResult.measurement().isPresent())
                                                    .count(),
                                            Phrases.count(vmResults.size(), "VM"));
            case REJOINING ->
                    server
                            + " is no longer isolated. Waiting for it to rejoin, and for any booting guests";
            case REJOINED -> describeResult();
            case REJOIN_FAILED ->
                    "%s. %s has not rejoined: check the server, and power it on if its fence agent powered it off"
                            .formatted(describeResult(), server);
        };
    }

    private String describeResult() {
        if (!wasIsolationDetected) {
            return "No node detected the isolation of %s, so failover was not tested"
                    .formatted(server);
        }
        var deviatingVms =
                vmResults.stream()
                        .filter(VmResult::deviatesFromForecast)
                        .map(vmResult -> vmResult.forecast().vm())
                        .toList();
        return deviatingVms.isEmpty()
                ? "The drill went as predicted"
                : "The drill did not go as predicted for " + Phrases.joinNames(deviatingVms);
    }

    /** Returns a copy without the VMs that the user is not allowed to see. */
    public Drill restrictedTo(Predicate<VmName> isVisible) {
        return new Drill(
                server,
                startedAt,
                stage,
                wasIsolationDetected,
                vmResults.stream()
                        .filter(vmResult -> isVisible.test(vmResult.forecast().vm()))
                        .toList());
    }
}
