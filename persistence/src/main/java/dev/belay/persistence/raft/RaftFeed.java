package dev.belay.persistence.raft;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.serialization.Serialization;

/**
 * Reads and deserializes the events of all entities from the {@link RaftJournal}, in the order in
 * which they were stored.
 */
final class RaftFeed implements JournalFeed {
    private static final int MAX_BYTES_PER_READ = 1 << 20;

    private final RaftJournal journal;
    private final Serialization serialization;

    RaftFeed(RaftJournal journal, Serialization serialization) {
        this.journal = journal;
        this.serialization = serialization;
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromOffset, int maxEvents) {
        return journal.history(new Query.History(fromOffset, maxEvents, MAX_BYTES_PER_READ))
                .thenApply(entries -> entries.stream().map(this::deserialize).toList());
    }

    private Entry deserialize(HistoryEntry entry) {
        var persistentRepr =
                serialization.deserialize(entry.event().bytes(), PersistentRepr.class).get();
        return new Entry(
                entry.offset(),
                entry.persistenceId(),
                entry.event().sequenceNr(),
                persistentRepr.payload());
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
