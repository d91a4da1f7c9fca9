package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import java.util.Optional;

/**
 * The current state of the link that connects a server's bridge to the client network.
 *
 * @param health {@code FAILED} if no host is reachable through the link. If only the gateway is
 *     unreachable, the link is merely {@code DEGRADED}, since the fault may be in the gateway.
 * @param reason a description of the problem, or empty if the link is healthy
 * @param hasGuests whether guests are on this bridge, or were rerouted away from it
 * @param failoverBlocker the reason why guest traffic cannot be rerouted from or through this
 *     bridge, if any
 */
public record Uplink(
        String bridge,
        Health health,
        String reason,
        boolean hasGuests,
        boolean gatewayReachable,
        Optional<String> failoverBlocker) {}
