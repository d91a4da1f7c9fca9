package dev.belay.decision.vm.placement;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Determines which servers can run a replica (a process) of a VM. A {@link PlacementRefusal} states
 * why a server cannot. All results are based on a {@link ClusterView}, which may be slightly stale.
 */
public final class ServerEligibility {
    private ServerEligibility() {}

    /**
     * Returns the best server that could start the VM. Does not check whether higher-priority VMs
     * are waiting for that server's capacity, or whether an operator has disarmed automatic
     * failover.
     */
    public static Optional<ServerName> bestServer(
            Vm vm, ClusterView view, List<PlacementRefusal> priorRefusals) {
        return rankServers(vm.spec(), view)
                .filter(server -> hasUpToDateDisks(vm, server.name()))
                .filter(server ->
                        findRefusal(vm, vm.spec().memoryMiB(), server, priorRefusals).isEmpty())
                .map(ServerView::name)
                .findFirst();
    }

    /**
     * Like {@link #bestServer}, but falls back to a server that is quarantined after repeated
     * failures.
     */
    public static Optional<ServerName> bestServerIncludingQuarantined(
            Vm vm, ClusterView view, List<PlacementRefusal> priorRefusals) {
        return bestServer(vm, view, priorRefusals)
                .or(() ->
                        view.servers().stream()
                                .filter(server ->
                                        canStartIgnoringQuarantine(vm, server, priorRefusals))
                                .map(ServerView::name)
                                .findFirst());
    }

    static boolean canStartIgnoringQuarantine(
            Vm vm, ServerView server, List<PlacementRefusal> priorRefusals) {
        return hasUpToDateDisks(vm, server.name())
                && findRefusal(vm, vm.spec().memoryMiB(), server.withoutQuarantine(), priorRefusals)
                        .isEmpty();
    }

    public static List<PlacementRefusal> refusalsOfOtherServers(
            Vm vm, ClusterView view, ServerName currentServer) {
        return view.servers().stream()
                .filter(server -> !server.name().equals(currentServer))
                .flatMap(server ->
                        outdatedDisksRefusal(vm, server)
                                .or(() ->
                                        findRefusal(
                                                vm,
                                                vm.spec().memoryMiB(),
                                                server.withoutQuarantine(),
                                                List.of()))
                                .stream())
                .toList();
    }

    /**
     * Returns all servers, best first. Health takes precedence over the VM's placement preferences.
     */
    public static Stream<ServerView> rankServers(VmSpec spec, ClusterView view) {
        var placement = spec.placement();
        return view.servers().stream()
                .sorted(
                        Comparator.comparing((ServerView server) -> worstHealth(spec, server))
                                .thenComparing(server -> server.lostRedundancy().isPresent())
                                .thenComparingLong(
                                        server -> view.antiAffinityConflicts(spec, server.name()))
                                .thenComparingInt(server ->
                                        placement.prefer().contains(server.name()) ? 0 : 1)
                                .thenComparingInt(
                                        server -> placement.avoid().contains(server.name()) ? 1 : 0)
                                .thenComparingInt(server -> -server.freeMiB())
                                .thenComparing(server -> server.name().value()));
    }

    /** Returns the health of the worst component that the VM would use on the server. */
    static Health worstHealth(VmSpec spec, ServerView server) {
        return server.worstUnhealthyComponent(spec).map(Component::health).orElse(Health.HEALTHY);
    }

    public static boolean hasUpToDateDisks(Vm vm, ServerName server) {
        return vm.upToDateServers().isEmpty() || vm.upToDateServers().contains(server);
    }

    public static Optional<PlacementRefusal> outdatedDisksRefusal(Vm vm, ServerView server) {
        if (hasUpToDateDisks(vm, server.name())) {
            return Optional.empty();
        }
        var serverNames =
                vm.upToDateServers().stream().map(ServerName::value).collect(joining(" and "));
        return Optional.of(
                new PlacementRefusal(
                        server.name(),
                        vm.spec().isPinnedByLocalDisk()
                                ? "the VM's local disk is on %s (if you moved the disk, delete and recreate the VM)"
                                        .formatted(serverNames)
                                : "its disk copy is outdated, and up-to-date disks are only on %s"
                                        .formatted(serverNames),
                        false));
    }

    /**
     * Returns a refusal if the VM would fail over to a different server while an operator has
     * disarmed automatic failover. Manual starts are not affected.
     */
    public static Optional<PlacementRefusal> refusalIfFailoverDisarmed(
            Vm vm, ClusterView view, ServerName server) {
        boolean changesServer =
                vm.failover().filter(failover -> !failover.from().equals(server)).isPresent();
        return view.disarmPeriod()
                .filter(_ -> changesServer)
                .map(disarmPeriod -> new PlacementRefusal(server, disarmPeriod.describe(), false));
    }

    /** Returns why the server cannot run a replica of the VM, whether primary or secondary. */
    public static Optional<PlacementRefusal> findRefusal(
            Vm vm, int memoryMiB, ServerView server, List<PlacementRefusal> priorRefusals) {
        var priorRefusal =
                priorRefusals.stream()
                        .filter(refusal -> refusal.server().equals(server.name()))
                        .findFirst();
        if (priorRefusal.isPresent()) {
            return priorRefusal;
        }
        return ineligibilityReason(vm.spec().placement(), memoryMiB, server)
                .or(() -> terminatingReplicaObstacle(vm, server).map(RefusalReason::other))
                .or(() -> StartReadiness.obstacle(vm.spec(), server).map(RefusalReason::other))
                .map(reason -> new PlacementRefusal(server.name(), reason, false));
    }

