package dev.belay.decision.drill;

import dev.belay.model.WireName;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.VmForecast;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Phrases;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A server is cut off from all other nodes on purpose, for a while. What becomes of its VMs is
 * decided as ever, and stands here beside the forecast.
 *
 * @param startedAt wall time, for people
 * @param wasIsolationDetected whether the others have noticed that it is away
 * @param vmResults of the VMs that the forecast names
 */
public record Drill(
        ServerName server, Instant startedAt, Stage stage, boolean wasIsolationDetected, List<VmResult> vmResults) {
    /** How far a drill is. */
    public enum Stage {
        /** The server is cut off, unless it could not be. */
        CUT,
        /** The server hears the others again, and joins them. */
        RETURNING,
        /** The drill is over, and the server is there again. */
        BACK,
        /** The drill is over, and somebody has to look after the server. */
        AWAY;

        public boolean isOver() {
            return this == BACK || this == AWAY;
        }
    }

    /**
     * One VM in it.
     *
     * @param initialRunRight under which right it ran when the drill began
     * @param initialSecondary that of its second copy
     * @param initialFailoverCount how many it had been through
     * @param measurement what became of it; empty: nothing yet, or nobody wants it to run any more
     */
    public record VmResult(
            VmForecast forecast,
            Optional<RunRight> initialRunRight,
            Optional<RunRight> initialSecondary,
            int initialFailoverCount,
            Optional<Measurement> measurement) {
        private static VmResult of(VmForecast forecast, Present vm) {
            return new VmResult(
                    forecast,
                    RunRights.current(vm),
                    RunRights.secondary(vm),
                    vm.vm().failoverCount(),
                    Optional.empty());
        }

        private VmResult with(Measurement actual) {
            return new VmResult(forecast, initialRunRight, initialSecondary, initialFailoverCount, Optional.of(actual));
        }

        private boolean deviatesFromForecast() {
            return measurement.filter(actual -> actual.outcome() != forecast.outcome()).isPresent();
        }

        /** Whether the VM goes on without the server, as far as it has to. */
        private boolean runsWithout(Present vm, ServerName isolatedServer) {
            boolean isRunning =
                    switch (vm) {
                        case VmState.Running _,
                                VmState.Pairing _,
                                VmState.Syncing _,
                                VmState.Lockstep _ ->
                                vm.vm().failover().isEmpty();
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
                    && Stream.concat(RunRights.current(vm).stream(), RunRights.secondary(vm).stream())
                            .map(RunRight::server)
                            .noneMatch(isolatedServer::equals);
        }

        private Measurement measure(Present vm) {
            var runRight = RunRights.current(vm).filter(_ -> !RunRights.isDownOrFailingOver(vm));
            return new Measurement(
                    runRight.map(this::outcome).orElse(Outcome.STAYS_DOWN),
                    runRight.map(RunRight::server),
                    vm.vm().reports().stream()
                            .filter(report -> report.number() > initialFailoverCount)
                            .flatMap(report -> report.duration().stream())
                            .findFirst()
                            .map(Duration::toMillis));
        }

        /** A VM that has booted has a right that nobody had before. */
        private Outcome outcome(RunRight currentRunRight) {
            return initialRunRight.filter(currentRunRight::equals).isPresent()
                    ? Outcome.RUNS_ON
                    : initialSecondary.filter(currentRunRight::equals).isPresent() ? Outcome.TAKEN_OVER : Outcome.BOOTS;
        }
    }

    /**
     * What became of a VM.
     *
     * @param server the one that runs it; empty: none
     * @param recoveryMs from the first sign of the failure to the VM running again; empty: its guest
     *     noticed nothing that was reported
     */
    public record Measurement(Outcome outcome, Optional<ServerName> server, @WireName("afterMs") Optional<Long> recoveryMs) {}

    public Drill {
        vmResults = List.copyOf(vmResults);
    }

    /** Why a server cannot be cut off now; a sentence. Empty: nothing would stay down. */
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
            // VMs would lose their second copies, and get no new ones.
            return Optional.of(
                    "Cannot run a drill while %s"
                            .formatted(cluster.view().disarmPeriod().get().describe()));
        }
        var offlineNodes =
                cluster.nodes().stream()
                        .filter(other -> other.status().isLost())
                        .map(other -> other.name().value())
                        .collect(Collectors.joining(" and "));
        if (!offlineNodes.isEmpty()) {
            return Optional.of(
                    "Cannot run a drill with %s offline: a drill tests one failure at a time"
                            .formatted(offlineNodes));
        }
        return cluster.view()
                .votes()
                .quorumLossWarning(node.name())
                .or(() ->
                        forecast.vmForecasts().stream()
                                .filter(prediction -> prediction.server().isEmpty())
                                .findFirst()
                                .map(prediction ->
                                        "%s. VM %s: %s"
                                                .formatted(
                                                        forecast.summary(),
                                                        prediction.vm(),
                                                        prediction.explanation())));
    }

    /**
     * The drill as it begins.
     *
     * @param vms all that there are
     */
    public static Drill start(Forecast forecast, Collection<Present> vms, Instant at) {
        return new Drill(
                forecast.server(),
                at,
                Stage.CUT,
                false,
                forecast.vmForecasts().stream()
                        .flatMap(
                                prediction -> find(prediction.vm(), vms).stream().map(vm -> VmResult.of(prediction, vm)))
                        .toList());
    }

    private static Optional<Present> find(VmName name, Collection<Present> vms) {
        return vms.stream().filter(vm -> vm.vm().spec().name().equals(name)).findFirst();
    }

    /**
     * The same drill after one more look at the cluster.
     *
     * @param isReconnected whether the server hears the others again
     * @param isTimedOut whether nobody waits for it any longer
     */
    public Drill update(ObservedCluster cluster, boolean isReconnected, boolean isTimedOut) {
        if (!cluster.isCurrent() && !isTimedOut) {
            return this;
        }
        var node = cluster.nodes().stream().filter(candidate -> candidate.name().equals(server)).findFirst();
        boolean isLost = node.filter(candidate -> !candidate.status().isLost()).isEmpty();
        return new Drill(
                server,
                startedAt,
                isReconnected ? stageAfterIsolation(node, isLost, isTimedOut) : stage,
                wasIsolationDetected || isLost,
                stage == Stage.CUT
                        ? vmResults.stream().map(vmResult -> update(vmResult, cluster, isReconnected)).toList()
                        : vmResults);
    }

    private static Stage stageAfterIsolation(
            Optional<ObservedNode> node, boolean isLost, boolean isTimedOut) {
        if (!isLost) {
            return Stage.BACK;
        }
        return isTimedOut || node.filter(Drill::isPoweredOff).isPresent()
                ? Stage.AWAY
                : Stage.RETURNING;
    }

    private static boolean isPoweredOff(ObservedNode node) {
        return node.state() instanceof ServerState.Fenced fenced
                && fenced.proof().kind() == FencingProof.Kind.AGENT;
    }

    /**
     * @param isFinalCheck whether what holds now is what became of the VM
     */
    private VmResult update(VmResult vmResult, ObservedCluster cluster, boolean isFinalCheck) {
        return find(vmResult.forecast().vm(), cluster.vms())
                .filter(vm -> vmResult.measurement().isEmpty() && vm.vm().shouldRun())
                .filter(vm -> isFinalCheck || vmResult.runsWithout(vm, server))
                .map(vm -> vmResult.with(vmResult.measure(vm)))
                .orElse(vmResult);
    }

    /** Whether all went as the forecast said, and the server is back. */
    public boolean isAsForecast() {
        return stage != Stage.AWAY && vmsMatchedForecast();
    }

    /** Whether all went as the forecast said for the VMs, wherever the server is now. */
    public boolean vmsMatchedForecast() {
        return wasIsolationDetected && vmResults.stream().noneMatch(VmResult::deviatesFromForecast);
    }

    /** How far it is, or how it went; without a full stop. */
    public String summary() {
        return switch (stage) {
            case CUT ->
                    vmResults.isEmpty()
                            ? "%s is isolated, and no VM is affected".formatted(server)
                            : "%s is isolated. Results so far: %d of %s"
                                    .formatted(
                                            server,
                                            vmResults.stream()
                                                    .filter(vmResult -> vmResult.measurement().isPresent())
                                                    .count(),
                                            Phrases.count(vmResults.size(), "VM"));
            case RETURNING -> server + " is no longer isolated and is rejoining";
            case BACK -> describeResult();
            case AWAY ->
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
                : "The drill did not go as predicted for " + Phrases.list(deviatingVms);
    }

    /** The same for somebody who sees some VMs only. */
    public Drill restrictedTo(Predicate<VmName> isVisible) {
        return new Drill(
                server,
                startedAt,
                stage,
                wasIsolationDetected,
                vmResults.stream().filter(vmResult -> isVisible.test(vmResult.forecast().vm())).toList());
    }
}
