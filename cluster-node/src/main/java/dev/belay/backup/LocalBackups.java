package dev.belay.backup;

import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLines;
import dev.belay.model.ListedBackup;
import dev.belay.model.VmName;
import dev.belay.os.Waiting;
import dev.belay.replica.BackupStore;
import dev.belay.replica.GuestLine;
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
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/** {@link BackupStore} on this server's file systems. */
public final class LocalBackups implements BackupStore {
    /** The list has to fit into one message. */
    private static final int MAX_LISTED = 200;

    /** Storage that hangs must not collect threads. */
    private final Semaphore threads = new Semaphore(8);

    private final Admission admission;
    private volatile RemovalGuard guard = RemovalGuard.NONE;

    /** Runs work on this many bytes once the server has capacity for it. */
    public interface Admission {
        void run(long bytes, Consumer<String> whileWaiting, Waiting.Step work) throws IOException;
    }

    public LocalBackups() {
        this((_, _, work) -> work.take());
    }

    public LocalBackups(Admission admission) {
        this.admission = admission;
    }

    @Override
    public void guardWith(RemovalGuard guard) {
        this.guard = guard;
    }

    public RemovalGuard guard() {
        return guard;
    }

    @Override
    public CompletionStage<List<ListedBackup>> list(VmName vm, String vmIds, List<String> targets) {
        var ids = List.of(vmIds.split(" ", -1));
        return inThread(() -> {
            var found = new ArrayList<Map.Entry<BackupDirectory, BackupManifest>>();
            for (var target : targets) {
                for (var backup :
                        Files.isDirectory(Path.of(target))
                                ? BackupDirectory.in(Path.of(target))
                                : List.<BackupDirectory>of()) {
                    if (backup.name().startsWith(vm + "-")
                            && !backup.isUnfinished()
                            && !BackupChain.isRemoved(backup)) {
                        backup.manifest()
                                .filter(manifest ->
                                        manifest.origin()
                                                .filter(origin -> ids.contains(origin.vmId()))
                                                .isPresent())
                                .ifPresent(manifest -> found.add(Map.entry(backup, manifest)));
                    }
                }
            }
            // Snapshots come first, so that many backups cannot hide one.
            return found.stream()
                    .sorted(
                            Comparator.comparing((Map.Entry<BackupDirectory, BackupManifest> one) ->
                                            one.getValue().snapshot().isPresent())
                                    .thenComparing(one -> one.getValue().created())
                                    .reversed())
                    .limit(MAX_LISTED)
                    .map(one -> listed(one.getKey(), one.getValue()))
                    .toList();
        });
    }

    private static ListedBackup listed(BackupDirectory backup, BackupManifest manifest) {
        return new ListedBackup(
                backup.path().toString(),
                manifest.created(),
                manifest.origin().orElseThrow().series(),
                manifest.snapshot(),
                manifest.files().values().stream().mapToLong(Checksum::bytes).sum(),
                manifest.parent(),
                Verification.missing(backup).stream().findFirst());
    }

    @Override
    public CompletionStage<GuestLine> verify(String folder) {
        var backup = new BackupDirectory(Path.of(folder));
        var job = new ProgressJob("verify " + backup.name(), started -> verify(backup, started));
        return CompletableFuture.completedFuture(new ProgressLines(job));
    }

    private void verify(BackupDirectory backup, ProgressJob job) throws IOException {
        admission.run(backup.restoredBytes(), job::waitingFor, () -> requireIntact(backup, job));
        var spec = backup.withImages(backup.specification().orElseThrow(), backup.path());
        job.tell(
                Progress.succeeded(
                        Map.of("restoredBytes", backup.restoredBytes(), "specification", spec)));
    }

    /** Reads on another thread, so that a hung mount cannot keep its place in the queue. */
    private static void requireIntact(BackupDirectory backup, ProgressJob job) throws IOException {
        try (var check =
                new BackgroundCheck(progress ->
                        Optional.of(String.join("; ", Verification.of(backup, progress).problems()))
                                .filter(text -> !text.isEmpty()))) {
            var damage = check.await(read -> job.bytes(read.done(), read.total()));
            if (damage.isPresent()) {
                throw new IOException(
                        "%s is damaged: %s. Nothing was changed."
                                .formatted(backup.name(), damage.get()));
            }
        }
    }

    @Override
    public CompletionStage<Void> remove(String folder) {
        return inThread(
                        () -> {
                            var backup = new BackupDirectory(Path.of(folder));
                            if (backup.manifest().isPresent()) {
                                BackupChain.remove(backup, guard);
                            } else if (backup.hasManifest()) {
                                throw new IOException(
                                        "Cannot read the manifest of "
                                                + folder
                                                + ". Nothing was removed.");
                            }
                            return folder;
                        })
                .thenAccept(_ -> {});
    }

    private <T> CompletionStage<T> inThread(Callable<T> work) {
        if (!threads.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new IOException("The backup storage is not responding."));
        }
        var result = new CompletableFuture<T>();
        Thread.ofPlatform()
                .daemon()
                .name("backups")
                .start(() -> {
                    try {
                        result.complete(work.call());
                    } catch (Exception e) {
                        result.completeExceptionally(e);
                    } finally {
                        threads.release();
                    }
                });
        return result;
    }
}
