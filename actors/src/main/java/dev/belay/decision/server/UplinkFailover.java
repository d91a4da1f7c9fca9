package dev.belay.decision.server;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;

/**
 * A temporary route for a bridge's guest traffic after the bridge's uplink (its NIC to the client
 * network) has failed. The traffic goes through a tunnel to the bridge of the same name on another
 * server.
 *
 * @param tunnelId chosen at random for each failover, so that it cannot be guessed
 */
public record UplinkFailover(
        String bridge,
        @WireName("from") ServerName uplinkBorrower,
        @WireName("through") ServerName uplinkLender,
        @WireName("number") int tunnelId) {}
