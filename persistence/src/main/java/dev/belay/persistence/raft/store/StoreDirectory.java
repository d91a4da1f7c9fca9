package dev.belay.persistence.raft.store;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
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
 * Opens a voter's {@link JournalStore} and decides whether the existing file can be trusted. An
 * untrusted store is rebuilt from the latest snapshot and the Raft log.
 *
 * <p>A store that was open during a machine crash is never trusted. The store is not synced on
 * every write, so such a crash may lose any part of the file, and MVStore does not always detect
 * that. A process crash loses nothing.
 */
public final class StoreDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(StoreDirectory.class);
    private static final Path BOOT_ID_FILE = Path.of("/proc/sys/kernel/random/boot_id");

    private static final String SCRUBBED_FILE = "scrubbed-to";

    private final Path directory;
    private final Path storeFile;

    /**
     * Holds the ID of the boot during which the store was opened. A clean close deletes this file.
     * A marker left over from an earlier boot is taken as a sign of a machine crash.
     */
    private final Path openMarker;

    public StoreDirectory(Path directory) {
        this.directory = directory;
        storeFile = directory.resolve("journal.mv");
        openMarker = directory.resolve("opened-at-boot");
    }

    /**
     * Opens the store. If it is older than the given Raft snapshot, it is first rebuilt from that
     * snapshot.
     */
    public JournalStore open(Optional<SingleFileSnapshotInfo> snapshot) throws IOException {
        Files.createDirectories(directory);
        if (Files.exists(openMarker) && !Files.readString(openMarker).equals(bootId())) {
            discard("the machine went down while the store was open");
            // Another crash must not bring the store back without its marker.
            DurableFile.force(directory);
            Files.delete(openMarker);
        }
        // The marker must be durable before the first write to the store. An existing one is kept,
        // so that restarting the process needs no free space.
        if (!Files.exists(openMarker)) {
            DurableFile.write(openMarker, bootId());
        }
        var store = openOrRecreate();
        if (snapshot.isPresent() && appliedIndex(store) < snapshot.get().getIndex()) {
            store.close();
            restore(snapshot.get());
            store = JournalStore.open(storeFile);
        }
        return store;
    }

    private static long appliedIndex(JournalStore store) {
        return store.lastApplied().map(applied -> applied.getIndex()).orElse(-1L);
    }

    private JournalStore openOrRecreate() throws IOException {
        try {
            return JournalStore.open(storeFile);
        } catch (MVStoreException | IllegalStateException e) {
            discard("cannot open the file: " + e.getMessage());
            return JournalStore.open(storeFile);
        }
    }

    private void restore(SingleFileSnapshotInfo snapshot) throws IOException {
        var snapshotFile = snapshot.getFile().getPath();
        LOG.info("Rebuilding the cluster log store from {}", snapshotFile);
        // Recompute the checksum from the snapshot's data. After a restart, Ratis loads its cached
        // checksum from the MD5 file, so comparing the cached value with that file would prove
        // nothing.
        MD5FileUtil.verifySavedMD5(
                snapshotFile.toFile(), MD5FileUtil.computeMd5ForFile(snapshotFile.toFile()));
        SnapshotFile.restore(snapshotFile, storeFile);
    }

    /** Returns where a new store is built, to replace one that has traces of deleted data. */
    public Path rewrittenFile() {
        return directory.resolve("journal.mv.rewritten");
    }

    /** Replaces the store's file. Both stores must be closed. */
    public JournalStore switchToRewritten() throws IOException {
        // Freeing a large file takes long, and happens only when this is closed.
        var oldFile = FileChannel.open(storeFile);
        try {
            Files.move(rewrittenFile(), storeFile, StandardCopyOption.ATOMIC_MOVE);
            return JournalStore.open(storeFile);
        } finally {
            Thread.ofPlatform().daemon().start(() -> release(oldFile));
        }
    }

    private void release(FileChannel oldFile) {
        try (oldFile) {
            Files.deleteIfExists(damagedFile());
        } catch (IOException e) {
            LOG.warn("Cannot delete an old cluster log store in {}: {}", directory, e.toString());
        }
    }

    private Path damagedFile() {
        return directory.resolve("journal.mv.damaged");
    }

    /** Returns the offset up to which this disk has no trace of trimmed events. */
    public long scrubbedTo() {
        try {
            return Long.parseLong(Files.readString(directory.resolve(SCRUBBED_FILE)));
        } catch (IOException | NumberFormatException _) {
            return 0;
        }
    }

    public void markScrubbed(long offset) throws IOException {
        DurableFile.write(directory.resolve(SCRUBBED_FILE), Long.toString(offset));
    }

    /** Records that the store was synced and closed, so that it can be reused after a reboot. */
    public void markClosedCleanly() throws IOException {
        Files.deleteIfExists(openMarker);
    }

    /** Moves the store aside for inspection. The next {@link #open} creates a new store. */
    public void discard(String reason) throws IOException {
        if (Files.exists(storeFile)) {
            LOG.warn("Moving cluster log store {} aside: {}", storeFile, reason);
            Files.move(storeFile, damagedFile(), StandardCopyOption.REPLACE_EXISTING);
        }
    }

    /** Returns an ID that changes with every boot, or a random ID if the OS provides none. */
    private static String bootId() throws IOException {
        return Files.exists(BOOT_ID_FILE)
                ? Files.readString(BOOT_ID_FILE).strip()
                : java.util.UUID.randomUUID().toString();
    }
}
