package dev.belay.admin;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * Whether this node is ready to serve requests.
 *
 * @param ready true if the node has joined the cluster and its journal responds. A server must also
 *     have been admitted to run VMs
 * @param reason the unmet condition if the node is not ready
 */
public record Readiness(
        boolean ready,
        @WireName("why") String reason,
        ServerName node,
        Optional<String> journalLeader) {}
