package dev.belay.decision.status;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.vm.explanation.OnlyCopyExplanation;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Predicts what would happen if a node failed now. It runs the real state machines on copies of
 * their state, executes none of their actions, and assumes that servers complete every request.
 *
 * <p>An affected VM restarts elsewhere, is taken over by its secondary, loses only its secondary,
 * is paused, or stays down.
 */
public final class FailureForecaster {
    /** Added to a lock lease until this cluster has had a failover of its own. */
    private static final long TYPICAL_RESTART_MS = 5000;

    private final ObservedNode failedNode;
    private final ObservedCluster cluster;
    private final Instant now;
    private final Map<VmName, List<VmInput>> notificationsByVm = new HashMap<>();
    private final Optional<Long> longestRestartMs;
    private final Optional<Long> longestTakeoverMs;

    private final VmSimulation simulation;

    private FailureForecaster(ObservedNode failedNode, ObservedCluster cluster, Instant now) {
        this.failedNode = failedNode;
        this.cluster = cluster;
        this.now = now;
        simulation = new VmSimulation(viewAfterFailure(simulateServerFailure()), now);
        longestRestartMs = longestFailoverMs(cluster, false);
        longestTakeoverMs = longestFailoverMs(cluster, true);
    }

    /**
     * Forecasts the node's failure. The wall-clock time {@code now} does not affect any decision.
     */
    public static Forecast forecast(ObservedNode node, ObservedCluster cluster, Instant now) {
        return forecast(node, cluster, now, _ -> true);
    }

    /**
     * Describes only the VMs that a user may see. Their outcomes still account for the memory that
     * hidden VMs would use.
     */
    public static Forecast forecast(
            ObservedNode node, ObservedCluster cluster, Instant now, Predicate<VmName> isVisible) {
        var visibleVms = cluster.vms().stream().filter(vm -> isVisible.test(vm.name())).toList();
        var quorum = cluster.view().quorum();
        if (node.status().isLost()) {
            return Forecast.alreadyDown(node.name(), node.explanation());
        }
        var quorumWarning = quorum.quorumLossWarning(node.name());
        if (quorumWarning.isPresent()) {
            return Forecast.quorumLost(
                    node.name(),
                    quorumWarning.get(),
                    pausedVmForecasts(visibleVms, node, cluster),
                    visibleVms.stream().anyMatch(vm -> runsWithoutQuorum(vm, node, cluster)));
        }
        return Forecast.of(
                node.name(),
                new FailureForecaster(node, cluster, now)
                        .forecastAffectedVms().stream()
                                .filter(forecast -> isVisible.test(forecast.vm()))
                                .toList(),
                visibleVms.stream()
                        .map(vm -> VmCondition.of(vm, cluster.view()))
                        .anyMatch(Set.of(VmCondition.DOWN, VmCondition.POSSIBLY_DOWN)::contains));
    }

    private static boolean runsWithoutQuorum(
            Present vmState, ObservedNode failedNode, ObservedCluster cluster) {
        return (VmCondition.of(vmState, cluster.view()).isUp()
                        || VmCondition.isGuestStalled(vmState, cluster.view()))
                && OnlyCopy.replica(vmState)
                        .filter(replica -> !replica.server().equals(failedNode.name()))
                        .isPresent();
    }

    private static boolean endsWith(
            ObservedNode failedNode, Present vmState, ObservedCluster cluster) {
        return !(vmState instanceof Lockstep)
                && ReplicaIds.current(vmState)
                        .filter(replica -> !replica.server().equals(failedNode.name()))
                        .flatMap(replica -> cluster.view().server(replica.server()))
                        .filter(ServerView::acceptsWork)
                        .isEmpty();
    }

    private static List<VmForecast> pausedVmForecasts(
            List<Present> vms, ObservedNode node, ObservedCluster cluster) {
        return vms.stream()
                .map(VmEventHandler::ignoringReboot)
                .filter(vmState -> vmState.vm().shouldRun())
                .filter(vmState -> !runsWithoutQuorum(vmState, node, cluster))
                .map(vmState ->
                        new VmForecast(
                                vmState.name(),
                                endsWith(node, vmState, cluster)
                                        ? Outcome.STAYS_DOWN
                                        : Outcome.PAUSES,
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty(),
                                describeWithoutQuorum(vmState, node, cluster)))
                .toList();
    }

