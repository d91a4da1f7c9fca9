package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.ClusterView.Shortage;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;

/**
 * Checks whether all VMs of a server could restart elsewhere if that server failed. As in a real
 * failover, VMs are placed in priority order, and each placement reduces the free memory. The
 * running time must stay below quadratic in the number of VMs.
 */
public final class FailoverCapacity {
    private static final int MAX_LISTED_VMS = 5;

    private static final Comparator<Present> PLACEMENT_ORDER =
            Comparator.comparingInt((Present state) -> -state.spec().priority())
                    .thenComparingInt(state -> -state.spec().memoryMiB())
                    .thenComparing(state -> vmName(state).value());

    private FailoverCapacity() {}

    /**
     * Returns the VMs that could fail over individually, but would lack memory if all VMs of their
     * server failed over together.
     */
    public static Map<VmName, Shortage> shortages(ClusterView view, Collection<Present> vms) {
        var vmsByServer =
                new TreeMap<ServerName, List<Present>>(Comparator.comparing(ServerName::value));
        for (var state : vms) {
            // Skip lockstep VMs, because their secondary already has its memory reserved.
            if (state.vm().shouldRun() && !(state instanceof Lockstep)) {
                ReplicaIds.current(state)
                        .ifPresent(replicaId ->
                                vmsByServer
                                        .computeIfAbsent(replicaId.server(), _ -> new ArrayList<>())
                                        .add(state));
            }
        }
        var shortages = new HashMap<VmName, Shortage>();
        vmsByServer.forEach(
                (server, hostedVms) -> shortages.putAll(simulateFailure(server, hostedVms, view)));
        return shortages;
    }

    private static Map<VmName, Shortage> simulateFailure(
            ServerName failedServer, List<Present> vms, ClusterView view) {
        var excludedServers = List.of(new PlacementRefusal(failedServer, "already down", true));
        var shortages = new HashMap<VmName, Shortage>();
        var placedVms = new ArrayList<VmName>();
        var viewAfterPlacements = view;
        for (var state : vms.stream().sorted(PLACEMENT_ORDER).toList()) {
            var target =
                    ServerEligibility.bestServerIncludingQuarantined(
                            state.vm(), viewAfterPlacements, excludedServers);
            if (target.isPresent()) {
                placedVms.add(vmName(state));
                viewAfterPlacements =
                        withMemoryReserved(
                                viewAfterPlacements, target.get(), state.spec().memoryMiB());
            } else if (ServerEligibility.bestServerIncludingQuarantined(
                            state.vm(), view, excludedServers)
                    .isPresent()) {
                shortages.put(
                        vmName(state),
                        new Shortage(
                                placedVms.subList(0, Math.min(MAX_LISTED_VMS, placedVms.size())),
                                Math.max(0, placedVms.size() - MAX_LISTED_VMS),
                                missingMiB(state.vm(), viewAfterPlacements, excludedServers)
                                        .orElse(state.spec().memoryMiB())));
            }
        }
        return shortages;
    }

    private static ClusterView withMemoryReserved(
            ClusterView view, ServerName server, int reservedMiB) {
        return new ClusterView(
                view.servers().stream()
                        .map(serverView ->
                                serverView.name().equals(server)
                                        ? serverView.withFreeMemory(
                                                serverView.freeMiB() - reservedMiB)
                                        : serverView)
                        .toList());
    }

    /**
     * Returns the least memory that a server lacks to start the VM, or empty if more memory would
     * not help.
     */
    public static OptionalInt missingMiB(
            Vm vm, ClusterView viewAfterPlacements, List<PlacementRefusal> excludedServers) {
        int neededMiB = vm.spec().memoryMiB();
        return viewAfterPlacements.servers().stream()
                .filter(server ->
                        ServerEligibility.canStartIgnoringQuarantine(
                                vm, server.withFreeMemory(neededMiB), excludedServers))
                .mapToInt(ServerView::freeMiB)
                .map(freeMiB -> neededMiB - freeMiB)
                .min();
    }

    private static VmName vmName(Present state) {
        return state.name();
    }
}
