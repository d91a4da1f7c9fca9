package dev.belay.backup;

import dev.belay.job.ByteCounter;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ByteProgress;
import dev.belay.model.VerificationRequest;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * Verifies the backups of a series that are due (safety rule 49). A manifest's modification time is
 * when its files last matched their checksums. An interrupted verification therefore repeats at
 * most one backup, and servers that share the storage do not repeat each other's work. All methods
 * block.
 *
 * @param backups includes those of the VM whose series is unknown, because the manifest is damaged
 */
record ScheduledVerification(VerificationRequest request, List<BackupDirectory> backups) {
    /** About half of a gigabit link, which leaves the rest to backups and guests. */
    static final long BYTES_PER_SECOND = 64L << 20;

    /** A later time comes from a wrong clock, and must not postpone the verification. */
    private static final Duration MAX_CLOCK_SKEW = Duration.ofDays(1);

    static ScheduledVerification of(VerificationRequest request) throws IOException {
        var target = Path.of(request.target());
        if (Files.notExists(target)) {
            return new ScheduledVerification(request, List.of());
        }
        var backups =
                BackupIndex.of(target)
                        .namedAfterOrWithId(request.vm().value(), request.vmIds())
                        .stream()
                        .filter(backup ->
                                !backup.isUnfinished()
                                        && (backup.vmName().equals(request.vm().value())
                                                || backup.origin()
                                                        .filter(origin ->
                                                                request.vmIds()
                                                                        .contains(origin.vmId()))
                                                        .isPresent()))
                        .filter(backup -> isInSeries(backup, request) || hasDamagedManifest(backup))
                        .toList();
        return new ScheduledVerification(request, backups);
    }

    private static boolean isInSeries(BackupDirectory backup, VerificationRequest request) {
        return backup.origin()
                .filter(origin -> origin.clusterId().equals(request.clusterId()))
                .filter(origin -> origin.series().equals(request.series()))
                .isPresent();
    }

    private static boolean hasDamagedManifest(BackupDirectory backup) {
        return backup.manifest().isEmpty() && backup.hasManifestFile();
    }

    /** Reads on another thread, so that a hung mount ends the job. */
    void run(ProgressJob job) throws IOException {
        try (var verification =
                new BackgroundVerification(progress -> verify(Instant.now(), progress))) {
            var failure =
                    verification.await(progress ->
                            job.reportBytes(progress.doneBytes(), progress.totalBytes()));
            var directory = backups.isEmpty() ? "" : request.target();
            job.send(
                    failure.map(ProgressLine::failed)
                            .orElse(ProgressLine.succeeded(Map.of("folder", directory))));
        }
    }

    /** Returns a problem that no list of backups will show. Marked damage has its own alert. */
    Optional<String> verify(Instant now, Consumer<ByteProgress> progress) {
        var dueBackups = backups.stream().filter(backup -> isDue(backup, now)).toList();
        long totalBytes =
                dueBackups.stream()
                        .flatMap(backup -> filesToRead(backup).stream())
                        .map(Map.Entry::getValue)
                        .mapToLong(Checksum::bytes)
                        .sum();
        var onBytesRead = new ByteCounter(totalBytes, progress).andThen(new Throttle());
        var problems = new ArrayList<String>();
        for (var backup : dueBackups) {
            var problem = verify(backup, now, onBytesRead);
            // Retention may have removed the backup meanwhile.
            if (problem.isPresent()
                    && Files.exists(backup.path())
                    && new KnownDamage().find(backup).isEmpty()) {
                problems.add("%s: %s".formatted(backup.name(), problem.get()));
            }
        }
        for (var backup : backups) {
            if (hasDamagedManifest(backup)) {
                problems.add(
                        "%s is unreadable or invalid. Repair it, or delete its directory"
                                .formatted(manifestOf(backup)));
            }
        }
        return problems.stream().findFirst();
    }

    private static Optional<String> verify(
            BackupDirectory backup, Instant now, LongConsumer onBytesRead) {
        for (var file : filesToRead(backup)) {
            var problem =
                    BackupVerification.findMismatch(file.getKey(), file.getValue(), onBytesRead);
            if (problem.isPresent() && !DamageMarker.isSet(file.getKey())) {
                return problem;
            }
        }
        try {
            Files.getFileAttributeView(
                            manifestOf(backup),
                            BasicFileAttributeView.class,
                            LinkOption.NOFOLLOW_LINKS)
                    .setTimes(FileTime.from(now), null, null);
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("the verification cannot be recorded in " + e.getMessage());
        }
    }

    private boolean isDue(BackupDirectory backup, Instant now) {
        var verifiedAt = Instant.ofEpochMilli(manifestOf(backup).toFile().lastModified());
        return (!verifiedAt.plus(Duration.ofDays(request.intervalDays())).isAfter(now)
                        || verifiedAt.isAfter(now.plus(MAX_CLOCK_SKEW)))
                && backup.manifest().isPresent();
    }

    /** Skips files with known damage, but not the others, which later backups may still use. */
    private static List<Map.Entry<Path, Checksum>> filesToRead(BackupDirectory backup) {
        return backup.checksums().entrySet().stream()
                .filter(file ->
                        !DamageMarker.isSet(file.getKey())
                                && file.getKey().toFile().length() == file.getValue().bytes())
                .toList();
    }

    private static Path manifestOf(BackupDirectory backup) {
        return backup.path().resolve(BackupDirectory.MANIFEST_FILE);
    }

    /** Makes each block take its share of a second, so that no burst follows a slow period. */
    private static final class Throttle implements LongConsumer {
        private TimeMark blockStartedAt = TimeMark.now();

        @Override
        public void accept(long bytes) {
            try {
                Thread.sleep(
                        Duration.ofSeconds(bytes)
                                .dividedBy(BYTES_PER_SECOND)
                                .minus(blockStartedAt.elapsed()));
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                throw new CancellationException();
            }
            blockStartedAt = TimeMark.now();
        }
    }
}