    private static String describeWithoutQuorum(
            Present vmState, ObservedNode node, ObservedCluster cluster) {
        if (OnlyCopy.isOn(vmState, node.name())) {
            return "Down until %s and quorum are back.".formatted(node.name());
        }
        if (OnlyCopyExplanation.isUnreachable(vmState, cluster.view())) {
            return "It can run only on %s, which is not responding. If that is only cut off, the VM keeps running there."
                    .formatted(OnlyCopy.replica(vmState).orElseThrow().server());
        }
        return endsWith(node, vmState, cluster)
                ? "Down until quorum is back."
                : describePause(vmState.spec());
    }

    private static String describePause(VmSpec spec) {
        if (spec.runsOnXen()) {
            return "Killed, because a Xen guest cannot pause. It restarts when quorum is restored.";
        }
        return spec.locksSharedFile()
                ? "Paused until quorum is restored. It reboots if that takes longer than belay.lease.shared-disk-pause."
                : "Paused until quorum is restored.";
    }

    private List<VmForecast> forecastAffectedVms() {
        return cluster.vms().stream()
                .map(VmEventHandler::ignoringReboot)
                .filter(vmState -> vmState.vm().shouldRun() && isAffected(vmState))
                .sorted(VmSimulation.PLACEMENT_ORDER)
                .map(this::forecastVm)
                .toList();
    }

    private boolean isAffected(Present vmState) {
        return ReplicaIds.all(vmState).stream().map(Optional::of).anyMatch(this::isOnFailedNode);
    }

    private boolean isOnFailedNode(Optional<ReplicaId> replicaId) {
        return replicaId.filter(replica -> replica.server().equals(failedNode.name())).isPresent();
    }

    /** Runs the server's state machine through a failure, and collects its notifications to VMs. */
    private ServerState simulateServerFailure() {
        var state = failedNode.state();
        var incarnation =
                state instanceof ServerState.Registered registered
                        ? registered.server().incarnation()
                        : Incarnation.NONE;
        var serverLost = serverLostInput(incarnation);
        for (var serverInput :
                List.of(
                        serverLost,
                        new ServerInput.LeaseExpired(
                                incarnation, serverLost.suspicionId(), "", Optional.of(serverLost)),
                        new ServerInput.LeaseExpired(
                                incarnation,
                                ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                                "lease expired",
                                Optional.empty()))) {
            if (ServerStateMachine.decide(failedNode.name(), state, now, serverInput)
                    instanceof Accepted<ServerEvent, ServerAction>(var events, var actions)) {
                for (var event : events) {
                    state = ServerEventApplier.apply(state, event);
                }
                for (var action : actions) {
                    if (action instanceof ServerAction.NotifyVm(var vm, var input)) {
                        notificationsByVm.computeIfAbsent(vm, _ -> new ArrayList<>()).add(input);
                    }
                }
            }
        }
        return state;
    }

    private ServerInput.Lost serverLostInput(Incarnation incarnation) {
        var otherServers =
                cluster.view().servers().stream()
                        .filter(server -> server.live() && !server.name().equals(failedNode.name()))
                        .toList();
        long respondingCount = otherServers.stream().filter(ServerView::acceptsWork).count();
        int unresponsiveCount = 1 + otherServers.size() - (int) respondingCount;
        return new ServerInput.Lost(
                incarnation,
                List.of(),
                unresponsiveCount,
                unresponsiveCount + (int) respondingCount,
                cluster.view().disarmPeriod().isEmpty(),
                isFencingFutile(),
                ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                1);
    }

    private boolean isFencingFutile() {
        var states = new HashMap<VmName, VmState>();
        cluster.vms().forEach(vm -> states.put(vm.name(), vm));
        return ServerState.asLive(failedNode.state())
                .filter(live ->
                        FutileFencing.isFutile(
                                live,
                                vm -> states.getOrDefault(vm, VmEventHandler.INITIAL_STATE),
                                member -> !isServerResponding(member)))
                .isPresent();
    }

    private boolean isServerResponding(ReplicaId member) {
        return cluster.view().server(member.server()).filter(ServerView::acceptsWork).isPresent();
    }

