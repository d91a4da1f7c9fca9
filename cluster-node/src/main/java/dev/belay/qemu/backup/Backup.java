package dev.belay.qemu.backup;

import dev.belay.backup.BackupSeries;
import dev.belay.backup.BackupWriter;
import dev.belay.decision.backup.BackupJob;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLines;
import dev.belay.job.StepNews;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A backup in progress. Closing its job cancels it and leaves nothing behind. */
public final class Backup {
    private static final Logger log = LoggerFactory.getLogger(Backup.class);

    private static final Duration TOUCH_INTERVAL = Duration.ofMinutes(10);

    private static final int MAX_WARNINGS = 10;

    private final BackupJob job;
    private final BackupTarget.Mount mount;
    private final BackupWriter writer;
    private final BackupSource source;

    private final QemuSettings settings;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final ProgressJob progress = new ProgressJob(this::cancel);
    private final StepNews news = progress.news();
    private final CompletableFuture<BulkQueue.Slot> slot = new CompletableFuture<>();

    /** Why it was aborted; empty if it was not. */
    private volatile String fault = "";

    private volatile boolean isPruning;
    private volatile boolean isFinished;
    private volatile TimeMark activeAt = TimeMark.now();
    private TimeMark touchedAt = TimeMark.now();

    /** Finds the disks, once the target is known to work. */
    public interface Opener {
        BackupSource open() throws IOException;
    }

    private Backup(QemuSettings settings, BackupJob job, Opener opener) throws IOException {
        this.job = job;
        this.settings = settings;
        if (isNextToDisks()) {
            HeldSnapshot.refuseWithoutRoom(settings);
        }

        mount = BackupTarget.check(Path.of(job.order().folder()).resolveSibling(""), job);
        writer = new BackupWriter(job.disks().vm().value(), job.order(), job.history());
        try {
            source = opener.open();
        } catch (IOException | RuntimeException e) {
            writer.discard();
            throw e;
        }
    }

    /**
     * Returns once the point in time is fixed. A hanging target blocks the calling thread, which
     * should not be a virtual one.
     *
     * @param withoutSource runs if this fails before there is a source to release
     */
    public static Backup begin(
            QemuSettings settings,
            BackupJob job,
            Opener opener,
            BulkQueue queue,
            RemovalGuard guard,
            Runnable withoutSource) {
        Backup backup;
        try {
            backup = new Backup(settings, job, opener);
        } catch (IOException | RuntimeException e) {
            withoutSource.run();
            throw new HypervisorException(explain(job, e), true);
        }
        try {
            var disks = backup.source.open(backup::abort);
            backup.progress.start(
                    "backup-" + job.disks().vm(), _ -> backup.run(disks, guard, queue));
            return backup;
        } catch (IOException | RuntimeException e) {
            backup.source.release();
            backup.writer.discard();
            throw new HypervisorException(explain(job, e), true);
        }
    }

    /**
     * Removes a snapshot that an earlier process of the node left. Returns at once.
     *
     * @param isBegun whether there is a new backup, which does that itself
     */
    public static void clearAfter(Replica replica, BooleanSupplier isBegun) {
        HeldSnapshot.clearAfter(replica, isBegun);
    }

    public ProgressLines lines() {
        return new ProgressLines(progress);
    }

    /** Whether it may still remove older backups, which it does after releasing the disks. */
    public boolean isActive() {
        return !isFinished && (fault.isEmpty() || isPruning);
    }

    private void abort(String why) {
        fault = why;
    }

    private boolean isNextToDisks() {
        return Path.of(job.order().folder()).startsWith(settings.disksDir().toAbsolutePath());
    }

