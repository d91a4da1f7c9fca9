package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.Map;
import java.util.Optional;
import org.apache.ratis.server.protocol.TermIndex;
import org.h2.mvstore.MVMap;
import org.h2.mvstore.MVStore;
import org.h2.mvstore.MVStoreException;
import org.h2.mvstore.type.ByteArrayDataType;
import org.h2.mvstore.type.StringDataType;

/**
 * Stores the journal's state in one MVStore file on this voter's disk. The file always holds the
 * state as of some Raft entry, along with that entry's index. The file needs no fsync after each
 * write, because later entries can be replayed from the Raft log.
 *
 * <p>This class is not thread-safe: the owner must allow either one writer or many readers. Reads
 * may overlap a {@link #commit} if no other write is in progress.
 */
public final class JournalStore implements AutoCloseable {
    private static final String TERM_KEY = "term";
    private static final String INDEX_KEY = "index";
    private static final int CACHE_MIB = 8;

    private final MVStore store;
    private final Map<Table, MVMap<String, byte[]>> maps = new EnumMap<>(Table.class);

    private JournalStore(MVStore store) {
        this.store = store;
        for (var table : Table.values()) {
            maps.put(
                    table,
                    store.openMap(
                            table.mapName(),
                            new MVMap.Builder<String, byte[]>()
                                    .keyType(StringDataType.INSTANCE)
                                    .valueType(ByteArrayDataType.INSTANCE)));
        }
    }

    /**
     * Opens or creates a store.
     *
     * @throws MVStoreException if the file is damaged
     */
    public static JournalStore open(Path file) throws IOException {
        Files.createDirectories(file.toAbsolutePath().getParent());
        // Disable auto-commit. If half of a Raft entry were committed, replay after a crash would
        // apply that half again.
        var store =
                new MVStore.Builder()
                        .fileName(file.toString())
                        .autoCommitDisabled()
                        .autoCommitBufferSize(0)
                        .cacheSize(CACHE_MIB)
                        .open();
        store.setVersionsToKeep(0);
        return new JournalStore(store);
    }

    MVMap<String, byte[]> map(Table table) {
        var map = maps.get(table);
        if (map == null) {
            throw new IllegalStateException("Unknown table " + table);
        }
        return map;
    }

    /** Returns the last applied Raft entry, or empty for a new store. */
    public Optional<TermIndex> lastApplied() {
        var term = map(Table.META).get(TERM_KEY);
        var index = map(Table.META).get(INDEX_KEY);
        return term == null || index == null
                ? Optional.empty()
                : Optional.of(
                        TermIndex.valueOf(new WireReader(term).i64(), new WireReader(index).i64()));
    }

    public void setLastApplied(TermIndex applied) {
        setCounter(TERM_KEY, applied.getTerm());
        setCounter(INDEX_KEY, applied.getIndex());
    }

    /** Returns a counter from {@link Table#META}, or 0 if it was never set. */
    long counter(String name) {
        var bytes = map(Table.META).get(name);
        return bytes == null ? 0 : new WireReader(bytes).i64();
    }

    void setCounter(String name, long value) {
        map(Table.META).put(name, new WireWriter().i64(value).toBytes());
    }

    /** Writes the changes to the operating system, so that they survive a process crash. */
    public void commit() {
        store.commit();
    }

    /** Commits, and reclaims some of the space of overwritten pages. */
    public void compact() {
        store.compact(60, 4 << 20);
    }

    public void sync() {
        store.commit();
        store.sync();
    }

    /**
     * Returns a point-in-time view that can be read while writes continue. The file grows until the
     * view is closed.
     */
    public View openView() {
        return new View();
    }

    public final class View implements AutoCloseable {
        private final MVStore.TxCounter versionUsage;
        private final Map<Table, RowIterator> rowsByTable = new EnumMap<>(Table.class);

        private View() {
            store.commit();
            versionUsage = store.registerVersionUsage();
            for (var table : Table.values()) {
                rowsByTable.put(table, new RowIterator(map(table)));
            }
        }

        RowIterator rows(Table table) {
            var rows = rowsByTable.get(table);
            if (rows == null) {
                throw new IllegalStateException("Unknown table " + table);
            }
            return rows;
        }

        @Override
        public void close() {
            if (!store.isClosed()) {
                store.deregisterVersionUsage(versionUsage);
            }
        }
    }

    /** Iterates over a table's rows in key order, as of the iterator's creation. */
    static final class RowIterator implements Iterator<Map.Entry<String, byte[]>> {
        private final org.h2.mvstore.Cursor<String, byte[]> cursor;

        private RowIterator(MVMap<String, byte[]> map) {
            cursor = map.cursor(null, null, false);
        }

        @Override
        public boolean hasNext() {
            return cursor.hasNext();
        }

        @Override
        public Map.Entry<String, byte[]> next() {
            var key = cursor.next();
            return Map.entry(key, cursor.getValue());
        }
    }

    public boolean isClosed() {
        return store.isClosed();
    }

    /**
     * Closes the store and discards uncommitted changes. Use this if a Raft entry was only partly
     * applied.
     */
    public void closeWithoutCommit() {
        store.closeImmediately();
    }

    @Override
    public void close() {
        store.close();
    }
}
