package dev.belay.persistence.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.h2.mvstore.MVStoreException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the store of one voter and decides whether what lies there can be trusted. If not, it is
 * made anew from the newest snapshot file, and the Raft log adds what came after.
 *
 * <p>The store is not synced for each write. A process that dies loses nothing by that, a machine
 * that dies may lose any part of the file, and MVStore does not notice all such holes. So a store
 * that was open when the machine went down is never used again.
 */
final class StoreDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(StoreDirectory.class);
    private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

    private final Path directory;
    private final Path file;
    private final Path openMarker;

    StoreDirectory(Path directory) {
        this.directory = directory;
        file = directory.resolve("journal.mv");
        openMarker = directory.resolve("opened-at-boot");
    }

    /** Opens a store that holds at least what {@code snapshot} holds. */
    JournalStore open(Optional<SingleFileSnapshotInfo> snapshot) throws IOException {
        Files.createDirectories(directory);
        if (Files.exists(openMarker) && !Files.readString(openMarker).equals(bootId())) {
            discard("the machine went down while the store was open");
        }
        var store = openOrRecreate();
        // This is noted before a snapshot is read that may be damaged: otherwise the next try would
        // put this store aside.
        Files.writeString(openMarker, bootId());
        if (snapshot.isPresent() && appliedIndex(store) < snapshot.get().getIndex()) {
            store.close();
            restore(snapshot.get());
            store = JournalStore.open(file);
        }
        return store;
    }

    private static long appliedIndex(JournalStore store) {
        return store.lastApplied().map(applied -> applied.getIndex()).orElse(-1L);
    }

    private JournalStore openOrRecreate() throws IOException {
        try {
            return JournalStore.open(file);
        } catch (MVStoreException | IllegalStateException e) {
            discard("cannot open the file: " + e.getMessage());
            return JournalStore.open(file);
        }
    }

    private void restore(SingleFileSnapshotInfo snapshot) throws IOException {
        var path = snapshot.getFile().getPath();
        LOG.info("Rebuilding the cluster log store from {}", path);
        // The sum is computed anew, as after a restart the known one was itself read from beside
        // the file.
        MD5FileUtil.verifySavedMD5(path.toFile(), MD5FileUtil.computeMd5ForFile(path.toFile()));
        SnapshotFile.restore(path, file);
    }

    /** The store was closed with everything on disk: it can be used after any kind of restart. */
    void markClosedCleanly() throws IOException {
        Files.deleteIfExists(openMarker);
    }

    /** Puts the store aside, for somebody to look at; the next open makes a new one. */
    void discard(String reason) throws IOException {
        if (Files.exists(file)) {
            LOG.warn("Moving cluster log store {} aside: {}", file, reason);
            Files.move(
                    file,
                    file.resolveSibling("journal.mv.damaged"),
                    StandardCopyOption.REPLACE_EXISTING);
        }
    }

    /**
     * A text that is another one after each start of the machine. Where that is unknown, it is
     * another one each time.
     */
    private static String bootId() throws IOException {
        return Files.exists(BOOT_ID)
                ? Files.readString(BOOT_ID).strip()
                : java.util.UUID.randomUUID().toString();
    }
}