    private void run(Map<String, RawDisk> disks, RemovalGuard guard, BulkQueue queue) {
        Thread.ofVirtual().name("backup-stall").start(this::watchForStall);
        if (isNextToDisks()) {
            Thread.ofPlatform()
                    .daemon()
                    .name("backup-space")
                    .start(() -> HeldSnapshot.watchRoom(settings, ended, this::abort));
        }
        try (var admitted = enter(queue)) {
            slot.complete(admitted);
            writer.assignSequence();
            writer.removeAbandoned();
            copy(disks);
            source.release();
            var images = new QemuImg(settings, this::requireWanted);
            long bytes =
                    disks.keySet().stream()
                            .mapToLong(disk -> images.dataBytes(disk, writer.image(disk)))
                            .sum();
            writer.complete(
                    bytes,
                    read -> {
                        requireWanted();
                        news.bytes(
                                BackupCopy.COPIED
                                        + read.percent() * (100 - BackupCopy.COPIED) / 100,
                                read.done(),
                                read.total());
                    });
            news.percent(100);
            // Retention cannot be canceled once it has begun.
            isPruning = true;
            var pruned =
                    fault.isEmpty()
                            ? writer.prune(guard)
                            : new BackupSeries.Pruned(List.of(), List.of());
            // Set before the last line, because the client's next request may follow at once.
            isFinished = true;
            report(pruned);
        } catch (IOException | RuntimeException e) {
            isFinished = true;
            source.release();
            log.warn("Backup of {} failed", job.disks().vm(), e);
            news.tell(Progress.failed(fault.isEmpty() ? explain(job, e) : fault));
            writer.discard();
        } finally {
            ended.countDown();
        }
    }

    private BulkQueue.Slot enter(BulkQueue queue) {
        return queue.enter(
                BulkQueue.Urgency.BACKGROUND,
                source.priority(),
                "backups",
                others -> {
                    requireReadable();
                    news.waitingFor(others);
                });
    }

    /** A hung mount blocks the backup's own thread, so this one frees what others wait for. */
    private void watchForStall() {
        try {
            while (!ended.await(1, TimeUnit.SECONDS)) {
                if (fault.isEmpty()
                        && !isPruning
                        && activeAt.isOlderThan(Tool.STALL_LIMIT)) {
                    news.tell(Progress.failed(
                            "No progress for %d minutes. Check that the backup storage is responding."
                                    .formatted(Tool.STALL_LIMIT.toMinutes())));
                    progress.close();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Notes that the work goes on, and ends it if it was aborted. */
    private void requireWanted() {
        if (!fault.isEmpty()) {
            throw new HypervisorException(fault, false);
        }
        activeAt = TimeMark.now();
        if (touchedAt.isOlderThan(TOUCH_INTERVAL)) {
            touchedAt = activeAt;
            writer.touch();
        }
    }

    private void requireReadable() {
        requireWanted();
        source.requireUnchanged();
    }

    private void copy(Map<String, RawDisk> disks) throws IOException {
        try {
            new BackupCopy(settings, writer, news, this::requireReadable).run(disks);
        } catch (HypervisorException e) {
            requireReadable();
            source.diagnose().ifPresent(this::abort);
            throw e;
        }
    }

    private void report(BackupSeries.Pruned pruned) {
        var result =
                Map.of(
                        "server", job.disks().server().value(),
                        "folder", writer.path().toString(),
                        "mountPoint", mount.point(),
                        "fileSystem", mount.fileSystem(),
                        "removed", pruned.removed());
        var warning = pruned.warnings().stream().limit(MAX_WARNINGS).reduce((a, b) -> a + "; " + b);
        news.tell(Progress.succeeded(result).withWarning(warning));
    }

    private static String explain(BackupJob job, Exception failure) {
        var why = String.valueOf(failure.getMessage());
        var target = Path.of(job.order().folder()).resolveSibling("");
        // Neither Java nor qemu-img reports the error number.
        if (why.contains("No space left") || why.contains("quota exceeded")) {
            return "Not enough free space in %s on %s. Free up space or choose another directory. Older backups are removed only after the new one is complete."
                    .formatted(target, job.disks().server());
        }
        return failure instanceof IOException
                ? "Cannot access %s. Check that %s is mounted and writable.".formatted(why, target)
                : why;
    }

    /** The client is gone, or has read the last line. */
    private void cancel() {
        abort("The backup was canceled.");
        var _ = slot.thenAccept(BulkQueue.Slot::close);
        source.release();
    }
}
