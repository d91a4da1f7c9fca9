package dev.belay.cluster;

import java.util.List;

/**
 * A read model that is derived from all events. Trimmed events cannot be replayed, so a checkpoint
 * stores its state (safety rule 52).
 */
public interface Projection {
    /** Throws if the event is inconsistent with the earlier ones. */
    void apply(JournalFeed.Entry entry);

    /** Returns the state as registered records, in an order that depends only on the events. */
    List<Object> save();

    /** Replaces the state with a later one. */
    void restore(List<Object> records);
}
