package dev.belay.persistence.raft.store;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.h2.mvstore.MVStoreException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes and verifies Raft snapshot files, one at a time, on a dedicated thread. */
public final class SnapshotExport implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotExport.class);

    static final String PARTIAL_SUFFIX = ".part";
    private static final Duration RETRY_DELAY = Duration.ofSeconds(30);
    private static final Duration VERIFICATION_INTERVAL = Duration.ofMinutes(10);

    private final CachingSnapshotStorage storage;
    private final SpareSnapshot spare;
    private final ExecutorService worker =
            Executors.newSingleThreadExecutor(
                    Thread.ofPlatform().name("journal-snapshot").daemon().factory());
    private final Consumer<MVStoreException> onCorruption;
    private TimeMark nextAttemptAt = TimeMark.now();
    private @Nullable SingleFileSnapshotInfo finishedSnapshot;
    private TimeMark nextVerificationAt = TimeMark.now();
    private volatile boolean isSnapshotDamaged;

    public SnapshotExport(
            CachingSnapshotStorage storage,
            SpareSnapshot spare,
            Consumer<MVStoreException> onCorruption) {
        this.storage = storage;
        this.spare = spare;
        this.onCorruption = onCorruption;
    }

    /** Call this periodically. */
    public synchronized void verifyIfDue() {
        if (nextVerificationAt.hasPassed() && !worker.isShutdown()) {
            nextVerificationAt = TimeMark.after(VERIFICATION_INTERVAL);
            worker.execute(() -> {
                if (!spare.repair()) {
                    isSnapshotDamaged = true;
                }
            });
        }
    }

    /** A snapshot from the leader has no second copy yet. */
    public synchronized void onSnapshotInstalled() {
        nextVerificationAt = TimeMark.now();
    }

    /** Returns whether only a new snapshot can replace the latest one. */
    public boolean isSnapshotDamaged() {
        return isSnapshotDamaged;
    }

    /** A finished snapshot must be registered first, because a scrub belongs to one snapshot. */
    public synchronized boolean canStart() {
        return !storage.isWriting() && finishedSnapshot == null && nextAttemptAt.hasPassed();
    }

    /**
     * Starts writing a snapshot from a view of the store, and closes the view afterward.
     *
     * @param newStore where to build a store from the snapshot as well
     */
    public synchronized void start(
            JournalStore.View storeView, TermIndex termIndex, Optional<Path> newStore) {
        storage.setWriting(true);
        worker.execute(() -> run(storeView, termIndex, newStore));
    }

    /** Registers a snapshot that has completed since the last call, and returns its Raft index. */
    public synchronized Optional<Long> registerFinishedSnapshot() {
        var snapshot = finishedSnapshot;
        finishedSnapshot = null;
        // The file may be missing, because installing a snapshot from the leader replaces the whole
        // directory.
        if (snapshot == null || !Files.exists(snapshot.getFile().getPath())) {
            return Optional.empty();
        }
        storage.updateLatestSnapshot(snapshot);
        isSnapshotDamaged = false;
        return Optional.of(snapshot.getIndex());
    }

    private void run(JournalStore.View storeView, TermIndex termIndex, Optional<Path> newStore) {
        Optional<SingleFileSnapshotInfo> snapshot = Optional.empty();
        try (storeView) {
            snapshot = Optional.of(write(storeView, termIndex, newStore));
            var _ = spare.repair();
        } catch (MVStoreException e) {
            onCorruption.accept(e);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Snapshot at {} failed; keeping the Raft log", termIndex, e);
        }
        synchronized (this) {
            finishedSnapshot = snapshot.orElse(null);
            storage.setWriting(false);
            // Back off after a failure. Otherwise, a full disk would cause another attempt for
            // every new log entry.
            nextAttemptAt = TimeMark.after(snapshot.isPresent() ? Duration.ZERO : RETRY_DELAY);
        }
    }

    private SingleFileSnapshotInfo write(
            JournalStore.View storeView, TermIndex termIndex, Optional<Path> newStore)
            throws IOException {
        var target = storage.getSnapshotFile(termIndex.getTerm(), termIndex.getIndex());
        var partialFile = Path.of(target.getPath() + PARTIAL_SUFFIX);
        deletePartialFiles(partialFile.resolveSibling("."));
        try {
            SnapshotFile.write(storeView, partialFile);
            if (newStore.isPresent()) {
                SnapshotFile.restore(partialFile, newStore.get());
            }
            // Write the checksum before renaming the file. Otherwise a crash could leave a snapshot
            // without a checksum, which Ratis would use unverified.
            var checksum = MD5FileUtil.computeMd5ForFile(partialFile.toFile());
            MD5FileUtil.saveMD5File(target, checksum);
            Files.move(
                    partialFile,
                    target.toPath(),
                    StandardCopyOption.ATOMIC_MOVE,
                    StandardCopyOption.REPLACE_EXISTING);
            return new SingleFileSnapshotInfo(new FileInfo(target.toPath(), checksum), termIndex);
        } catch (IOException | RuntimeException e) {
            // Free the space, because the disk may be full.
            Files.deleteIfExists(partialFile);
            throw e;
        }
    }

    /** Deletes partial files left by crashes. Only the worker writes such files. */
    private static void deletePartialFiles(Path directory) throws IOException {
        try (var partialFiles = Files.newDirectoryStream(directory, "*" + PARTIAL_SUFFIX)) {
            for (var partialFile : partialFiles) {
                Files.delete(partialFile);
            }
        }
    }

    @Override
    public void close() {
        synchronized (this) {
            worker.shutdown();
        }
        try {
            if (!worker.awaitTermination(30, TimeUnit.SECONDS)) {
                worker.shutdownNow();
            }
        } catch (InterruptedException e) {
            worker.shutdownNow();
            Thread.currentThread().interrupt();
        }
    }
}
