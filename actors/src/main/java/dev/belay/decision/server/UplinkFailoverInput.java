package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.util.List;

/**
 * An input to {@link UplinkFailoverStateMachine}, which tunnels a bridge's traffic through another
 * server while the bridge's uplink (its NIC to the client network) is unhealthy.
 */
public sealed interface UplinkFailoverInput {
    /**
     * The bridge's uplink was checked.
     *
     * @param candidates the reachable servers that could carry the traffic, best first
     * @param periodic true for the periodic poll, which advances timeouts, and false for a check
     *     triggered by an event
     */
    record UplinkPolled(
            Uplink uplink,
            ServerName self,
            List<ServerName> candidates,
            int nextTunnelId,
            boolean periodic)
            implements UplinkFailoverInput {
        public UplinkPolled {
            candidates = List.copyOf(candidates);
        }
    }

    /** The other server has opened its end of the tunnel. */
    record Opened(UplinkFailover failover) implements UplinkFailoverInput {}

    /** The other server refused to open the tunnel, or has closed it. */
    record Refused(UplinkFailover failover) implements UplinkFailoverInput {}
}
