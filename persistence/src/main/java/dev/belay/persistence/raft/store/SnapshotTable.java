package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Stores entity snapshots by persistence ID and sequence number. */
final class SnapshotTable {
    private final JournalStore store;

    SnapshotTable(JournalStore store) {
        this.store = store;
    }

    JournalReply save(Command.SaveSnapshot save) {
        if (save.sequenceNr() < 0 || save.persistenceId().indexOf('\0') >= 0) {
            return new JournalReply.Malformed(
                    "Expected a sequence number from 0, and an id without NUL");
        }
        store.map(Table.SNAPSHOTS)
                .put(
                        Table.key(save.persistenceId(), save.sequenceNr()),
                        new WireWriter()
                                .i64(save.timestamp())
                                .remainingBytes(save.bytes())
                                .toBytes());
        return new JournalReply.Done();
    }

    void delete(Command.DeleteSnapshots delete) {
        var map = store.map(Table.SNAPSHOTS);
        var key = floorKey(delete.persistenceId(), delete.range());
        while (key != null && isAtOrAboveMinKey(key, delete.persistenceId(), delete.range())) {
            if (matches(key, delete.range())) {
                map.remove(key);
            }
            key = map.lowerKey(key);
        }
    }

    /** Returns the newest snapshot in the range. */
    JournalReply load(Query.LoadSnapshot load) {
        var map = store.map(Table.SNAPSHOTS);
        var key = floorKey(load.persistenceId(), load.range());
        while (key != null && isAtOrAboveMinKey(key, load.persistenceId(), load.range())) {
            if (matches(key, load.range())) {
                var in = row(key);
                return new JournalReply.Snapshot(
                        Table.sequenceNr(key), in.i64(), in.remainingBytes());
            }
            key = map.lowerKey(key);
        }
        return new JournalReply.NoSnapshot();
    }

    private @Nullable String floorKey(String persistenceId, SnapshotRange range) {
        return store.map(Table.SNAPSHOTS)
                .floorKey(Table.key(persistenceId, Math.max(0, range.maxSequenceNr())));
    }

    private static boolean isAtOrAboveMinKey(
            String key, String persistenceId, SnapshotRange range) {
        return key.compareTo(Table.key(persistenceId, Math.max(0, range.minSequenceNr()))) >= 0;
    }

    private boolean matches(String key, SnapshotRange range) {
        var timestamp = row(key).i64();
        return range.contains(Table.sequenceNr(key), timestamp);
    }

    private WireReader row(String key) {
        return new WireReader(Objects.requireNonNull(store.map(Table.SNAPSHOTS).get(key)));
    }
}
