package dev.belay.cluster;

import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Provides the events of all entities (event-sourced actors) in the journal's global order. It is
 * the source for read models, history and event streams.
 */
public interface JournalFeed {
    /**
     * A stored event.
     *
     * @param offset the position in the global order. The events of Belay's entities are numbered
     *     consecutively from 1
     * @param persistenceId for example {@code vm|web} or {@code server|alpha}
     */
    record Entry(long offset, String persistenceId, long sequenceNr, Object event) {}

    /**
     * Reads at most {@code maxEntries} entries with {@code offset >= from}, oldest first. The
     * result is empty at the end of the journal, and may lag behind the latest write.
     */
    CompletionStage<List<Entry>> read(long from, int maxEntries);

    /** Returns the newest offset on this node, or 0 if the journal is empty. */
    long newestOffset();

    /**
     * Registers a listener that is called, on any thread, soon after new entries become readable on
     * this node.
     *
     * @return an action that unregisters the listener
     */
    Runnable addAppendListener(Runnable listener);
}