    /**
     * Rules out a server where an earlier replica is still terminating. A server with up-to-date
     * disks is exempt, because a start there terminates the earlier replica first.
     */
    private static Optional<String> terminatingReplicaObstacle(Vm vm, ServerView server) {
        return vm.terminatingReplicas().stream()
                .filter(_ -> !vm.upToDateServers().contains(server.name()))
                .filter(replicaId ->
                        ReplicaIds.isHostedBy(replicaId, server.name(), server.incarnation()))
                .findFirst()
                .map(_ ->
                        "the VM's previous instance is still stopping"
                                // A process cannot exit while it waits for a hung disk.
                                + server.worstUnhealthyComponent(Component.Kind.DISK)
                                        .filter(disk -> !disk.isOnProbation())
                                        .map(disk ->
                                                ", and " + ServerExplanation.unhealthyReason(disk))
                                        .orElse("")
                                + ". If this persists, run belay doctor on that server");
    }

    static Optional<RefusalReason> ineligibilityReason(
            Placement placement, int memoryMiB, ServerView server) {
        if (!placement.allows(server.name())) {
            return Optional.of(RefusalReason.other("excluded by placement.only"));
        }
        if (!server.live()) {
            return Optional.of(RefusalReason.other("fenced and has not rejoined"));
        }
        if (!server.acceptsWork()) {
            return Optional.of(
                    RefusalReason.other(
                            server.fencingSuspended()
                                    ? "not responding, and fencing is suspended because most servers are unreachable"
                                    : "not responding"));
        }
        if (server.maintenance().isPresent()) {
            return Optional.of(RefusalReason.maintenance(server.name()));
        }
        if (server.quarantined()) {
            return Optional.of(
                    RefusalReason.other(ServerExplanation.quarantineReason(server.name())));
        }
        if (server.freeMiB() < memoryMiB) {
            return Optional.of(
                    RefusalReason.lackOfMemory(server.freeMiB(), server.memoryMiB(), memoryMiB));
        }
        return Optional.empty();
    }

    /**
     * Returns why the candidate has become unavailable, in which case a pending reservation request
     * should be abandoned.
     */
    public static Optional<RefusalReason> unavailabilityReason(
            ServerName candidate, ClusterView view) {
        var server = view.server(candidate).filter(ServerView::acceptsWork);
        if (server.isEmpty()) {
            return Optional.of(RefusalReason.other("not responding"));
        }
        return view.isInMaintenance(candidate)
                ? Optional.of(RefusalReason.maintenance(candidate))
                : Optional.empty();
    }

    /** Returns the refusals that carry over to the next placement attempt. */
    public static List<PlacementRefusal> refusalsReportedByServers(
            List<PlacementRefusal> refusals) {
        return refusals.stream().filter(PlacementRefusal::reportedByServer).toList();
    }

    /**
     * Records the server as having refused, and drops the refusals that do not carry over to the
     * next attempt.
     */
    public static List<PlacementRefusal> withReportedRefusal(
            List<PlacementRefusal> refusals, ServerName server, RefusalReason reason) {
        var result = new ArrayList<>(refusalsReportedByServers(refusals));
        result.removeIf(refusal -> refusal.server().equals(server));
        result.add(new PlacementRefusal(server, reason, true));
        return result;
    }

    /**
     * Returns whether the replica's server has not been fenced and has the same incarnation
     * (generation number) as the replica. An unresponsive server counts as live, because it may
     * recover shortly.
     */
    public static boolean isIncarnationLive(ClusterView view, ReplicaId replicaId) {
        return view.server(replicaId.server())
                .filter(server ->
                        server.live() && server.incarnation().equals(replicaId.incarnation()))
                .isPresent();
    }

    /**
     * Returns whether the journal is expected to accept an event that permits this replica to run.
     */
    public static boolean isEligibleToRun(ClusterView view, ReplicaId replicaId) {
        return isIncarnationLive(view, replicaId)
                && view.server(replicaId.server()).filter(server -> !server.suspect()).isPresent();
    }

    /**
     * Returns whether the replica can be instructed to continue without its peer. That decision
     * marks the peer's disks as outdated. Returns false if the replica's server is unreachable,
     * because the peer's disks would then be given up for nothing.
     */
    public static boolean canContinueWithoutPeer(ClusterView view, ReplicaId replicaId) {
        return isEligibleToRun(view, replicaId)
                && view.server(replicaId.server())
                        .filter(ClusterView.ServerView::reachable)
                        .isPresent();
    }

    /**
     * Returns why the VM could not restart on the server, even after the VM's current replicas have
     * freed their memory. Returns empty if the VM is not meant to run.
     */
    public static Optional<String> restartObstacle(VmState.Present state, ServerView server) {
        var spec = state.spec();
        boolean alreadyUsesMemoryOnServer =
                Stream.concat(
                                ReplicaIds.current(state).stream(),
                                ReplicaIds.secondary(state)
                                        .filter(_ ->
                                                state instanceof VmState.Lockstep
                                                        || (state instanceof VmState.Syncing sync
                                                                && sync.purpose()
                                                                        != PairPurpose.MIRROR))
                                        .stream())
                        .anyMatch(replicaId -> replicaId.server().equals(server.name()));
        return ineligibilityReason(
                        spec.placement(),
                        alreadyUsesMemoryOnServer ? 0 : spec.memoryMiB(),
                        server.withoutQuarantine())
                .map(RefusalReason::text)
                .filter(_ -> state.vm().shouldRun());
    }
}
