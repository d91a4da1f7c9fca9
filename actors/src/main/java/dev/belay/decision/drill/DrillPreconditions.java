package dev.belay.decision.drill;

import dev.belay.decision.status.FailureForecaster;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Optional;

/** Decides whether a node may start a failover drill, which temporarily isolates one server. */
public final class DrillPreconditions {
    private DrillPreconditions() {}

    /**
     * Returns the reason why the server cannot be isolated now, or empty if it can.
     *
     * @param self the node that would monitor the drill
     * @param needsPowerOffConsent true if a fence agent could power off the server but the operator
     *     has not allowed that
     */
    public static Optional<String> refusalReason(
            ServerName server,
            ServerName self,
            boolean needsPowerOffConsent,
            ObservedCluster cluster,
            Instant now) {
        if (server.equals(self)) {
            return Optional.of(
                    "%s is isolated during its own drill and cannot monitor it. Start the drill from another node"
                            .formatted(server));
        }
        return Drill.refusalReason(
                        requireNode(server, cluster), cluster, forecast(server, cluster, now))
                .or(() ->
                        needsPowerOffConsent
                                ? Optional.of(
                                        "The fence agent may actually power off %1$s, and you would have to power it back on. To proceed anyway: belay drill %1$s --switch-off"
                                                .formatted(server))
                                : Optional.empty());
    }

    /** Predicts what would happen to the VMs if the server failed. */
    public static Forecast forecast(ServerName server, ObservedCluster cluster, Instant now) {
        return FailureForecaster.forecast(requireNode(server, cluster), cluster, now);
    }

    private static ObservedNode requireNode(ServerName server, ObservedCluster cluster) {
        return cluster.nodes().stream()
                .filter(node -> node.name().equals(server))
                .findFirst()
                .orElseThrow();
    }
}
