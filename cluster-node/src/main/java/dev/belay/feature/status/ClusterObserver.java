package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.ObservedNode.Standing;
import dev.belay.feature.server.NodeView;
import dev.belay.http.Caller;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** What this node sees of the whole cluster, for those who sum it up. */
public final class ClusterObserver {
    private ClusterObserver() {}

    /** All of it, for Belay itself. */
    public static ObservedCluster by(ClusterReader reader) {
        return by(reader, Caller.ROOT);
    }

    /**
     * @param caller who may ask for some VMs only, and then sees no others
     */
    static ObservedCluster by(ClusterReader reader, Caller caller) {
        var view = seen(reader.view(), caller);
        var nodes = reader.nodes();
        return new ObservedCluster(
                view,
                reader.vms().stream()
                        .filter(vm -> caller.mayAskFor(vm.vm().spec().name()))
                        .toList(),
                nodes.stream()
                        .sorted(Comparator.comparing(node -> node.name().value()))
                        .map(node ->
                                node(
                                        node,
                                        view.disarming(),
                                        // What came of a drill may name any VM.
                                        caller.may().isForAllVms()
                                                ? reader.state(Singletons.DRILLS)
                                                : DrillPlan.NEW))
                        .toList(),
                reader.isCurrent(),
                reader.state(Singletons.BACKUPS).all().stream()
                        .filter(plan ->
                                caller.mayAskFor(plan.vm()) && plan.needsSomebody(Instant.now()))
                        .toList(),
                caller.may().isForAllVms() ? notices(reader, nodes) : List.of());
    }

    private static List<Concern> notices(ClusterReader reader, List<NodeInfo> nodes) {
        // An old and a new leader may report the same failing heartbeat.
        var byId = new TreeMap<String, Concern>();
        Stream.concat(
                        reader.notices().stream(),
                        nodes.stream()
                                .flatMap(node -> reader.report(node.name()).stream())
                                .flatMap(report -> report.problems().stream()))
                .forEach(concern -> byId.putIfAbsent(concern.id(), concern));

        return List.copyOf(byId.values());
    }

    private static ClusterView seen(ClusterView view, Caller caller) {
        if (caller.may().isForAllVms()) {
            return view;
        }
        var shortages = new HashMap<>(view.shortages());
        shortages.keySet().removeIf(vm -> !caller.mayAskFor(vm));
        return view.with(shortages);
    }

    private static ObservedNode node(
            NodeInfo node, Optional<Disarming> disarming, DrillPlan drills) {
        return new ObservedNode(
                node.name(),
                node.role().equals("server"),
                Standing.valueOf(node.state().toUpperCase(Locale.ROOT).replace('-', '_')),
                node.server().orElse(new ServerState.Unknown()),
                NodeView.standing(node, disarming),
                node.cutOffFrom(),
                node.clockAhead(),
                node.openToAll().orElse(false),
                node.fenceAgentTrouble(),
                drills.monthly()
                        .flatMap(_ -> drills.of(node.name()))
                        .filter(DrillPlan.Held::needsSomebody));
    }
}
