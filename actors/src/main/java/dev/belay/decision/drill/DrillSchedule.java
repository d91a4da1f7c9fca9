package dev.belay.decision.drill;

import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;

/**
 * Decides when a monthly failover drill starts, and which node starts it. A drill simulates a
 * failure by isolating one server from the cluster.
 */
public final class DrillSchedule {
    private DrillSchedule() {}

    /**
     * Returns the server that this node should isolate now, if any. No drill starts during a
     * software update or while automatic failover is disarmed (turned off). All nodes must be
     * online, healthy and out of maintenance, with correct clocks.
     *
     * @param isUpdating whether the nodes run different versions
     */
    public static Optional<ServerName> serverToIsolate(
            DrillPlan plan,
            ObservedCluster cluster,
            boolean isUpdating,
            ServerName self,
            Instant now) {
        return isUpdating || !isReadyForDrill(cluster)
                ? Optional.empty()
                : plan.dueServer(
                                now,
                                cluster.nodes().stream()
                                        .filter(ObservedNode::isServer)
                                        .map(ObservedNode::name)
                                        .toList())
                        .filter(server ->
                                monitoringNode(cluster, server).filter(self::equals).isPresent());
    }

    private static boolean isReadyForDrill(ObservedCluster cluster) {
        return cluster.isCurrent()
                && cluster.view().disarmPeriod().isEmpty()
                && cluster.nodes().stream()
                        .allMatch(node ->
                                node.status() == ObservedNode.Status.UP
                                        && node.cutOffFrom().isEmpty()
                                        && node.clockOffset().isEmpty()
                                        && node.unhealthyComponents().isEmpty());
    }

    /**
     * Returns the node that starts and monitors the server's drill. The server cannot do that
     * itself, because it cannot observe the cluster while it is isolated.
     */
    private static Optional<ServerName> monitoringNode(ObservedCluster cluster, ServerName server) {
        return cluster.nodes().stream()
                .map(ObservedNode::name)
                .filter(node -> !node.equals(server))
                .min(Comparator.comparing(ServerName::value));
    }
}
