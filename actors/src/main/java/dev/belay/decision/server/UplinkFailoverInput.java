package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.util.List;

/** What is heard about the way of a bridge's guests. */
public sealed interface UplinkFailoverInput {
    /**
     * @param candidates servers that answer, the best first
     * @param nextTunnelId for the next tunnel
     * @param periodic one of the looks that are counted; the others come with news
     */
    record UplinkPolled(
            Uplink uplink, ServerName self, List<ServerName> candidates, int nextTunnelId, boolean periodic)
            implements UplinkFailoverInput {
        public UplinkPolled {
            candidates = List.copyOf(candidates);
        }
    }

    /** The other server has opened its end. */
    record Opened(UplinkFailover failover) implements UplinkFailoverInput {}

    /** It does not, or not any more. */
    record Refused(UplinkFailover failover) implements UplinkFailoverInput {}
}
