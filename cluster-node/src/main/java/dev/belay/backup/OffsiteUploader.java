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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/**
 * Copies finished backups to restic repositories, and applies a job's retention there. All methods
 * block.
 */
final class OffsiteUploader {
    /** Pruning reads the repository's whole index, and may rewrite data. */
    private static final Duration PRUNE_INTERVAL = Duration.ofHours(20);

    /** Keeps the command line short. The next upload removes the rest. */
    private static final int MAX_REMOVED = 500;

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
        var origin = backup.origin().orElseThrow();
        var earlierCopies = copiesOfVm(restic, origin);
        send(restic, backup, copy, earlierCopies, progress);
        progress.finish();
        if (copy.repository().isAppendOnly()) {
            var problem = checkProtection(restic);
            job.send(
                    ProgressLine.succeeded(
                                    Map.of(
                                            "folder",
                                            copy.directory(),
                                            "protected",
                                            problem.isEmpty()))
                            .withWarning(problem));
        } else {
            job.send(
                    ProgressLine.succeeded(Map.of("folder", copy.directory()))
                            .withWarning(applyRetention(restic, copy, backup)));
        }
    }

    /** A failure is only a warning, because the new copy is valid. */
    private static Optional<String> checkProtection(Restic restic) {
        try {
            return DeletionCheck.isRefused(restic)
                    ? Optional.empty()
                    : Optional.of("the repository let the server delete a snapshot");
        } catch (IOException e) {
            return Optional.of(
                    "the attempt to delete a snapshot had no clear result: " + e.getMessage());
        }
    }

    /** Returns the VM's copies from all jobs, under all its names and IDs, oldest first. */
    private static List<Restic.Snapshot> copiesOfVm(Restic restic, BackupManifest.Origin origin)
            throws IOException {
        var ids = new HashSet<>(origin.predecessors());
        ids.add(origin.vmId());
        return restic.snapshots().stream().filter(copy -> ids.contains(copy.vmId())).toList();
    }

    private static void send(
            Restic restic,
            BackupDirectory backup,
            OffsiteCopy copy,
            List<Restic.Snapshot> earlierCopies,
            UploadProgress progress)
            throws IOException {
        var origin = backup.origin().orElseThrow();
        // restic groups snapshots by host, so the series takes the host's place.
        var series = origin.vmId() + "/" + origin.series();
        // The backup's own number starts over in a new target directory.
        long sequence = earlierCopies.isEmpty() ? 1 : earlierCopies.getLast().sequence() + 1;
        var tags =
                String.join(
                        ",",
                        Restic.TAG
                                + backup.sourceDoubt()
                                        .map(_ -> "," + Restic.DOUBTFUL_TAG)
                                        .orElse(""),
                        Restic.VM_TAG + backup.vmName(),
                        Restic.BACKUP_TAG + backup.name(),
                        Restic.CLUSTER_TAG + origin.clusterId(),
                        Restic.BYTES_TAG + CopySize.expectedFor(backup));
        // Until an update is final, a later copy may come from a server that cannot number it.
        if (!copy.firstVmId().isEmpty()) {
            tags +=
                    ","
                            + Restic.LINEAGE_TAG
                            + copy.firstVmId()
                            + ","
                            + Restic.SEQUENCE_TAG
                            + sequence;
        }
        var arguments =
                new ArrayList<>(
                        List.of("backup", "--ignore-inode", "--host", series, "--tag", tags));
        // With a parent, restic does not read the chain's earlier backups again.
        var previous =
                CopySize.firstComplete(
                        restic,
                        earlierCopies.reversed().stream()
                                .filter(each -> each.host().equals(series))
                                .toList());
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
                                            message.path("bytes_done").asLong(0),
                                            message.path("total_bytes").asLong(0)));
                        }
                        if (message.has("snapshot_id")) {
                            snapshotId.set(message.path("snapshot_id").asString(""));
                        }
                    });
            requireComplete(backup);
        } catch (IOException e) {
            // restic saves a snapshot even if files were missing or unreadable.
            if (!snapshotId.get().isEmpty() && !copy.repository().isAppendOnly()) {
                try {
                    restic.run("forget", snapshotId.get());
                } catch (IOException notRemoved) {
                    e.addSuppressed(notRemoved);
                }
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

    /** A failure is only a warning, because the new copy is valid. */
    private Optional<String> applyRetention(
            Restic restic, OffsiteCopy copy, BackupDirectory backup) {
        var origin = backup.origin().orElseThrow();
        var location = copy.repository().location();
        try {
            // A doubtful copy replaces no trusted one.
            var series =
                    copiesOfVm(restic, origin).stream()
                            .filter(each -> each.host().equals(each.vmId() + "/" + origin.series()))
                            .filter(each -> each.isDoubtful() || backup.sourceDoubt().isEmpty())
                            .toList();
            var expired = OffsiteCatalog.expired(series, copy.keepLast(), copy.retention());
            if (!expired.isEmpty()) {
                restic.run(
                        Stream.concat(
                                        Stream.of("forget"),
                                        expired.stream()
                                                .limit(MAX_REMOVED)
                                                .map(Restic.Snapshot::id))
                                .toArray(String[]::new));
            }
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
