package dev.belay.persistence.raft;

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
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.MD5FileUtil;
import org.h2.mvstore.MVStoreException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes snapshot files, one at a time, on a thread of its own. */
final class SnapshotExport implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotExport.class);

    private static final String PART = ".part";
    private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(30);

    private final SimpleStateMachineStorage snapshots;
    private final ExecutorService worker =
            Executors.newSingleThreadExecutor(
                    Thread.ofPlatform().name("journal-snapshot").daemon().factory());
    private final Consumer<MVStoreException> onDamage;
    private boolean running;
    private TimeMark notBefore = TimeMark.now();
    private @Nullable SingleFileSnapshotInfo finished;

    SnapshotExport(SimpleStateMachineStorage snapshots, Consumer<MVStoreException> onDamage) {
        this.snapshots = snapshots;
        this.onDamage = onDamage;
    }

    synchronized boolean isIdle() {
        return !running && notBefore.hasPassed();
    }

    /** Begins to write a snapshot of {@code view}, which is closed afterwards. */
    synchronized void start(JournalStore.View view, TermIndex at) {
        running = true;
        worker.execute(() -> run(view, at));
    }

    /**
     * The Raft index of a snapshot that became whole since the last call; it counts from now on.
     */
    synchronized Optional<Long> takeFinished() {
        var info = finished;
        finished = null;
        // A snapshot installed meanwhile may be newer, and has taken the folder with it.
        if (info == null || !Files.exists(info.getFile().getPath())) {
            return Optional.empty();
        }
        snapshots.updateLatestSnapshot(info);
        return Optional.of(info.getIndex());
    }

    private void run(JournalStore.View view, TermIndex at) {
        Optional<SingleFileSnapshotInfo> written = Optional.empty();
        try (view) {
            written = Optional.of(write(view, at));
        } catch (MVStoreException e) {
            onDamage.accept(e);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Snapshot at {} failed; keeping the Raft log", at, e);
        }
        synchronized (this) {
            finished = written.orElse(null);
            running = false;
            // A full disk is not helped by trying with each entry.
            notBefore = TimeMark.after(written.isPresent() ? Duration.ZERO : PAUSE_AFTER_FAILURE);
        }
    }

    private SingleFileSnapshotInfo write(JournalStore.View view, TermIndex at) throws IOException {
        var target = snapshots.getSnapshotFile(at.getTerm(), at.getIndex());
        var part = Path.of(target.getPath() + PART);
        deleteParts(part.resolveSibling("."));
        try {
            SnapshotFile.write(view, part);
            // The sum first: a crash must not leave a snapshot that Ratis would use without one.
            var digest = MD5FileUtil.computeMd5ForFile(part.toFile());
            MD5FileUtil.saveMD5File(target, digest);
            Files.move(
                    part,
                    target.toPath(),
                    StandardCopyOption.ATOMIC_MOVE,
                    StandardCopyOption.REPLACE_EXISTING);
            return new SingleFileSnapshotInfo(new FileInfo(target.toPath(), digest), at);
        } catch (IOException | RuntimeException e) {
            // A disk that is full must not be left fuller.
            Files.deleteIfExists(part);
            throw e;
        }
    }

    /** Deletes what crashes left. Nobody else writes such files. */
    private static void deleteParts(Path folder) throws IOException {
        try (var parts = Files.newDirectoryStream(folder, "*" + PART)) {
            for (var part : parts) {
                Files.delete(part);
            }
        }
    }

    @Override
    public void close() {
        worker.shutdown();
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
