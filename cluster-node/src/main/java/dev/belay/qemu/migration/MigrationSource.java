package dev.belay.qemu.migration;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import java.util.List;

/**
 * Runs the source side of a live migration, which ends with the guest paused on both servers. The
 * source acts as the primary of a pair, and the target as its secondary. {@code
 * PrimaryDetacher#detach} can undo the migration at any step and resume the guest on the source.
 * All methods block.
 */
public final class MigrationSource {
    private final List<Integer> diskIndexesToCopy;

    /**
     * Keeps the migration from completing while the VM's coordinator, the node that decides where
     * the guest resumes, is unreachable. The guest would otherwise stay paused.
     */
    private final Runnable throwIfCoordinatorUnreachable;

    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;
    private final PairState state;
    private final Runnable throwIfAborted;
    private final SyncContext context;
    private final long memoryBytes;
    private final DiskSyncJobs diskSync;
    private final FlashWriteDetector flashWriteDetector;
    private final boolean isLibvirtVm;

    public MigrationSource(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            PairState state,
            Runnable throwIfAborted,
            Runnable throwIfCoordinatorUnreachable,
            SyncContext context) {
        this.throwIfCoordinatorUnreachable = throwIfCoordinatorUnreachable;
        this.settings = settings;
        this.qmp = qmp;
        this.state = state;
        this.throwIfAborted = throwIfAborted;
        this.context = context;
        var manifest = replica.manifest();
        this.memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        this.isLibvirtVm = manifest.spec().adopted().isPresent();
        this.flashWriteDetector = new FlashWriteDetector(qmp, manifest.spec());
        var targetEpoch = state.peer().epoch();
        // After a completed sync, the target is the VM's mirror, and has the mirrored disks.
        diskIndexesToCopy =
                DiskFiles.indexesCopiedOnMigration(manifest.spec()).stream()
                        .filter(diskIndex ->
                                !state.hasCompletedSync()
                                        || !manifest.spec()
                                                .mirroredDiskIndexes()
                                                .contains(diskIndex))
                        .toList();
        this.replica = replica;
        diskSync =
                new DiskSyncJobs(
                        settings,
                        replica,
                        qmp,
                        state.peer(),
                        diskIndexesToCopy,
                        diskIndex -> PairQemuArguments.remoteNodeName(diskIndex, targetEpoch),
                        (diskIndex, node) ->
                                PairQemuArguments.mirrorDiskNode(
                                        node,
                                        manifest,
                                        diskIndex,
                                        targetEpoch,
                                        state.secondaryAddress()));
    }

    public List<Timing> run() {
        var timer = new LapTimer();
        if (!diskIndexesToCopy.isEmpty()) {
            var progress = progressBetween(0, 50);
            diskSync.start(state.secondaryAddress(), progress, throwIfAborted);
            timer.lap(diskSync.awaitReady(progress, throwIfAborted));
        }
        if (isLibvirtVm) {
            new ResumeGuard(qmp).install();
        }
        flashWriteDetector.startTracking();
        var memoryCopy = MemoryCopy.forMigration(settings, replica, qmp, state.secondaryAddress());
        memoryCopy.copyUntilSwitchover(
                QmpClient.arguments(),
                diskIndexesToCopy.isEmpty() ? progressBetween(0, 100) : progressBetween(50, 100),
                this::throwIfAbortedOrDiskSyncFailed);
        timer.lap("copied the memory");
        GuestPriority.boost(replica);
        try {
            flashWriteDetector.throwIfWritten();
            throwIfCoordinatorUnreachable.run();
            if (!diskIndexesToCopy.isEmpty()) {
                diskSync.finish();
            }
            memoryCopy.completeSwitchover("completed", throwIfAborted);
        } finally {
            GuestPriority.reset(replica);
        }
        timer.lap("paused the guest and sent the remaining state");
        return timer.timings();
    }

    private void throwIfAbortedOrDiskSyncFailed() {
        throwIfAborted.run();
        if (!diskIndexesToCopy.isEmpty()) {
            diskSync.checkStatus();
        }
    }

    /** Returns a tracker for a phase that covers the given range of the overall progress. */
    private SyncProgressTracker progressBetween(int fromPercent, int toPercent) {
        return new SyncProgressTracker(
                SyncStage.MIGRATION,
                settings.pairs().stallTimeout(),
                context.withProgressListener((stage, percent) ->
                        context.reportProgress(
                                stage, fromPercent + percent * (toPercent - fromPercent) / 100)),
                toPercent < 100 ? memoryBytes : 0);
    }
}
