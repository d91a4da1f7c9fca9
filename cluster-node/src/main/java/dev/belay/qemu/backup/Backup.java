package dev.belay.qemu.backup;

import dev.belay.backup.BackupSeries;
import dev.belay.backup.BackupWriter;
import dev.belay.decision.backup.BackupJob;
import dev.belay.input.StepNews;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A backup in progress, which reports in lines of JSON. Closing it cancels it and leaves nothing
 * behind.
 */
public final class Backup implements GuestLine {
    private static final Logger log = LoggerFactory.getLogger(Backup.class);

    /** The progress when the earlier backups of its chain are verified. */
    private static final int VERIFIED = 20;

    /** The progress when the disks are copied; the rest is for checksums. */
    private static final int COPIED = 90;

    private static final int MAX_WARNINGS = 10;

    private final BackupJob job;
    private final BackupTarget.Mount mount;
    private final BackupWriter writer;
    private final BackupSource source;
    private final ImageSaving saving;
    private final QemuImg images;
    private final QemuSettings settings;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final StepNews news = new StepNews();

    /** Why it was aborted; empty if it was not. */
    private volatile String fault = "";

    private volatile boolean isPruning;
    private volatile boolean isFinished;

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
        saving = new ImageSaving(settings);
        images = new QemuImg(settings);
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
            QemuSettings settings, BackupJob job, Opener opener, Runnable withoutSource) {
        Backup backup;
        try {
            backup = new Backup(settings, job, opener);
        } catch (IOException | RuntimeException e) {
            withoutSource.run();
            throw new HypervisorException(explain(job, e), true);
        }
        try {
            var disks = backup.source.open(backup::abort);
            Thread.ofPlatform()
                    .daemon()
                    .name("backup-" + job.disks().vm())
                    .start(() -> backup.run(disks));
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

    /** Whether it may still remove older backups, which it does after releasing the disks. */
    public boolean isActive() {
        return !isFinished && (fault.isEmpty() || isPruning);
    }

    private void abort(String why) {
        fault = why;
        saving.breakOff();
    }

    private boolean isNextToDisks() {
        return Path.of(job.order().folder()).startsWith(settings.disksDir().toAbsolutePath());
    }

    private void run(Map<String, String> disks) {
        if (isNextToDisks()) {
            Thread.ofPlatform()
                    .daemon()
                    .name("backup-space")
                    .start(() -> HeldSnapshot.watchRoom(settings, ended, this::abort));
        }
        try {
            writer.assignSequence();
            writer.removeAbandoned();
            writer.chooseParent(
                            percent -> {
                                requireWanted();
                                news.percent(percent * VERIFIED / 100);
                            })
                    .ifPresent(why -> news.tell(Map.of("done", false, "warning", why)));
            copy(disks);
            source.release();
            long bytes =
                    disks.keySet().stream()
                            .mapToLong(disk -> images.dataBytes(disk, writer.image(disk)))
                            .sum();
            writer.complete(
                    bytes,
                    percent -> {
                        requireWanted();
                        news.percent(COPIED + percent * (100 - COPIED) / 100);
                    });
            // Retention cannot be canceled once it has begun.
            isPruning = true;
            var pruned =
                    fault.isEmpty()
                            ? writer.prune()
                            : new BackupSeries.Pruned(List.of(), List.of());
            // Set before the last line, because the client's next request may follow at once.
            isFinished = true;
            report(pruned);
        } catch (IOException | RuntimeException e) {
            isFinished = true;
            source.release();
            log.warn("Backup of {} failed", job.disks().vm(), e);
            news.failed(fault.isEmpty() ? explain(job, e) : fault);
            writer.discard();
        } finally {
            news.end();
            ended.countDown();
        }
    }

    private void requireWanted() {
        if (!fault.isEmpty()) {
            throw new HypervisorException(fault, false);
        }
    }

    private void copy(Map<String, String> disks) throws IOException {
        int done = 0;
        boolean changed = false;
        for (var disk : disks.entrySet()) {
            int before = 100 * done++;
            ImageSaving.Progress progress =
                    percent -> {
                        source.requireUnchanged();
                        news.percent(
                                VERIFIED
                                        + (before + percent)
                                                * (COPIED - VERIFIED)
                                                / 100
                                                / disks.size());
                    };
            var image = writer.image(disk.getKey());
            var base = writer.base(disk.getKey());
            if (base.isPresent()) {
                changed |= saving.saveChanges(disk.getValue(), base.get(), image, progress);
            } else {
                saving.save(disk.getValue(), image, progress);
                changed = true;
            }
        }
        if (!changed) {
            writer.markUnchanged();
        }
        source.requireUnchanged();
    }

    private void report(BackupSeries.Pruned pruned) {
        var line =
                new HashMap<String, Object>(
                        Map.of(
                                "done",
                                true,
                                "server",
                                job.disks().server().value(),
                                "folder",
                                writer.path().toString(),
                                "mountPoint",
                                mount.point(),
                                "fileSystem",
                                mount.fileSystem(),
                                "removed",
                                pruned.removed()));
        if (!pruned.warnings().isEmpty()) {
            line.put(
                    "warning",
                    pruned.warnings().stream()
                            .limit(MAX_WARNINGS)
                            .collect(Collectors.joining("; ")));
        }
        news.tell(line);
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

    @Override
    public byte[] read() throws IOException {
        return news.next();
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A backup stream is read-only.");
    }

    /** The client is gone, or has read the last line. */
    @Override
    public void close() {
        abort("The backup was canceled.");
        source.release();
        news.end();
    }
}
