package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Stores the journal's events, indexed by entity and by offset in the history. The history (table
 * {@code ORDER}) lists the events of all entities in one global order. An event's row starts with
 * its offset, or with 0 if the event is left out of the history.
 *
 * <p>Never reword a reply. Replies are part of the replicated state, which must be the same in
 * every release.
 */
final class EventTable {
    private static final String NEWEST_OFFSET_KEY = "newest-offset";

    private static final String TRIMMED_TO_KEY = "trimmed-to";

    private static final int MAX_ID_LENGTH = 1000;

    private final JournalStore store;

    EventTable(JournalStore store) {
        this.store = store;
    }

    /**
     * An entity's counters.
     *
     * @param isTrimmed whether {@link #trim} has deleted events, so that only a snapshot has its
     *     state
     */
    private record EntityRow(long highestSequenceNr, long deletedTo, boolean isTrimmed) {
        static EntityRow of(byte @Nullable [] bytes) {
            if (bytes == null) {
                return new EntityRow(0, 0, false);
            }
            var in = new WireReader(bytes);
            return new EntityRow(in.i64(), in.i64(), in.hasMore());
        }

        /** An untrimmed entity has the same bytes as in release 0.4.0. */
        byte[] toBytes() {
            var out = new WireWriter().i64(highestSequenceNr).i64(deletedTo);
            return (isTrimmed ? out.u8(1) : out).toBytes();
        }
    }

    private EntityRow entity(String persistenceId) {
        return EntityRow.of(store.map(Table.ENTITIES).get(persistenceId));
    }

    long highestSequenceNr(String persistenceId) {
        return entity(persistenceId).highestSequenceNr();
    }

    long newestOffset() {
        return store.counter(NEWEST_OFFSET_KEY);
    }

    Optional<JournalReply> findRejection(Command.Append append) {
        var id = append.persistenceId();
        if (append.events().isEmpty() || id.indexOf('\0') >= 0 || id.length() > MAX_ID_LENGTH) {
            return Optional.of(
                    new JournalReply.Malformed(
                            "Expected events, and an id without NUL of up to "
                                    + MAX_ID_LENGTH
                                    + " characters"));
        }
        long previousSequenceNr = 0;
        for (var event : append.events()) {
            if (event.sequenceNr() <= previousSequenceNr) {
                return Optional.of(
                        new JournalReply.Malformed("Expected rising sequence numbers from 1"));
            }
            previousSequenceNr = event.sequenceNr();
        }
        // Gaps are allowed, because Pekko skips the sequence number of a rejected event. A stale
        // writer is still detected: it has missed some events, so its next number is too low.
        long highestSequenceNr = highestSequenceNr(append.persistenceId());
        return append.events().getFirst().sequenceNr() <= highestSequenceNr
                ? Optional.of(new JournalReply.Conflict(highestSequenceNr))
                : Optional.empty();
    }

    void append(Command.Append append) {
        var events = store.map(Table.EVENTS);
        var history = store.map(Table.ORDER);
        long offset = newestOffset();
        for (var event : append.events()) {
            var key = Table.entityKey(append.persistenceId(), event.sequenceNr());
            if (append.inHistory()) {
                offset++;
                history.put(
                        Table.key(offset),
                        new WireWriter()
                                .text(append.persistenceId())
                                .i64(event.sequenceNr())
                                .toBytes());
            }
            events.put(
                    key,
                    new WireWriter()
                            .i64(append.inHistory() ? offset : 0)
                            .remainingBytes(event.bytes())
                            .toBytes());
        }
        store.setCounter(NEWEST_OFFSET_KEY, offset);
        var before = entity(append.persistenceId());
        var entity =
                new EntityRow(
                        append.events().getLast().sequenceNr(),
                        before.deletedTo(),
                        before.isTrimmed());
        store.map(Table.ENTITIES).put(append.persistenceId(), entity.toBytes());
    }

