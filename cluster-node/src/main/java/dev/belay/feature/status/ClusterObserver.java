package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.CopyConcerns;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.ObservedNode.Status;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.server.NodeView;
import dev.belay.http.Caller;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Builds a snapshot of this node's view of the whole cluster, as input for status summaries, alerts
 * and forecasts.
 */
public final class ClusterObserver {
    private ClusterObserver() {}

    public static ObservedCluster observe(ClusterReader reader) {
        return observe(reader, Caller.ROOT);
    }

    /** Returns a snapshot that contains only the VMs that the caller may access. */
    static ObservedCluster observe(ClusterReader reader, Caller caller) {
        var view = filterFor(reader.view(), caller);
        var nodes = reader.nodes();
        var vms = reader.vms().stream().filter(vm -> caller.canAccess(vm.name())).toList();
        return new ObservedCluster(
                view,
                vms,
                nodes.stream()
                        .sorted(Comparator.comparing(node -> node.name().value()))
                        .map(node ->
                                observeNode(
                                        node,
                                        view.disarmPeriod(),
                                        // The result of a failover drill may mention any VM, so it
                                        // is hidden from callers with restricted access.
                                        caller.permissions().isForAllVms()
                                                ? reader.state(Singletons.DRILL_PLAN)
                                                : DrillPlan.EMPTY))
                        .toList(),
                reader.isCaughtUp(),
                reader.state(Singletons.BACKUP_PLANS).plans().stream()
                        .filter(plan ->
                                caller.canAccess(plan.vm()) && plan.needsAttention(Instant.now()))
                        .filter(plan ->
                                vms.stream()
                                        .noneMatch(vm ->
                                                vm.name().equals(plan.vm()) && vm.vm().isStandby()))
                        .toList(),
                withCopyConcerns(
                        caller.permissions().isForAllVms()
                                ? collectConcerns(reader, nodes)
                                : List.of(),
                        vms));
    }

    /** The cluster log's record of differing copies replaces a node's. */
    private static List<Concern> withCopyConcerns(
            List<Concern> reported, List<VmState.Present> vms) {
        var now = Instant.now();
        var concernsById = new TreeMap<String, Concern>();
        Stream.concat(
                        reported.stream(),
                        vms.stream().flatMap(vm -> CopyConcerns.of(vm, now).stream()))
                .forEach(concern -> concernsById.put(concern.id(), concern));
        return List.copyOf(concernsById.values());
    }

    /** Returns the concerns (problems and notices) that the nodes have reported. */
    private static List<Concern> collectConcerns(ClusterReader reader, List<NodeInfo> nodes) {
        // Remove duplicates: after a leader change, both the old and the new leader may report that
        // they cannot reach the external monitoring service.
        var concernsById = new TreeMap<String, Concern>();
        Stream.concat(
                        reader.localNotices().stream(),
                        nodes.stream()
                                .flatMap(node -> reader.latestReportOf(node.name()).stream())
                                .flatMap(report -> report.concerns().stream())
                                // A drill on another node does not explain why this one has no
                                // quorum.
                                .filter(concern ->
                                        reader.isCaughtUp()
                                                || !concern.id()
                                                        .startsWith(Concern.DRILL_ID_PREFIX)))
                .forEach(concern -> concernsById.putIfAbsent(concern.id(), concern));

        return List.copyOf(concernsById.values());
    }

    private static ClusterView filterFor(ClusterView view, Caller caller) {
        if (caller.permissions().isForAllVms()) {
            return view;
        }
        var shortages = new HashMap<>(view.shortages());
        shortages.keySet().removeIf(vm -> !caller.canAccess(vm));
        return view.withShortages(shortages);
    }

    private static ObservedNode observeNode(
            NodeInfo node, Optional<DisarmPeriod> disarmPeriod, DrillPlan drillPlan) {
        return new ObservedNode(
                node.name(),
                node.role().equals("server"),
                WireNames.parse(
                        Status.class, node.state().toUpperCase(Locale.ROOT).replace('-', '_')),
                node.server().orElse(new ServerState.Unknown()),
                NodeView.describeState(node, disarmPeriod),
                node.cutOffFrom(),
                node.clockAhead(),
                node.allowsAnonymousAccess().orElse(false),
                node.fenceAgentError(),
                drillPlan
                        .schedule()
                        .flatMap(_ -> drillPlan.lastDrillOf(node.name()))
                        .filter(DrillPlan.LastDrill::needsAttention));
    }
}
