package dev.belay.decision;

import dev.belay.model.WireName;
import java.time.Instant;

/**
 * An observation to include in a failover report.
 *
 * @param at the observing node's wall-clock time, used only for display
 * @param node the node that made the observation
 */
public record Evidence(
        Instant at, @WireName("where") String node, @WireName("what") String description) {}
