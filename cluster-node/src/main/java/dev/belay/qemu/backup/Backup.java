package dev.belay.qemu.backup;

import dev.belay.backup.BackupSeries;
import dev.belay.backup.BackupWriter;
import dev.belay.decision.backup.BackupJob;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.job.ProgressStream;
import dev.belay.model.BackupContext;
import dev.belay.model.ByteProgress;
import dev.belay.os.Threads;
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
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running backup of a VM's disks. Closing its {@link ProgressJob} cancels the backup and removes
 * the partial files.
 */
public final class Backup {
    private static final Logger log = LoggerFactory.getLogger(Backup.class);

    private static final Duration DIRECTORY_TOUCH_INTERVAL = Duration.ofSeconds(10);

    private static final int MAX_WARNINGS = 10;

    /** Longer than the requester waits for the guest agent. */
    private static final Duration FREEZE_REPORT_TIMEOUT = Duration.ofMinutes(1);

    private final BackupJob job;
    private final BackupTarget.Mount mount;
    private final BackupWriter writer;
    private final BackupSource source;

    private final QemuSettings settings;
    private final CountDownLatch workerExited = new CountDownLatch(1);
    private final ProgressJob progressJob = new ProgressJob(this::cancel);
    private final ProgressStream reporter = progressJob.nonThrowingReporter();
    private final CompletableFuture<BulkQueue.Slot> queueSlot = new CompletableFuture<>();
    private final CompletableFuture<Boolean> freezeHeld = new CompletableFuture<>();

    /** Empty unless the backup was aborted. */
    private volatile String abortReason = "";

    private volatile boolean isPruning;
    private volatile boolean isFinished;
    private volatile TimeMark lastProgressAt = TimeMark.now();
    private volatile TimeMark lastTouchedAt = TimeMark.now();

    /** Locates the disks to back up. Called after the target directory has been checked. */
    public interface SourceLocator {
        BackupSource locate() throws IOException;
    }

    private Backup(QemuSettings settings, BackupJob job, SourceLocator locator) throws IOException {
        this.job = job;
        this.settings = settings;
        if (isTargetInDisksDirectory()) {
            SnapshotHandle.requireFreeSpace(settings);
        }

        mount = BackupTarget.check(Path.of(job.parameters().directory()).resolveSibling(""), job);
        writer =
                new BackupWriter(
                        job.disks().vm().value(), job.parameters(), job.context().orElseThrow());
        try {
            source = locator.locate();
        } catch (IOException | RuntimeException e) {
            writer.discard();
            throw e;
        }
    }

    /**
     * Starts a backup, and returns once the state of the disks has been captured. Call this on a
     * platform thread, because unresponsive backup storage can block the thread indefinitely.
     *
     * @param onEarlyFailure runs if this method fails before the disks have been located
     */
    public static Backup start(
            QemuSettings settings,
            BackupJob job,
            SourceLocator locator,
            BulkQueue queue,
            RemovalGuard removalGuard,
            Runnable onEarlyFailure) {
        Backup backup;
        try {
            backup = new Backup(settings, job, locator);
        } catch (IOException | RuntimeException e) {
            onEarlyFailure.run();
            throw new HypervisorException(describeFailure(job, e), true);
        }
        try {
            var disks = backup.source.open(backup::abort);
            backup.progressJob.start(
                    "backup-" + job.disks().vm(), _ -> backup.run(disks, removalGuard, queue));
            return backup;
        } catch (IOException | RuntimeException e) {
            backup.source.release();
            backup.writer.discard();
            throw new HypervisorException(describeFailure(job, e), true);
        }
    }

    /**
     * Removes, in the background, any temporary disk snapshot that an earlier node process left.
     *
     * @param isNewBackupRunning whether a new backup of the VM is running. If so, that backup
     *     removes the stale snapshot instead.
     */
    public static void removeStaleSnapshot(Replica replica, BooleanSupplier isNewBackupRunning) {
        SnapshotHandle.removeStale(replica, isNewBackupRunning);
    }

