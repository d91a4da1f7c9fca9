package dev.belay.decision.vm.fit;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Placement;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Which servers could start a VM, or go on with it, as far as is known here, and what speaks
 * against the others.
 */
public final class ServerEligibility {
    private ServerEligibility() {}

    /**
     * The best server that could start the VM. It may be one whose room others wait for, or to
     * which the VM may not move by itself now.
     */
    public static Optional<ServerName> bestServer(Vm vm, ClusterView view, List<PlacementRefusal> priorRefusals) {
        return rankServers(vm.spec(), view)
                .filter(server -> hasUpToDateDisks(vm, server.name()))
                .filter(server -> refusal(vm, vm.spec().memoryMiB(), server, priorRefusals).isEmpty())
                .map(ServerView::name)
                .findFirst();
    }

    /**
     * The best server that could start the VM, or else one in quarantine, which is better than
     * none.
     */
    public static Optional<ServerName> bestServerAllowingQuarantine(Vm vm, ClusterView view, List<PlacementRefusal> priorRefusals) {
        return bestServer(vm, view, priorRefusals)
                .or(() ->
                        view.servers().stream()
                                .filter(server -> canStartIgnoringQuarantine(vm, server, priorRefusals))
                                .map(ServerView::name)
                                .findFirst());
    }

    /** Whether the VM could start there now, be the server in quarantine or not. */
    static boolean canStartIgnoringQuarantine(Vm vm, ServerView server, List<PlacementRefusal> priorRefusals) {
        return hasUpToDateDisks(vm, server.name())
                && refusal(vm, vm.spec().memoryMiB(), server.withoutQuarantine(), priorRefusals).isEmpty();
    }

    /** Why each of the other servers could not start the VM now. */
    public static List<PlacementRefusal> refusalsOfOtherServers(Vm vm, ClusterView view, ServerName currentServer) {
        return view.servers().stream()
                .filter(server -> !server.name().equals(currentServer))
                .flatMap(server ->
                        outdatedDisksRefusal(vm, server)
                                .or(() ->
                                        refusal(
                                                vm,
                                                vm.spec().memoryMiB(),
                                                server.withoutQuarantine(),
                                                List.of()))
                                .stream())
                .toList();
    }

    /** All servers, the best first. One that is well comes before one that the VM prefers. */
    public static Stream<ServerView> rankServers(VmSpec spec, ClusterView view) {
        var placement = spec.placement();
        return view.servers().stream()
                .sorted(
                        Comparator.comparing((ServerView server) -> worstHealth(spec, server))
                                .thenComparingLong(server -> view.antiAffinityConflicts(spec, server.name()))
                                .thenComparingInt(
                                        server -> placement.prefer().contains(server.name()) ? 0 : 1)
                                .thenComparingInt(
                                        server -> placement.avoid().contains(server.name()) ? 1 : 0)
                                .thenComparingInt(server -> -server.freeMiB())
                                .thenComparing(server -> server.name().value()));
    }

    /** How bad the sickest part is that such a VM would use there. */
    static Health worstHealth(VmSpec spec, ServerView server) {
        return server.worstUnhealthyComponent(spec).map(Component::health).orElse(Health.HEALTHY);
    }

    public static boolean hasUpToDateDisks(Vm vm, ServerName server) {
        return vm.upToDateServers().isEmpty() || vm.upToDateServers().contains(server);
    }

    /** A VM starts only from the newest bytes of its disks. */
    public static Optional<PlacementRefusal> outdatedDisksRefusal(Vm vm, ServerView server) {
        if (hasUpToDateDisks(vm, server.name())) {
            return Optional.empty();
        }
        var serverNames = vm.upToDateServers().stream().map(ServerName::value).collect(Collectors.joining(" and "));
        return Optional.of(
                new PlacementRefusal(
                        server.name(),
                        vm.spec().isPinned()
                                ? "the VM's local disk is on %s (if you moved the disk, delete and recreate the VM)"
                                        .formatted(serverNames)
                                : "its disk copy is outdated, and up-to-date disks are only on %s"
                                        .formatted(serverNames),
                        false));
    }

    /**
     * While the cluster is disarmed, a VM that was lost or failed stays with the server that it was
     * on when that began. A start that a user asked for is no move.
     */
    public static Optional<PlacementRefusal> disarmedRefusal(Vm vm, ClusterView view, ServerName server) {
        boolean changesServer = vm.failover().filter(failover -> !failover.from().equals(server)).isPresent();
        return view.disarmPeriod()
                .filter(_ -> changesServer)
                .map(disarmPeriod -> new PlacementRefusal(server, disarmPeriod.describe(), false));
    }

