package dev.belay.backup;

import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ListedBackup;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.VerificationRequest;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.replica.BackupStore;
import dev.belay.replica.DataChannel;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/** Lists, verifies and removes backups on this server's file systems. */
public final class LocalBackupStore implements BackupStore {
    /** Keeps a list of backups small enough to be sent to another node in one message. */
    private static final int MAX_LISTED_BACKUPS = 200;

    /** Limits how many threads can get stuck when a target hangs. */
    private static final int MAX_THREADS_PER_TARGET = 8;

    private final Map<List<String>, Semaphore> permitsByTargets = new ConcurrentHashMap<>();

    private final AdmissionControl admission;
    private final OffsiteUploader uploader = new OffsiteUploader();
    private volatile RemovalGuard removalGuard = RemovalGuard.NONE;

    /** Runs a task once the server has the capacity to process the given number of bytes. */
    public interface AdmissionControl {
        void run(long bytes, Consumer<String> waitListener, Await.Step work) throws IOException;
    }

    public LocalBackupStore() {
        this((_, _, work) -> work.run());
    }

    public LocalBackupStore(AdmissionControl admission) {
        this.admission = admission;
    }

    @Override
    public void setRemovalGuard(RemovalGuard removalGuard) {
        this.removalGuard = removalGuard;
    }

    public RemovalGuard removalGuard() {
        return removalGuard;
    }

    @Override
    public CompletionStage<List<ListedBackup>> list(
            VmName vm, List<String> vmIds, List<String> targetDirectories) {

        return runInBackground(
                targetDirectories,
                () -> {
                    var backups = new ArrayList<Map.Entry<BackupDirectory, BackupManifest>>();
                    for (var target : targetDirectories) {
                        for (var backup :
                                Files.isDirectory(Path.of(target))
                                        ? BackupIndex.of(Path.of(target))
                                                .namedAfterOrWithId(vm.value(), vmIds)
                                        : List.<BackupDirectory>of()) {
                            if (!backup.isUnfinished() && !BackupChain.isMarkedRemoved(backup)) {
                                backup.manifest()
                                        .filter(manifest ->
                                                manifest.origin()
                                                        .filter(origin ->
                                                                vmIds.contains(origin.vmId()))
                                                        .isPresent())
                                        .ifPresent(manifest ->
                                                backups.add(Map.entry(backup, manifest)));
                            }
                        }
                    }
                    var knownDamage = new KnownDamage();
                    // Snapshots sort first, so that MAX_LISTED_BACKUPS drops ordinary backups
                    // rather than
                    // snapshots.
                    return backups.stream()
                            .sorted(
                                    Comparator.comparing(
                                                    (Map.Entry<BackupDirectory, BackupManifest>
                                                                    entry) ->
                                                            entry.getValue().snapshot().isPresent())
                                            .thenComparing(entry -> entry.getValue().created())
                                            .reversed())
                            .limit(MAX_LISTED_BACKUPS)
                            .map(entry ->
                                    toListedBackup(entry.getKey(), entry.getValue(), knownDamage))
                            // A backup that was pruned meanwhile would look damaged.
                            .filter(backup ->
                                    backup.problem().isEmpty()
                                            || Files.exists(Path.of(backup.directory())))
                            .toList();
                });
    }

    private static ListedBackup toListedBackup(
            BackupDirectory backup, BackupManifest manifest, KnownDamage knownDamage) {
        return new ListedBackup(
                backup.path().toString(),
                manifest.created(),
                manifest.origin().orElseThrow().series(),
                manifest.snapshot(),
                manifest.hasClonedImage()
                        ? manifest.restoredBytes()
                        : manifest.files().values().stream().mapToLong(Checksum::bytes).sum(),
                manifest.parent(),
                knownDamage.find(backup),
                manifest.sourceDoubt(),
                manifest.freezeHeld());
    }

    @Override
    public CompletionStage<DataChannel> verify(String directory) {
        var backup = new BackupDirectory(Path.of(directory));
        var job =
                new ProgressJob(
                        "verify " + backup.name(), runningJob -> verify(backup, runningJob));
        return CompletableFuture.completedFuture(new ProgressChannel(job));
    }