    public ProgressChannel progressChannel() {
        return new ProgressChannel(progressJob, report -> freezeHeld.complete(report.done()));
    }

    /**
     * Returns whether this backup is still copying disks or pruning earlier backups. It can be
     * pruning even after the VM's disks have been released.
     */
    public boolean isActive() {
        return !isFinished && (abortReason.isEmpty() || isPruning);
    }

    private void abort(String reason) {
        abortReason = reason;
    }

    private boolean isTargetInDisksDirectory() {
        return Path.of(job.parameters().directory())
                .startsWith(settings.disksDir().toAbsolutePath());
    }

    private void run(List<SourceDisk> disks, RemovalGuard removalGuard, BulkQueue queue) {
        Thread.ofVirtual().name("backup-stall").start(this::watchForStall);
        Threads.daemon("backup-target").start(this::keepTouchingDirectory);
        if (isTargetInDisksDirectory()) {
            Threads.daemon("backup-space")
                    .start(() ->
                            SnapshotHandle.watchFreeSpace(settings, workerExited, this::abort));
        }
        try {
            job.context()
                    .flatMap(BackupContext::sourceDoubt)
                    .ifPresent(doubt ->
                            reporter.send(
                                    ProgressLine.ofWarning(
                                            "this backup is doubtful, because %s. Retention keeps the last trusted backup"
                                                    .formatted(doubt))));
            writer.assignSequenceNumber();
            writer.removeAbandonedBackups();
            copy(disks, queue);
            source.release();
            recordFreeze();
            var qemuImg = new QemuImg(settings, this::checkAbortAndRecordProgress);
            long bytes =
                    writer.knownRestoredBytes()
                            .orElseGet(() ->
                                    disks.stream()
                                            .map(disk -> disk.spec().name())
                                            .mapToLong(disk ->
                                                    qemuImg.dataBytes(disk, writer.imagePath(disk)))
                                            .sum());
            writer.complete(
                    bytes,
                    bytesRead -> {
                        checkAbortAndRecordProgress();
                        reporter.reportBytes(
                                BackupDiskCopier.COPY_PHASE_PERCENT
                                        + bytesRead.percent()
                                                * (100 - BackupDiskCopier.COPY_PHASE_PERCENT)
                                                / 100,
                                bytesRead.doneBytes(),
                                bytesRead.totalBytes());
                    });
            var pruneResult = writer.prune(removalGuard, new PruningProgress());
            reporter.reportPercent(100);
            // Set the flag before reporting the result, so that the client's next request does not
            // find this backup active.
            isFinished = true;
            reportSuccess(pruneResult);
        } catch (IOException | RuntimeException e) {
            isFinished = true;
            source.release();
            log.warn("Backup of {} failed", job.disks().vm(), e);
            reporter.send(
                    ProgressLine.failed(
                            abortReason.isEmpty() ? describeFailure(job, e) : abortReason));
            writer.discard();
        } finally {
            var _ = queueSlot.thenAccept(BulkQueue.Slot::close);
            workerExited.countDown();
        }
    }

