package dev.belay.persistence.raft.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.util.SizeInBytes;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class SnapshotExportTest {
    private static final int SNAPSHOTS = 100;
    private static final SnapshotRetentionPolicy KEEP_TWO =
            new SnapshotRetentionPolicy() {
                @Override
                public int getNumSnapshotsRetained() {
                    return 2;
                }
            };

    @TempDir Path directory;

    /** While a snapshot is due, Ratis deletes old files after every entry that it applies. */
    @Test
    @Timeout(120)
    void snapshotKeepsItsChecksumWhileOldFilesAreDeleted() throws IOException {
        var notice = DamageNotice.in(directory);
        var storage = new CachingSnapshotStorage();
        try (var raftStorage =
                        RaftStorage.newBuilder()
                                .setDirectory(directory.resolve("raft").toFile())
                                .setOption(RaftStorage.StartupOption.FORMAT)
                                .setStorageFreeSpaceMin(SizeInBytes.ZERO)
                                .build();
                var store = JournalStore.open(directory.resolve("journal.mv"))) {
            raftStorage.initialize();
            storage.init(raftStorage);
            var snapshots = raftStorage.getStorageDir().getStateMachineDir().toPath();
            try (var export =
                    new SnapshotExport(storage, new SpareSnapshot(snapshots, notice), _ -> {})) {
                for (int index = 1; index <= SNAPSHOTS; index++) {
                    export.start(store.openView(), TermIndex.valueOf(1, index), Optional.empty());
                    while (export.registerFinishedSnapshot().isEmpty()) {
                        assertThat(Thread.interrupted()).as("has timed out").isFalse();
                        storage.cleanupOldSnapshots(KEEP_TWO);
                    }
                    storage.cleanupOldSnapshots(KEEP_TWO);

                    assertThat(snapshots.resolve("snapshot.1_%d.md5".formatted(index))).exists();
                    assertThat(snapshots.resolve("snapshot.1_" + (index - 2))).doesNotExist();
                }
            }
        }
        assertThat(notice.recent()).isEmpty();
    }
}
