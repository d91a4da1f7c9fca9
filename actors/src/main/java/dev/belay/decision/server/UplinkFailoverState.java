package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;

/** The route that guest traffic takes from one of this server's bridges. */
public sealed interface UplinkFailoverState {
    /** Traffic uses the bridge's own uplink (its NIC to the client network). */
    record Direct() implements UplinkFailoverState {}

    /**
     * The uplink is unhealthy, and this server is looking for another server to carry the traffic.
     *
     * @param triedServers the servers that refused or did not reply
     */
    record Requesting(
            Optional<UplinkFailover> pendingRequest,
            int unansweredPolls,
            Set<ServerName> triedServers)
            implements UplinkFailoverState {
        public Requesting {
            triedServers = Set.copyOf(triedServers);
        }
    }

    /**
     * Traffic is tunneled through another server.
     *
     * @param unansweredPolls the number of polls since that server last confirmed the tunnel
     * @param pollsSinceNeeded consecutive polls in which the tunnel was not needed, because the
     *     local uplink was healthy or had no guests
     */
    record Rerouted(UplinkFailover failover, int unansweredPolls, int pollsSinceNeeded)
            implements UplinkFailoverState {}
}