    private void recordFreeze() {
        if (job.context().filter(BackupContext::isFreezeReported).isPresent()) {
            writer.setFreezeHeld(
                    freezeHeld
                            .completeOnTimeout(
                                    false, FREEZE_REPORT_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                            .join());
        }
    }

    /** The backup is complete by now, so an abort ends only the pruning. */
    private final class PruningProgress implements BackupWriter.PruningListener {
        @Override
        public void onVerificationProgress(ByteProgress progress) {
            if (!abortReason.isEmpty()) {
                throw new CancellationException(abortReason);
            }
            lastProgressAt = TimeMark.now();
            reporter.reportBytes(100, progress.doneBytes(), progress.totalBytes());
        }

        @Override
        public boolean beginRemovals() {
            isPruning = true;
            return abortReason.isEmpty();
        }
    }

    private BulkQueue.Slot acquireSlot(BulkQueue queue) {
        return queue.acquire(
                BulkQueue.Urgency.BACKGROUND,
                source.vmPriority(),
                "backups",
                blockingJobs -> {
                    recordProgressAndCheckSource();
                    reporter.reportWaiting(blockingJobs);
                });
    }

    /**
     * Cancels the backup if it stalls, so that its queue slot and the VM's disks are released. Runs
     * on a separate thread, because a hung mount blocks the backup's own thread.
     */
    private void watchForStall() {
        try {
            while (!workerExited.await(1, TimeUnit.SECONDS)) {
                if (!abortReason.isEmpty() || isPruning) {
                    continue;
                }
                var timeout = settings.storage().backupTargetTimeout();
                if (lastTouchedAt.isOlderThan(timeout.plus(DIRECTORY_TOUCH_INTERVAL))) {
                    giveUp(
                            "No response from the target for %d seconds."
                                    .formatted(timeout.toSeconds()));
                } else if (lastProgressAt.isOlderThan(Tool.STALL_TIMEOUT)) {
                    giveUp("No progress for %d minutes.".formatted(Tool.STALL_TIMEOUT.toMinutes()));
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void giveUp(String cause) {
        reporter.send(ProgressLine.failed(cause + " Check that the backup storage is responding."));
        progressJob.close();
    }

    /**
     * Keeps the directory from being removed as abandoned. That small write also tells a target
     * that hangs from one that is only slow.
     */
    private void keepTouchingDirectory() {
        lastTouchedAt = TimeMark.now();
        try {
            while (!workerExited.await(DIRECTORY_TOUCH_INTERVAL.toSeconds(), TimeUnit.SECONDS)) {
                writer.touch();
                lastTouchedAt = TimeMark.now();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Throws if the backup has been aborted. Otherwise resets the stall timer. */
    private void checkAbortAndRecordProgress() {
        if (!abortReason.isEmpty()) {
            throw new HypervisorException(abortReason, false);
        }
        lastProgressAt = TimeMark.now();
    }

    private void recordProgressAndCheckSource() {
        checkAbortAndRecordProgress();
        source.requireUnchanged();
    }

    private void copy(List<SourceDisk> disks, BulkQueue queue) throws IOException {
        try {
            if (!new BackupDiskCloner(
                            settings, writer, reporter, this::recordProgressAndCheckSource)
                    .tryRun(disks)) {
                queueSlot.complete(acquireSlot(queue));
                new BackupDiskCopier(settings, writer, reporter, this::recordProgressAndCheckSource)
                        .run(disks);
            }
            recordProgressAndCheckSource();
            source.confirmUnchanged();
        } catch (HypervisorException e) {
            recordProgressAndCheckSource();
            source.diagnoseCopyFailure().ifPresent(this::abort);
            throw e;
        }
    }

    private void reportSuccess(BackupSeries.PruneResult pruneResult) {
        var result =
                Map.of(
                        "server", job.disks().server().value(),
                        "folder", writer.finalPath().toString(),
                        "mountPoint", mount.mountPoint(),
                        "fileSystem", mount.fileSystem(),
                        "removed", pruneResult.removed());
        var warning =
                pruneResult.warnings().stream().limit(MAX_WARNINGS).reduce((a, b) -> a + "; " + b);
        reporter.send(ProgressLine.succeeded(result).withWarning(warning));
    }

    private static String describeFailure(BackupJob job, Exception failure) {
        var reason = String.valueOf(failure.getMessage());
        var target = Path.of(job.parameters().directory()).resolveSibling("");
        if (BackupTarget.isFull(failure)) {
            return "Not enough free space in %s on %s. Free up space or choose another directory. Older backups are removed only after the new one is complete."
                    .formatted(target, job.disks().server());
        }
        return failure instanceof IOException
                ? "Cannot access %s. Check that %s is mounted and writable."
                        .formatted(reason, target)
                : reason;
    }

    private void cancel() {
        abort("The backup was canceled.");
        freezeHeld.complete(false);
        var _ = queueSlot.thenAccept(BulkQueue.Slot::close);
        source.release();
    }
}