    void deleteTo(String persistenceId, long sequenceNr) {
        var entity = entity(persistenceId);
        long to = Math.min(sequenceNr, entity.highestSequenceNr());
        if (to <= entity.deletedTo()) {
            return;
        }
        var events = store.map(Table.EVENTS);
        var lastKey = Table.entityKey(persistenceId, to);
        var key = events.ceilingKey(Table.entityKey(persistenceId, 0));
        while (key != null && key.compareTo(lastKey) <= 0) {
            var removedRow = events.remove(key);
            long offset = removedRow == null ? 0 : new WireReader(removedRow).i64();
            if (offset > 0) {
                store.map(Table.ORDER).remove(Table.key(offset));
            }
            key = events.higherKey(key);
        }
        store.map(Table.ENTITIES)
                .put(
                        persistenceId,
                        new EntityRow(entity.highestSequenceNr(), to, entity.isTrimmed())
                                .toBytes());
    }

    long trimmedTo() {
        return store.counter(TRIMMED_TO_KEY);
    }

    /** Returns whether a replay from this sequence number would miss events. */
    boolean isTrimmed(String persistenceId, long sequenceNr) {
        var entity = entity(persistenceId);
        return entity.isTrimmed() && sequenceNr <= entity.deletedTo();
    }

    List<String> persistenceIds(String prefix) {
        var ids = new ArrayList<String>();
        for (var cursor = store.map(Table.ENTITIES).cursor(prefix);
                cursor.hasNext() && cursor.next().startsWith(prefix); ) {
            ids.add(cursor.getKey());
        }
        return ids;
    }

    JournalReply trim(long offset, SnapshotTable snapshots) {
        long end = Math.min(offset, newestOffset());
        var lastSequenceNrs = new TreeMap<String, Long>();
        for (var cursor = store.map(Table.ORDER).cursor(Table.key(0));
                cursor.hasNext() && Table.parseKey(cursor.next()) <= end; ) {
            var in = new WireReader(cursor.getValue());
            lastSequenceNrs.put(in.text(), in.i64());
        }
        for (var last : lastSequenceNrs.entrySet()) {
            if (!snapshots.covers(last.getKey(), last.getValue())) {
                return new JournalReply.GuardRefused(
                        last.getKey() + " has no snapshot of these events");
            }
        }
        lastSequenceNrs.forEach((id, sequenceNr) -> {
            deleteTo(id, sequenceNr);
            var entity = entity(id);
            store.map(Table.ENTITIES)
                    .put(
                            id,
                            new EntityRow(entity.highestSequenceNr(), entity.deletedTo(), true)
                                    .toBytes());
            snapshots.delete(new Command.DeleteSnapshots(id, SnapshotRange.upTo(sequenceNr - 1)));
        });
        store.setCounter(TRIMMED_TO_KEY, Math.max(end, trimmedTo()));
        return new JournalReply.Done();
    }

    List<StoredEvent> read(Query.Events query) {
        var results = new ArrayList<StoredEvent>();
        if (query.from() > query.to() || query.to() < 0 || query.maxEvents() <= 0) {
            return results;
        }
        var events = store.map(Table.EVENTS);
        var lastKey = Table.entityKey(query.persistenceId(), query.to());
        var cursor =
                events.cursor(Table.entityKey(query.persistenceId(), Math.max(0, query.from())));
        int totalBytes = 0;
        while (results.size() < query.maxEvents()
                && totalBytes < query.maxBytes()
                && cursor.hasNext()) {
            var key = cursor.next();
            if (key.compareTo(lastKey) > 0) {
                break;
            }
            var event = decodeEvent(key, cursor.getValue());
            results.add(event);
            totalBytes += event.bytes().length;
        }
        return results;
    }

    private static StoredEvent decodeEvent(String key, byte[] row) {
        var in = new WireReader(row);
        in.i64();
        return new StoredEvent(Table.parseSequenceNr(key), in.remainingBytes());
    }

    List<HistoryEntry> readHistory(Query.History query) {
        var results = new ArrayList<HistoryEntry>();
        var cursor = store.map(Table.ORDER).cursor(Table.key(Math.max(0, query.from())));
        int totalBytes = 0;
        while (results.size() < query.maxEvents()
                && totalBytes < query.maxBytes()
                && cursor.hasNext()) {
            long offset = Table.parseKey(cursor.next());
            var in = new WireReader(cursor.getValue());
            var persistenceId = in.text();
            var key = Table.entityKey(persistenceId, in.i64());
            var row = store.map(Table.EVENTS).get(key);
            if (row != null) {
                var event = decodeEvent(key, row);
                results.add(new HistoryEntry(offset, persistenceId, event));
                totalBytes += event.bytes().length;
            }
        }
        return results;
    }
}