    private ClusterView viewAfterFailure(ServerState state) {
        boolean isFenced = ServerState.asLive(state).isEmpty();
        return cluster.view()
                .server(failedNode.name())
                .map(server ->
                        cluster.view()
                                .withServer(
                                        server.withLive(!isFenced)
                                                .withReachable(false)
                                                .withFencingSuspended(
                                                        state instanceof ServerState.Live live
                                                                && live.fencingSuspension()
                                                                        .isPresent())
                                                .withFreeMiB(0)))
                .orElse(cluster.view())
                .withShortages(Map.<VmName, ClusterView.Shortage>of())
                .withQuorum(cluster.view().quorum().withResponding(failedNode.name(), false));
    }

    private VmForecast forecastVm(Present vmState) {
        var name = vmState.name();
        VmState next = vmState;
        // The surviving member of a lockstep pair detects the failure first.
        if (vmState instanceof Lockstep pair) {
            var failedMember =
                    isOnFailedNode(Optional.of(pair.primary())) ? pair.primary() : pair.secondary();
            var survivor = pair.peerOf(failedMember);
            // A detached secondary cannot take over, and must wait until the primary is fenced.
            if (isServerResponding(survivor)
                    && !(survivor.equals(pair.secondary())
                            && PairDisks.isDetached(pair.vm(), survivor))) {
                next =
                        simulation.applyInput(
                                next,
                                new VmInput.PeerLost(survivor, failedMember, "its server is down"));
            }
        }
        for (var input : notificationsByVm.getOrDefault(name, List.of())) {
            next = simulation.applyInput(next, input);
        }
        if (next instanceof VmState.GoingSolo solo
                && PairDisks.isDetached(solo.vm(), solo.winner())) {
            // A survivor whose files no longer work is killed.
            next =
                    simulation.applyInput(
                            new VmState.Running(solo.vm(), solo.winner()), new VmInput.Tick());
        }
        next = confirmPowerOffIfFenceAgentWould(next);
        boolean waitsForDependencies =
                next instanceof VmState.Waiting
                        && !StartOrder.pendingDependencies(vmState.spec(), simulation.view())
                                .isEmpty();
        if (waitsForDependencies) {
            next =
                    simulation.applyInput(
                            next, new VmInput.PriorityWaitElapsed(vmState.vm().epoch()));
        }
        boolean restarts = next instanceof Placing;
        if (next instanceof VmState.Stopping stopping
                && !stopping.restartElsewhere()
                && PairDisks.isDetached(stopping.vm(), stopping.replicaId())) {
            // The guest ends with its peer, and starts again on its repaired disk.
            next =
                    simulation.applyInput(
                            next,
                            new VmInput.ReplicaGone(
                                    stopping.replicaId(), VmInput.Cause.STOPPED, "killed"));
            restarts = true;
        }
        next = simulation.simulateServerReplies(next);
        var diskFault = forecastDiskFault(vmState, next);
        if (diskFault.isPresent()) {
            return diskFault.get();
        }
        var finalServer =
                ReplicaIds.current(next)
                        .map(ReplicaId::server)
                        .filter(server -> !server.equals(failedNode.name()));
        var outcome =
                finalServer.isEmpty()
                        ? Outcome.STAYS_DOWN
                        : restarts
                                ? Outcome.RESTARTS
                                : isOnFailedNode(ReplicaIds.current(vmState))
                                        ? Outcome.TAKEN_OVER
                                        : Outcome.KEEPS_RUNNING;
        var lockLease =
                outcome == Outcome.RESTARTS && vmState.spec().locksSharedFile()
                        ? vmState.vm().sharedDisks().lockLease()
                        : Duration.ZERO;
        return new VmForecast(
                name,
                outcome,
                finalServer,
                next instanceof Pairing pairing
                        ? Optional.of(pairing.candidate())
                        : Optional.empty(),
                expectedRecoveryMs(outcome, vmState.vm())
                        .or(() ->
                                Optional.of(TYPICAL_RESTART_MS).filter(_ -> lockLease.isPositive()))
                        // An earlier failover may have included the wait already.
                        .map(millis ->
                                millis < lockLease.toMillis()
                                        ? millis + lockLease.toMillis()
                                        : millis)
                        .map(millis ->
                                millis
                                        + (waitsForDependencies
                                                ? StartOrder.BOOT_TIME.toMillis()
                                                : 0)),
                VmExplanation.of(next, simulation.view())
                        + (lockLease.isPositive()
                                ? " It first waits about %d s for the NFS server to release its locks."
                                        .formatted(lockLease.toSeconds())
                                : "")
                        + placementNotes(
                                vmState.spec(), finalServer, restarts && waitsForDependencies));
    }

