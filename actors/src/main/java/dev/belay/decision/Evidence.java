package dev.belay.decision;

import dev.belay.model.WireName;
import java.time.Instant;

/**
 * Something that was seen, for the report.
 *
 * @param at wall time at {@code node}; told, never computed with
 * @param node the node that saw it
 */
public record Evidence(Instant at, @WireName("where") String node, @WireName("what") String description) {}
