package dev.belay.backup;

import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ByteProgress;
import dev.belay.model.OffsiteCopy;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Copies finished backups to restic repositories, and applies a job's retention there. All methods
 * block.
 */
final class OffsiteUploader {
    /** Pruning reads the repository's whole index, and may rewrite data. */
    private static final Duration PRUNE_INTERVAL = Duration.ofHours(20);

    private final Map<String, TimeMark> prunedAtByLocation = new ConcurrentHashMap<>();

    /** Detects a stalled upload, which looks busy because restic keeps printing its status. */
    private static final class UploadProgress {
        private final ProgressJob job;
        private volatile ByteProgress bytes = new ByteProgress(0, 0);
        private volatile TimeMark changedAt = TimeMark.now();
        private boolean isFinished;

        UploadProgress(ProgressJob job) {
            this.job = job;
        }

        void update(ByteProgress latest) {
            if (!latest.equals(bytes)) {
                bytes = latest;
                changedAt = TimeMark.now();
            }
        }

        void finish() {
            isFinished = true;
        }

        void report() {
            if (!isFinished && changedAt.isOlderThan(Tool.STALL_TIMEOUT)) {
                throw new CancellationException(
                        "No progress for %d minutes. Check the target and the repository"
                                .formatted(Tool.STALL_TIMEOUT.toMinutes()));
            }
            job.reportBytes(bytes.doneBytes(), bytes.totalBytes());
        }
    }

    void upload(OffsiteCopy copy, ProgressJob job) throws IOException {
        var backup = new BackupDirectory(Path.of(copy.directory()));
        requireComplete(backup);
        var progress = new UploadProgress(job);
        var restic = new Restic(copy.repository(), progress::report);
        restic.connect();
        // Removes only stale locks, such as that of a server that failed.
        restic.run("unlock");
        // restic groups snapshots by host, so the series takes the host's place.
        var series =
                backup.origin().map(origin -> origin.vmId() + "/" + origin.series()).orElseThrow();
        send(restic, backup, series, progress);
        progress.finish();
        job.send(
                ProgressLine.succeeded(Map.of("folder", copy.directory()))
                        .withWarning(applyRetention(restic, copy, series, tagsOf(backup))));
    }

    private static String tagsOf(BackupDirectory backup) {
        return Restic.TAG + backup.sourceDoubt().map(_ -> "," + Restic.DOUBTFUL_TAG).orElse("");
    }

    private static void send(
            Restic restic, BackupDirectory backup, String series, UploadProgress progress)
            throws IOException {
        var tags =
                String.join(
                        ",",
                        tagsOf(backup),
                        Restic.VM_TAG + backup.vmName(),
                        Restic.BACKUP_TAG + backup.name());
        var arguments =
                new ArrayList<>(
                        List.of("backup", "--ignore-inode", "--host", series, "--tag", tags));
        // With a parent, restic does not read the chain's earlier backups again.
        var previous = restic.snapshots("--host", series).reversed().stream().findFirst();
        requireNewFilesIntact(
                backup, previous.map(Restic.Snapshot::chain).orElse(List.of()), progress);
        previous.ifPresent(parent -> arguments.add("--parent=" + parent.id()));
        arguments.add("--");
        BackupChain.withAncestors(backup).forEach(member -> arguments.add(member.name()));
        var snapshotId = new AtomicReference<>("");
        try {
            restic.runJson(
                    backup.path().resolveSibling(""),
                    arguments,
                    message -> {
                        if (message.has("bytes_done")) {
                            progress.update(
                                    new ByteProgress(
                                            message.path("bytes_done").asLong(),
                                            message.path("total_bytes").asLong()));
                        }
                        if (message.has("snapshot_id")) {
                            snapshotId.set(message.path("snapshot_id").asText());
                        }
                    });
            requireComplete(backup);
        } catch (IOException e) {
            // restic saves a snapshot even if files were missing or unreadable.
            if (!snapshotId.get().isEmpty()) {
                restic.run("forget", snapshotId.get());
            }
            throw e;
        }
    }

    private static void requireComplete(BackupDirectory backup) throws IOException {
        var problem = new KnownDamage().find(backup);
        if (problem.isPresent()) {
            throw new IOException(
                    "%s is damaged or was removed: %s".formatted(backup.name(), problem.get()));
        }
    }

    /**
     * Verifies what restic will read, because the copy may replace an older one (safety rule 49).
     * restic takes the other files from the previous copy, unless they were rewritten.
     */
    private static void requireNewFilesIntact(
            BackupDirectory backup, List<String> previousChain, UploadProgress progress)
            throws IOException {
        var files = RemovalPlan.requiredFiles(backup);
        if (BackupVerification.isUntouched(backup)) {
            previousChain.forEach(name ->
                    files.keySet()
                            .removeIf(file -> file.startsWith(backup.path().resolveSibling(name))));
        }
        try (var verification =
                new BackgroundVerification(
                        listener -> new FileVerifier().findDamage(files, listener))) {
            var damage =
                    verification.await(bytes -> {
                        progress.update(bytes);
                        progress.report();
                    });
            if (damage.isPresent()) {
                throw new IOException(
                        damage.get()
                                + ", so it was not copied. The next backup will be a full one");
            }
        }
    }

    /**
     * A failure is only a warning, because the new copy is valid.
     *
     * @param tags selects the copies that the new one may replace; a doubtful one replaces no
     *     trusted one
     */
    private Optional<String> applyRetention(
            Restic restic, OffsiteCopy copy, String series, String tags) {
        var retention = copy.retention();
        var location = copy.repository().location();
        try {
            restic.run(
                    "forget",
                    "--host",
                    series,
                    "--tag",
                    tags,
                    "--group-by=host",
                    "--keep-last=" + copy.keepLast(),
                    "--keep-daily=" + retention.days(),
                    "--keep-weekly=" + retention.weeks(),
                    "--keep-monthly=" + retention.months());
            var prunedAt = prunedAtByLocation.get(location);
            if (prunedAt == null || prunedAt.isOlderThan(PRUNE_INTERVAL)) {
                restic.run("prune");
                prunedAtByLocation.put(location, TimeMark.now());
            }
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("older copies were not removed: " + e.getMessage());
        }
    }
}
