package dev.belay.decision.drill;

import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;

/** Decides when which node begins one of the monthly drills. */
public final class DrillSchedule {
    private DrillSchedule() {}

    /**
     * The server that this node shall cut off now; empty: none. While a node is away, sick, empty
     * for maintenance or about to be updated, or has a wrong clock, or while the cluster is
     * disarmed, there is no drill.
     *
     * @param isUpdating whether nodes have different versions
     * @param self the node that asks
     */
    public static Optional<ServerName> serverToIsolate(
            DrillPlan plan,
            ObservedCluster cluster,
            boolean isUpdating,
            ServerName self,
            Instant now) {
        return isUpdating || !isHealthy(cluster)
                ? Optional.empty()
                : plan.dueServer(
                                now,
                                cluster.nodes().stream()
                                        .filter(ObservedNode::isServer)
                                        .map(ObservedNode::name)
                                        .toList())
                        .filter(server -> monitoringNode(cluster, server).filter(self::equals).isPresent());
    }

    private static boolean isHealthy(ObservedCluster cluster) {
        return cluster.isCurrent()
                && cluster.view().disarmPeriod().isEmpty()
                && cluster.nodes().stream()
                        .allMatch(node ->
                                node.status() == ObservedNode.Status.UP
                                        && node.cutOffFrom().isEmpty()
                                        && node.clockOffset().isEmpty()
                                        && node.unhealthyComponents().isEmpty());
    }

    /** The server itself hears nobody during its drill, so another node has to watch. */
    private static Optional<ServerName> monitoringNode(ObservedCluster cluster, ServerName server) {
        return cluster.nodes().stream()
                .map(ObservedNode::name)
                .filter(node -> !node.equals(server))
                .min(Comparator.comparing(ServerName::value));
    }
}
