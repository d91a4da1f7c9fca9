package dev.belay.persistence.raft;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.history.LogHistory;
import dev.belay.persistence.raft.history.StoredEvents;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.serialization.Serialization;

/**
 * Reads and deserializes the events of all entities from the {@link RaftJournal}, in the order in
 * which they were stored.
 */
final class RaftFeed implements JournalFeed {
    private static final int MAX_BYTES_PER_READ = 1 << 20;

    private final RaftJournal journal;
    private final Serialization serialization;

    private final LogHistory history;

    RaftFeed(RaftJournal journal, Serialization serialization, LogHistory history) {
        this.history = history;
        this.journal = journal;
        this.serialization = serialization;
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromOffset, int maxEvents) {
        return journal.history(new Query.History(fromOffset, maxEvents, MAX_BYTES_PER_READ))
                .thenApply(entries -> entries.stream().map(this::deserialize).toList());
    }

    private Entry deserialize(HistoryEntry entry) {
        return new Entry(
                entry.offset(),
                entry.persistenceId(),
                entry.event().sequenceNr(),
                StoredEvents.decode(serialization, entry.event()));
    }

    @Override
    public Optional<Checkpoint> loadCheckpoint(String projection, long minOffset) {
        return history.checkpoints().load(projection, minOffset);
    }

    @Override
    public ArchivePage readArchive(long from, Optional<Instant> since, long trimmedTo) {
        return history.archive().read(from, since, trimmedTo);
    }

    @Override
    public long newestOffset() {
        return journal.newestOffset();
    }

    @Override
    public Runnable addAppendListener(Runnable listener) {
        return journal.addAppendListener(listener);
    }
}
