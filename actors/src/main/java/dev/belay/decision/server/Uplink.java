package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import java.util.Optional;

/**
 * A bridge's way to the clients, as its server sees it now.
 *
 * @param health failed: nobody is heard through it. Degraded: the gateway is not, and it may be the
 *     gateway's fault
 * @param reason in words; empty when it is healthy
 * @param hasGuests guests are on this bridge, or were led away from it
 * @param gatewayReachable its gateway answers
 * @param failoverBlocker why no guest may be led around here, from this bridge or through it; in words
 */
public record Uplink(
        String bridge,
        Health health,
        String reason,
        boolean hasGuests,
        boolean gatewayReachable,
        Optional<String> failoverBlocker) {}
