package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.store.JournalReply;
import java.util.Optional;

/** One voter's copy of the journal. All methods block, and throw if the copy cannot be read. */
public interface JournalCopy {
    JournalReply query(Query query);

    default <R extends JournalReply> R query(Query query, Class<R> expected) {
        var reply = query(query);
        if (reply instanceof JournalReply.Trimmed(var offset)) {
            throw new JournalFeed.TrimmedException(offset);
        }
        if (!expected.isInstance(reply)) {
            throw new IllegalStateException(
                    "The cluster log answered %s with %s".formatted(query, reply));
        }
        return expected.cast(reply);
    }

    default JournalReply.Extent extent() {
        return query(new Query.Extent(), JournalReply.Extent.class);
    }

    /** Returns the newest snapshot up to a sequence number. */
    default Optional<JournalReply.Snapshot> snapshot(String persistenceId, long maxSequenceNr) {
        return maxSequenceNr >= 0
                        && query(
                                        new Query.LoadSnapshot(
                                                persistenceId, SnapshotRange.upTo(maxSequenceNr)))
                                instanceof JournalReply.Snapshot found
                ? Optional.of(found)
                : Optional.empty();
    }
}
