package dev.belay.decision.server;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;

/**
 * The guests on {@code bridge} of one server go through the bridge of that name on another.
 *
 * @param tunnelId of the tunnel between the two; a new one each time, drawn so that nobody guesses it
 */
public record UplinkFailover(String bridge, ServerName from, ServerName through, @WireName("number") int tunnelId) {}
