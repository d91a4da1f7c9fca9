package dev.belay.model;

import java.time.Instant;

/** An event in the cluster log. The API exposes its wire name and its components. */
public interface JournalEvent {
    Instant at();
}
