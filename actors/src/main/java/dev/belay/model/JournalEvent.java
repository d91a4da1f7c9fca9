package dev.belay.model;

import java.time.Instant;

/**
 * An event in the cluster log. The API exposes each event's {@code WireName} and record components.
 */
public interface JournalEvent {
    Instant at();
}