    @Override
    public CompletionStage<DataChannel> verifyDue(VerificationRequest request) {
        return runInBackground(
                List.of(request.target()),
                () -> {
                    var verification = ScheduledVerification.of(request);
                    return new ProgressChannel(
                            new ProgressJob(
                                    "verify backups of " + request.vm(), verification::run));
                });
    }

    @Override
    public CompletionStage<DataChannel> copyOffsite(OffsiteCopy copy) {
        return runInBackground(
                targetOf(copy.directory()),
                () -> {
                    if (!Files.isDirectory(Path.of(copy.directory()))) {
                        throw new IOException(copy.directory() + " does not exist");
                    }
                    return new ProgressChannel(
                            new ProgressJob("off-site copy", job -> uploader.upload(copy, job)));
                });
    }

    private void verify(BackupDirectory backup, ProgressJob job) throws IOException {
        admission.run(
                backup.manifest().filter(BackupManifest::hasClonedImage).isPresent()
                        ? 0
                        : backup.restoredSizeBytes(),
                job::reportWaiting,
                () -> requireIntact(backup, job));
        backup.doubtWarning().map(ProgressLine::ofWarning).ifPresent(job::send);
        var spec = backup.specWithImagePaths(backup.specification().orElseThrow(), backup.path());
        job.send(
                ProgressLine.succeeded(
                        Map.of(
                                "restoredBytes",
                                backup.restoredSizeBytes(),
                                "specification",
                                spec)));
    }

    /**
     * Throws if the backup is damaged. The files are read on another thread, so that a hung mount
     * cannot hold up the tasks that are waiting in {@link AdmissionControl}.
     */
    private static void requireIntact(BackupDirectory backup, ProgressJob job) throws IOException {
        try (var verification =
                new BackgroundVerification(progress ->
                        Optional.of(
                                        String.join(
                                                "; ",
                                                BackupVerification.verify(backup, progress)
                                                        .problems()))
                                .filter(text -> !text.isEmpty()))) {
            var damage =
                    verification.await(
                            update -> job.reportBytes(update.doneBytes(), update.totalBytes()));
            if (damage.isPresent()) {
                throw new IOException(
                        "%s is damaged: %s. Nothing was changed."
                                .formatted(backup.name(), damage.get()));
            }
        }
    }

    @Override
    public CompletionStage<Void> remove(String directory) {
        return runInBackground(
                        targetOf(directory),
                        () -> {
                            var backup = new BackupDirectory(Path.of(directory));
                            if (backup.manifest().isPresent()) {
                                BackupChain.remove(backup, removalGuard);
                            } else if (backup.hasManifestFile()) {
                                throw new IOException(
                                        "Cannot read the manifest of "
                                                + directory
                                                + ". Nothing was removed.");
                            }
                            return directory;
                        })
                .thenAccept(_ -> {});
    }

    @Override
    public CompletionStage<Optional<String>> checkTarget(String directory) {
        // The dot triggers an automount.
        var path = Path.of(directory, ".");
        return runInBackground(
                List.of(directory),
                () ->
                        Optional.of(directory + " does not exist")
                                .filter(_ -> !Files.isDirectory(path))
                                .or(() ->
                                        Optional.of(directory + " is not writable")
                                                .filter(_ -> !Files.isWritable(path))));
    }

    private static List<String> targetOf(String backupDirectory) {
        return List.of(Path.of(backupDirectory).resolveSibling("").toString());
    }

    private <T> CompletionStage<T> runInBackground(List<String> targets, Callable<T> work) {
        var ioThreadPermits =
                permitsByTargets.computeIfAbsent(
                        targets, _ -> new Semaphore(MAX_THREADS_PER_TARGET));
        if (!ioThreadPermits.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new IOException("The backup storage is not responding."));
        }
        var result = new CompletableFuture<T>();
        Threads.daemon("backups")
                .start(() -> {
                    try {
                        result.complete(work.call());
                    } catch (Exception e) {
                        result.completeExceptionally(e);
                    } finally {
                        ioThreadPermits.release();
                    }
                });
        return result;
    }
}
