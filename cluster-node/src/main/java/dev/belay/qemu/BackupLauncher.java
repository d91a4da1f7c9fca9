package dev.belay.qemu;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.os.Threads;
import dev.belay.qemu.backup.Backup;
import dev.belay.qemu.backup.BackupSource;
import dev.belay.qemu.backup.OfflineSharedSource;
import dev.belay.qemu.backup.OfflineSource;
import dev.belay.qemu.backup.SnapshotSource;
import dev.belay.qemu.backup.TargetPreparations;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Starts backups on this server. Only one backup per VM can run at a time, because concurrent
 * backups would use the same object names in QEMU.
 */
final class BackupLauncher {
    /**
     * The limit is needed because an unresponsive backup target can block a backup's threads
     * forever.
     */
    private static final int MAX_CONCURRENT_BACKUPS = 8;

    /** Slightly shorter than the timeout of the node that requests the backup. */
    private static final Duration WORK_QUEUE_TIMEOUT = Duration.ofSeconds(3);

    /** By then, the node that requested the backup has given up. */
    private static final Duration TARGET_TIMEOUT = Duration.ofSeconds(15);

    private final HypervisorContext context;
    private final PairRegistry pairs;
    private final TargetPreparations preparations = new TargetPreparations(TARGET_TIMEOUT);
    private final Map<Backup, VmName> recentBackups = new ConcurrentHashMap<>();

    BackupLauncher(HypervisorContext context, PairRegistry pairs) {
        this.context = context;
        this.pairs = pairs;
    }

    /**
     * Returns whether a backup or resize is using the VM's disks, or expired backups of the VM have
     * yet to be deleted.
     */
    boolean isBusy(VmName vm) {
        return context.vmsInBackupOrResize().contains(vm)
                || recentBackups.entrySet().stream()
                        .anyMatch(
                                entry -> entry.getValue().equals(vm) && entry.getKey().isActive());
    }

    /**
     * Starts the backup and returns a channel that reports its progress. The backup runs on a
     * platform thread. With virtual threads, a few unresponsive backup targets could block every
     * carrier thread.
     */
    CompletionStage<DataChannel> start(BackupJob job) {
        var result = new CompletableFuture<DataChannel>();
        Threads.daemon("back up " + job.disks().vm())
                .start(() -> {
                    try (var preparation = preparations.begin(job.parameters().directory())) {
                        result.complete(startBlocking(withResolvedDirectory(job), preparation));
                    } catch (RuntimeException e) {
                        result.completeExceptionally(e);
                    }
                });
        return result;
    }

    /**
     * If the job uses the default snapshot directory, resolves the job's relative path against this
     * server's disk directory and creates the parent directory. Other jobs are returned unchanged.
     */
    private BackupJob withResolvedDirectory(BackupJob job) {
        var parameters = job.parameters();
        if (!parameters.directory().startsWith(BackupParameters.DEFAULT_SNAPSHOT_DIRECTORY + "/")) {
            return job;
        }
        var directory =
                context.settings().disksDir().toAbsolutePath().resolve(parameters.directory());
        try {
            Files.createDirectories(directory.resolveSibling(""));
        } catch (IOException e) {
            throw new HypervisorException("Cannot create " + e.getMessage(), true);
        }
        return new BackupJob(
                new BackupParameters(
                        directory.toString(),
                        parameters.specification(),
                        parameters.keepCount(),
                        parameters.protectedDirectories()),
                job.disks(),
                job.context());
    }

    private void lockDisks(VmName vm) {
        if (context.vmsInBackupOrResize().size() >= MAX_CONCURRENT_BACKUPS) {
            throw new HypervisorException(
                    "%d backups are already running on that server; try again when one has finished"
                            .formatted(MAX_CONCURRENT_BACKUPS),
                    true);
        }
        if (!context.vmsInBackupOrResize().add(vm)) {
            throw new HypervisorException(
                    "a backup, snapshot or resize of '%s' is already in progress; wait for it to finish"
                            .formatted(vm),
                    false);
        }
    }

