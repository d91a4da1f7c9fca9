package dev.belay.cluster;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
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

    /** The events up to this offset are gone. Continue from a checkpoint, or read the archive. */
    final class TrimmedException extends RuntimeException {
        private static final long serialVersionUID = 1;
        private final long trimmedTo;

        public TrimmedException(long trimmedTo) {
            super("the cluster log is trimmed up to offset " + trimmedTo);
            this.trimmedTo = trimmedTo;
        }

        public long trimmedTo() {
            return trimmedTo;
        }
    }

    /** The result of {@link Projection#save} after the event with this offset. */
    record Checkpoint(long offset, List<Object> records) {}

    /**
     * Archived events.
     *
     * @param wanted the offset at which the page should begin. Events before {@code first} are
     *     missing.
     * @param lines consecutive events in the API's JSON
     */
    record ArchivePage(long wanted, long first, List<String> lines) {}

    /**
     * Reads at most {@code maxEntries} entries with {@code offset >= from}, oldest first. The
     * result is empty at the end of the journal, and may lag behind the latest write. It fails with
     * {@link TrimmedException} instead of skipping events.
     */
    CompletionStage<List<Entry>> read(long from, int maxEntries);

    /**
     * Returns a projection's newest readable checkpoint, unless it is older than the offset.
     * Blocks.
     */
    Optional<Checkpoint> loadCheckpoint(String projection, long minOffset);

    /**
     * Reads trimmed events. Blocks.
     *
     * @param since lets the page begin later, as long as only older events are skipped
     */
    ArchivePage readArchive(long from, Optional<Instant> since, long trimmedTo);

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
