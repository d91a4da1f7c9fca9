package dev.belay.persistence.raft.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreDirectoryTest {
    private static final TermIndex LAST_APPLIED = TermIndex.valueOf(1, 7);
    private static final byte[] EVENT = new byte[10_000];

    @TempDir Path directory;

    @Test
    void rebuildsMissingStoreFromSnapshot() throws IOException {
        try (var store = openStore(writeSnapshot())) {
            assertThat(store.lastApplied()).contains(LAST_APPLIED);
            assertThat(store.map(Table.EVENTS).get("vm|a")).isEqualTo(EVENT);
        }
    }

    /** Flips a bit in the middle of an event. */
    @Test
    void rejectsCorruptSnapshot() throws IOException {
        var snapshot = writeSnapshot();
        var bytes = Files.readAllBytes(snapshot);
        bytes[bytes.length / 2] ^= 1;
        Files.write(snapshot, bytes);

        assertThatThrownBy(() -> openStore(snapshot)).hasMessageContaining("MD5");
    }

    private JournalStore openStore(Path snapshot) throws IOException {
        // Read the checksum from the MD5 file, as Ratis does after a restart.
        var checksum = MD5FileUtil.readStoredMd5ForFile(snapshot.toFile());
        var info = new SingleFileSnapshotInfo(new FileInfo(snapshot, checksum), LAST_APPLIED);
        return new StoreDirectory(directory.resolve("store")).open(Optional.of(info));
    }

    private Path writeSnapshot() throws IOException {
        var snapshot = directory.resolve("snapshot.1_7");
        try (var store = JournalStore.open(directory.resolve("other.mv"))) {
            store.map(Table.EVENTS).put("vm|a", EVENT);
            store.setLastApplied(LAST_APPLIED);
            try (var view = store.openView()) {
                SnapshotFile.write(view, snapshot);
            }
        }
        var checksum = MD5FileUtil.computeMd5ForFile(snapshot.toFile());
        MD5FileUtil.saveMD5File(snapshot.toFile(), checksum);
        return snapshot;
    }
}