    private DataChannel startBlocking(BackupJob job, TargetPreparations.Preparation preparation) {
        var vm = job.disks().vm();
        var hasDisks = new AtomicBoolean();
        Runnable releaseDisks =
                () -> {
                    if (hasDisks.getAndSet(false)) {
                        context.vmsInBackupOrResize().remove(vm);
                    }
                };
        var backup =
                Backup.start(
                        context.settings(),
                        job,
                        () -> {
                            // Only now has the target responded.
                            preparation.finish();
                            lockDisks(vm);
                            hasDisks.set(true);
                            if (!context.siteSessions().endAndAwait(vm)) {
                                throw new HypervisorException(
                                        "a transfer to another site is still ending; try again in a moment",
                                        true);
                            }
                            return locate(job.disks(), releaseDisks);
                        },
                        context.bulkQueue(),
                        context.backups().removalGuard(),
                        releaseDisks);
        recentBackups.keySet().removeIf(recentBackup -> !recentBackup.isActive());
        recentBackups.put(backup, vm);
        return backup.progressChannel();
    }

    BackupSource locate(BackupJob.Disks disks, Runnable releaseDisks) throws IOException {
        return switch (disks) {
            case BackupJob.DisksInUse(var replicaId) -> sourceForRunningVm(replicaId, releaseDisks);
            case BackupJob.OfflineDisks offline -> sourceForStoppedVm(offline, releaseDisks);
        };
    }

    private BackupSource sourceForRunningVm(ReplicaId replicaId, Runnable releaseDisks)
            throws IOException {
        var replica =
                context.replicas()
                        .find(replicaId)
                        .filter(Replica::isRunning)
                        .orElseThrow(() -> StoppedVmFiles.startingOrStoppingError(replicaId.vm()));
        BackupParameters.unsupportedReason(replica.spec())
                .ifPresent(reason -> {
                    throw new HypervisorException(reason, false);
                });
        replica.copy().requireFilesInPlace();
        return new SnapshotSource(
                context.settings(),
                replica,
                action -> snapshotOnWorkQueue(replicaId, action),
                releaseDisks);
    }

    private BackupSource sourceForStoppedVm(BackupJob.OfflineDisks disks, Runnable releaseDisks)
            throws IOException {
        var mirroredDisks =
                context.stoppedVmFiles()
                        .use(
                                disks,
                                files ->
                                        new OfflineSource(
                                                files, disks.spec().priority(), releaseDisks));
        return disks.spec().hasWritableSharedDisk()
                ? new OfflineSharedSource(context.settings(), disks.spec(), mirroredDisks)
                : mirroredDisks;
    }

    /**
     * Takes the backup's disk snapshot on the VM's work queue, so that no disk is added or removed
     * meanwhile.
     *
     * <p>The queue does not protect against a failover. Once a replicated VM has lost its peer, the
     * VM's latest data may be written back to the disks at any time. A snapshot could then mix old
     * and new data. To detect this case, the method checks the peer before and after the snapshot.
     */
    private void snapshotOnWorkQueue(ReplicaId replicaId, Runnable takeSnapshot)
            throws IOException {
        boolean executed =
                context.workQueue()
                        .tryRunExclusively(
                                WORK_QUEUE_TIMEOUT,
                                replicaId.vm(),
                                () -> {
                                    requirePeerHealthyIfPaired(replicaId);
                                    takeSnapshot.run();
                                    requirePeerHealthyIfPaired(replicaId);
                                });
        if (!executed) {
            throw new HypervisorException(
                    "'%s' is syncing or migrating; try again in a moment".formatted(replicaId.vm()),
                    true);
        }
    }

    private void requirePeerHealthyIfPaired(ReplicaId replicaId) {
        if (pairs.find(replicaId)
                .filter(member -> !member.peerLossHandler().isPeerHealthy())
                .isPresent()) {
            throw new HypervisorException(
                    "'%s' has just lost its peer server; try again in a moment"
                            .formatted(replicaId.vm()),
                    true);
        }
    }
}