    /** What speaks against running the VM there, be it as the first of a pair or as the second. */
    public static Optional<PlacementRefusal> refusal(
            Vm vm, int memoryMiB, ServerView server, List<PlacementRefusal> priorRefusals) {
        var priorRefusal =
                priorRefusals.stream()
                        .filter(refusal -> refusal.server().equals(server.name()))
                        .findFirst();
        if (priorRefusal.isPresent()) {
            return priorRefusal;
        }
        return ineligibilityReason(vm.spec().placement(), memoryMiB, server)
                .or(() -> terminatingReplicaObstacle(vm, server))
                .or(() -> StartReadiness.obstacle(vm.spec(), server))
                .map(reason -> new PlacementRefusal(server.name(), reason, false));
    }

    /**
     * An earlier copy that is still being ended keeps the VM from a server. Where the newest bytes
     * are it need not wait for that, as the new start ends the copy first.
     */
    private static Optional<String> terminatingReplicaObstacle(Vm vm, ServerView server) {
        return vm.terminatingReplicas().stream()
                .filter(_ -> !vm.upToDateServers().contains(server.name()))
                .filter(runRight -> RunRights.isHeldBy(runRight, server.name(), server.incarnation()))
                .findFirst()
                .map(_ ->
                        "the VM's previous instance is still stopping. If this persists, run belay doctor on that server");
    }

    static Optional<String> ineligibilityReason(Placement placement, int memoryMiB, ServerView server) {
        if (!placement.allows(server.name())) {
            return Optional.of("excluded by placement.only");
        }
        if (!server.live()) {
            return Optional.of("fenced and has not rejoined");
        }
        if (!server.acceptsWork()) {
            return Optional.of(
                    server.fencingSuspended()
                            ? "not responding, and fencing is suspended because most servers are unreachable"
                            : "not responding");
        }
        if (server.maintenance().isPresent()) {
            return Optional.of(ServerExplanation.maintenanceReason(server.name()));
        }
        if (server.quarantined()) {
            return Optional.of(ServerExplanation.quarantineReason(server.name()));
        }
        if (server.freeMiB() < memoryMiB) {
            return Optional.of(
                    "only %d MiB of %d MiB free, %d MiB needed"
                            .formatted(server.freeMiB(), server.memoryMiB(), memoryMiB));
        }
        return Optional.empty();
    }

    /** Why a server that was asked to keep memory is not waited for any longer. */
    public static Optional<String> unavailabilityReason(ServerName candidate, ClusterView view) {
        var server = view.server(candidate).filter(ServerView::acceptsWork);
        if (server.isEmpty()) {
            return Optional.of("not responding");
        }
        return view.isInMaintenance(candidate)
                ? Optional.of(ServerExplanation.maintenanceReason(candidate))
                : Optional.empty();
    }

    public static List<PlacementRefusal> reportedRefusals(List<PlacementRefusal> refusals) {
        return refusals.stream().filter(PlacementRefusal::reportedByServer).toList();
    }

    public static List<PlacementRefusal> withRefusal(List<PlacementRefusal> refusals, ServerName server, String reason) {
        var result = new ArrayList<>(reportedRefusals(refusals));
        result.removeIf(refusal -> refusal.server().equals(server));
        result.add(new PlacementRefusal(server, reason, true));
        return result;
    }

    /**
     * Whether the replica's server was not given up since, as far as is known here. If it does not
     * answer, it may be back in a moment.
     */
    public static boolean isIncarnationLive(ClusterView view, RunRight runRight) {
        return view.server(runRight.server())
                .filter(server -> server.live() && server.incarnation().equals(runRight.incarnation()))
                .isPresent();
    }

    /** Whether the journal would not refuse the replica a right, as far as is known here. */
    public static boolean canReceiveRunRight(ClusterView view, RunRight runRight) {
        return isIncarnationLive(view, runRight)
                && view.server(runRight.server()).filter(server -> !server.suspect()).isPresent();
    }

    /**
     * Whether the replica could be told now to go on alone. To choose one that cannot be told would
     * outdate the other for nothing.
     */
    public static boolean canGoSolo(ClusterView view, RunRight runRight) {
        return canReceiveRunRight(view, runRight)
                && view.server(runRight.server())
                        .filter(ClusterView.ServerView::reachable)
                        .isPresent();
    }

    /**
     * Why a VM that should run could not start there once its instances have freed their memory.
     */
    public static Optional<String> restartObstacle(VmState.Present state, ServerView server) {
        var spec = state.vm().spec();
        boolean holdsMemory =
                Stream.concat(
                                RunRights.current(state).stream(),
                                RunRights.secondary(state)
                                        .filter(_ -> state instanceof VmState.Lockstep)
                                        .stream())
                        .anyMatch(runRight -> runRight.server().equals(server.name()));
        return ineligibilityReason(spec.placement(), holdsMemory ? 0 : spec.memoryMiB(), server.withoutQuarantine())
                .filter(_ -> state.vm().shouldRun());
    }
}
