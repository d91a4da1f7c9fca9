package dev.belay.admin;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.util.Optional;

/**
 * Whether this node can do its work.
 *
 * @param ready whether it has joined the cluster, its journal answers and, if it is a server, it is
 *     admitted; otherwise {@code reason} says what is missing
 */
public record Readiness(
        boolean ready, @WireName("why") String reason, ServerName node, Optional<String> journalLeader) {}