    /** A guest that is left with only a failed disk completes no further request. */
    private Optional<VmForecast> forecastDiskFault(Present before, VmState after) {
        if (!(after instanceof Present present) || !present.spec().isMirrored()) {
            return Optional.empty();
        }
        var view = simulation.view();
        var vm = present.vm();
        return ReplicaIds.current(after)
                .filter(replica -> !replica.server().equals(failedNode.name()))
                .filter(replica -> PairDisks.isUnreadable(vm, replica, view))
                .map(replica -> {
                    boolean hangs = PairDisks.onlyHangs(vm, replica, view);
                    boolean keepsMemory =
                            before instanceof Lockstep
                                    || ReplicaIds.current(before).equals(Optional.of(replica));
                    return new VmForecast(
                            present.name(),
                            hangs && keepsMemory ? Outcome.PAUSES : Outcome.STAYS_DOWN,
                            Optional.empty(),
                            Optional.empty(),
                            Optional.empty(),
                            hangs
                                    ? "It would wait until the disk on server %s responds again."
                                            .formatted(replica.server())
                                    : "It would be left without a usable disk copy, because %s."
                                            .formatted(
                                                    PairDisks.fault(vm, replica, view)
                                                            .orElseThrow()));
                });
    }

    /** A VM on a block device has a hazard unless its server has a fence agent. */
    private VmState confirmPowerOffIfFenceAgentWould(VmState state) {
        return state instanceof VmState.FailingOver failingOver
                        && LateWrites.blockDevice(failingOver.spec()).isPresent()
                        && LateWrites.hazard(failingOver.vm()).isEmpty()
                ? simulation.applyInput(
                        state,
                        new VmInput.FenceProved(
                                failedNode.name(),
                                failingOver.lostReplica().incarnation(),
                                new FencingProof(FencingProof.Kind.AGENT, "powered off", now)))
                : state;
    }

    private String placementNotes(
            VmSpec spec, Optional<ServerName> finalServer, boolean waitsForDependencies) {
        return (waitsForDependencies ? " It first waits for the VMs that start before it." : "")
                + (finalServer
                                .filter(server ->
                                        simulation.view().antiAffinityConflicts(spec, server) > 0)
                                .isPresent()
                        ? " Until you run belay spread, it shares that server with a VM that it should stay apart from."
                        : "");
    }

    private Optional<Long> expectedRecoveryMs(Outcome outcome, Vm vm) {
        return switch (outcome) {
            case RESTARTS ->
                    failoverMs(vm)
                            .filter(_ -> GuestChecks.isExpectedToPass(vm))
                            .max(Comparator.naturalOrder())
                            .or(() -> longestRestartMs);
            case TAKEN_OVER -> longestTakeoverMs;
            case KEEPS_RUNNING, STAYS_DOWN, PAUSES -> Optional.empty();
        };
    }

    /**
     * Returns the duration of the longest unplanned failover to another server, among either the
     * lockstep VMs or all other VMs. The boot time of one guest says nothing about another, so only
     * the quickest of those with a health check counts.
     */
    private static Optional<Long> longestFailoverMs(
            ObservedCluster cluster, boolean forLockstepVms) {
        var vms =
                cluster.vms().stream()
                        .map(Present::vm)
                        .filter(vm ->
                                (vm.spec().level() == ProtectionLevel.SYSTEM) == forLockstepVms)
                        .toList();
        return vms.stream()
                .filter(vm -> !GuestChecks.isExpectedToPass(vm))
                .flatMap(FailureForecaster::failoverMs)
                .max(Comparator.naturalOrder())
                .or(() ->
                        vms.stream()
                                .flatMap(FailureForecaster::failoverMs)
                                .min(Comparator.naturalOrder()));
    }

    private static Stream<Long> failoverMs(Vm vm) {
        return vm.failoverReports().stream()
                .filter(report ->
                        !report.isPlanned()
                                && report.to().filter(to -> !to.equals(report.from())).isPresent())
                .flatMap(report -> report.duration().stream())
                .map(Duration::toMillis);
    }
}
