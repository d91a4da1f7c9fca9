package dev.belay.persistence.raft.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.persistence.raft.TestVoters;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.Query;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("it measures the heap")
class JournalStoreTest {
    private static final int EVENT_BYTES = 10_000;

    @TempDir Path directory;

    private static void append(JournalStore store, long index) {
        var logic = new JournalLogic(store, List.of("a"));
        var command = TestVoters.appendCommand("vm|a", index, new byte[EVENT_BYTES]);
        logic.apply(
                index, CommandCodec.encode(new CommandCodec.Request(UUID.randomUUID(), command)));
        store.setLastApplied(TermIndex.valueOf(1, index));
    }

    @Test
    void recoversLastCommittedStateAfterCrash() throws IOException {
        var file = directory.resolve("journal.mv");
        var store = JournalStore.open(file);
        append(store, 1);
        append(store, 2);
        store.commit();
        append(store, 3);
        store.closeWithoutCommit();

        try (var reopenedStore = JournalStore.open(file)) {
            assertThat(reopenedStore.lastApplied()).contains(TermIndex.valueOf(1, 2));
            assertThat(reopenedStore.map(Table.EVENTS)).hasSize(2);
            assertThat(reopenedStore.map(Table.ORDER)).hasSize(2);
        }
    }

    @Test
    void neverCommitsAutomatically() throws IOException {
        var file = directory.resolve("journal.mv");
        try (var store = JournalStore.open(file)) {
            store.commit();
            long initialSize = Files.size(file);
            // Write more than MVStore would buffer by default.
            for (int i = 1; i <= 3000; i++) {
                append(store, i);
            }
            assertThat(Files.size(file)).isEqualTo(initialSize);
            store.closeWithoutCommit();
        }
    }

    @Test
    void keepsEventsOnDiskInsteadOfHeap() throws IOException {
        try (var store = JournalStore.open(directory.resolve("journal.mv"))) {
            long initialHeap = usedHeap();
            int eventCount = 8000; // 80 MB
            for (int i = 1; i <= eventCount; i++) {
                append(store, i);
                if (i % 100 == 0) {
                    store.commit();
                }
            }
            long heapGrowth = usedHeap() - initialHeap;
            assertThat(heapGrowth).isLessThan((long) eventCount * EVENT_BYTES / 3);
            var logic = new JournalLogic(store, List.of("a"));
            var query = new Query.Events("vm|a", 4000, 4001, 10, 1 << 20);
            assertThat(((JournalReply.Events) logic.query(query)).events()).hasSize(2);
        }
    }

    private static long usedHeap() {
        for (int i = 0; i < 3; i++) {
            System.gc();
        }
        var runtime = Runtime.getRuntime();
        return runtime.totalMemory() - runtime.freeMemory();
    }

    @Test
    void snapshotContainsStateAsOfViewCreation() throws IOException {
        var snapshot = directory.resolve("snapshot");
        var restoredFile = directory.resolve("copy.mv");
        try (var store = JournalStore.open(directory.resolve("journal.mv"))) {
            for (int i = 1; i <= 50; i++) {
                append(store, i);
            }
            try (var view = store.openView()) {
                for (int i = 51; i <= 500; i++) {
                    append(store, i);
                    store.commit();
                }
                store.compact();
                SnapshotFile.write(view, snapshot);
            }
        }
        SnapshotFile.restore(snapshot, restoredFile);
        try (var restored = JournalStore.open(restoredFile)) {
            assertThat(restored.lastApplied()).contains(TermIndex.valueOf(1, 50));
            assertThat(restored.map(Table.EVENTS)).hasSize(50);
            assertThat(restored.map(Table.REQUESTS)).hasSize(50);
        }
    }
}
