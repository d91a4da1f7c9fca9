package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;

/** Which way the guests on one of this server's bridges go. */
public sealed interface UplinkFailoverState {
    /** The bridge's own. */
    record Direct() implements UplinkFailoverState {}

    /**
     * Another server is looked for.
     *
     * @param pendingRequest it has not answered yet
     * @param unansweredPolls at so many looks
     * @param triedServers they refused or did not answer
     */
    record Requesting(Optional<UplinkFailover> pendingRequest, int unansweredPolls, Set<ServerName> triedServers)
            implements UplinkFailoverState {
        public Requesting {
            triedServers = Set.copyOf(triedServers);
        }
    }

    /**
     * Through another server.
     *
     * @param unansweredPolls how many looks ago that one last said that it may be so
     * @param idlePolls for how many looks there has been no need: the own uplink is well again, or no
     *     guest is there
     */
    record Rerouted(UplinkFailover failover, int unansweredPolls, int idlePolls) implements UplinkFailoverState {}
}
