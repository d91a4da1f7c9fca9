package dev.belay.decision.drill;

import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.WhatIf;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Optional;

/** Decides whether a node may start a drill. */
public final class DrillStart {
    private DrillStart() {}

    /**
     * Returns why the server cannot be cut off now; empty: it can.
     *
     * @param self the node that would monitor the drill
     * @param tooOld why the cluster version does not allow drills
     * @param needsConsent whether a fence agent may power the server off, and nobody has agreed
     */
    public static Optional<String> refusal(
            ServerName server,
            ServerName self,
            Optional<String> tooOld,
            boolean needsConsent,
            ObservedCluster seen,
            Instant now) {
        if (server.equals(self)) {
            return Optional.of(
                    "%s is isolated during its own drill and cannot monitor it. Start the drill from another node"
                            .formatted(server));
        }
        return tooOld.or(() -> Drill.refusal(node(server, seen), seen, forecast(server, seen, now)))
                .or(() ->
                        needsConsent
                                ? Optional.of(
                                        "The fence agent may actually power off %1$s, and you would have to power it back on. To proceed anyway: belay drill %1$s --switch-off"
                                                .formatted(server))
                                : Optional.empty());
    }

    public static Forecast forecast(ServerName server, ObservedCluster seen, Instant now) {
        return WhatIf.dies(node(server, seen), seen, now);
    }

    private static ObservedNode node(ServerName server, ObservedCluster seen) {
        return seen.nodes().stream()
                .filter(node -> node.name().equals(server))
                .findFirst()
                .orElseThrow();
    }
}
