package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Stores entity snapshots by persistence ID and sequence number.
 *
 * <p>Never reword a reply. Replies are part of the replicated state, which must be the same in
 * every release.
 */
final class SnapshotTable {
    private final JournalStore store;

    SnapshotTable(JournalStore store) {
        this.store = store;
    }

    JournalReply save(Command.SaveSnapshot command) {
        if (command.sequenceNr() < 0 || command.persistenceId().indexOf('\0') >= 0) {
            return new JournalReply.Malformed(
                    "Expected a sequence number from 0, and an id without NUL");
        }
        store.map(Table.SNAPSHOTS)
                .put(
                        Table.entityKey(command.persistenceId(), command.sequenceNr()),
                        new WireWriter()
                                .i64(command.timestamp())
                                .remainingBytes(command.bytes())
                                .toBytes());
        return new JournalReply.Done();
    }

    void delete(Command.DeleteSnapshots command) {
        var map = store.map(Table.SNAPSHOTS);
        var key = newestCandidateKey(command.persistenceId(), command.range());
        while (key != null && isAtOrAboveMinKey(key, command.persistenceId(), command.range())) {
            if (isInRange(key, command.range())) {
                map.remove(key);
            }
            key = map.lowerKey(key);
        }
    }

    /** Returns whether a snapshot includes this event. */
    boolean covers(String persistenceId, long sequenceNr) {
        var key = newestCandidateKey(persistenceId, SnapshotRange.upTo(Long.MAX_VALUE));
        return key != null && key.compareTo(Table.entityKey(persistenceId, sequenceNr)) >= 0;
    }

    /** Returns the newest snapshot in the range. */
    JournalReply load(Query.LoadSnapshot query) {
        var map = store.map(Table.SNAPSHOTS);
        var key = newestCandidateKey(query.persistenceId(), query.range());
        while (key != null && isAtOrAboveMinKey(key, query.persistenceId(), query.range())) {
            if (isInRange(key, query.range())) {
                var in = readerFor(key);
                return new JournalReply.Snapshot(
                        Table.parseSequenceNr(key), in.i64(), in.remainingBytes());
            }
            key = map.lowerKey(key);
        }
        return new JournalReply.NoSnapshot();
    }

    private @Nullable String newestCandidateKey(String persistenceId, SnapshotRange range) {
        return store.map(Table.SNAPSHOTS)
                .floorKey(Table.entityKey(persistenceId, Math.max(0, range.maxSequenceNr())));
    }

    private static boolean isAtOrAboveMinKey(
            String key, String persistenceId, SnapshotRange range) {
        return key.compareTo(Table.entityKey(persistenceId, Math.max(0, range.minSequenceNr())))
                >= 0;
    }

    private boolean isInRange(String key, SnapshotRange range) {
        var timestamp = readerFor(key).i64();
        return range.contains(Table.parseSequenceNr(key), timestamp);
    }

    private WireReader readerFor(String key) {
        return new WireReader(Objects.requireNonNull(store.map(Table.SNAPSHOTS).get(key)));
    }
}
