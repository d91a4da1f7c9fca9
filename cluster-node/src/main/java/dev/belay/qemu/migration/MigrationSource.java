package dev.belay.qemu.migration;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairCommand;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * Runs the source side of a live migration, which ends with the guest paused on both servers.
 * {@code PrimaryDetacher#detach} can undo the migration at any step and resume the guest on the
 * source. All methods block.
 */
public final class MigrationSource {
    /** The indexes of the disks that are not shared with the target. */
    private final List<Integer> disksToCopy;

    /**
     * Throws if the node that coordinates the VM is unreachable. That node decides which side
     * resumes, so completing the migration without it would leave the guest paused.
     */
    private final Runnable checkCoordinatorContact;

    private final QemuSettings settings;
    private final PairQmp qmp;
    private final PairState state;
    private final Runnable checkAborted;
    private final SyncContext context;
    private final long memoryBytes;
    private final DiskSyncJobs diskSync;
    private final FlashWriteDetector flashDetector;
    private final boolean isLibvirtVm;

    public MigrationSource(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            PairState state,
            Runnable checkAborted,
            Runnable checkCoordinatorContact,
            SyncContext context) {
        this.checkCoordinatorContact = checkCoordinatorContact;
        this.settings = settings;
        this.qmp = qmp;
        this.state = state;
        this.checkAborted = checkAborted;
        this.context = context;
        var manifest = replica.manifest();
        this.memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        this.isLibvirtVm = manifest.spec().adopted().isPresent();
        this.flashDetector = new FlashWriteDetector(qmp, manifest.spec());
        var targetEpoch = state.peer().epoch();
        // In the BORROWING stage, the guest already runs on the target's disks.
        disksToCopy =
                state.stage() == PairState.Stage.BORROWING
                        ? List.of()
                        : DiskFiles.copiedOnMigrationIndexes(manifest.spec());
        diskSync =
                new DiskSyncJobs(
                        settings,
                        manifest,
                        qmp,
                        targetEpoch,
                        disksToCopy,
                        diskIndex -> PairCommand.remoteNodeName(diskIndex, targetEpoch),
                        (diskIndex, node) ->
                                PairCommand.mirrorNode(
                                        node, manifest, diskIndex, targetEpoch, state.address()));
    }

    public List<Timing> run() {
        var laps = new LapTimer();
        if (!disksToCopy.isEmpty()) {
            var progress = progressBetween(0, 50);
            diskSync.start(state.address(), progress, checkAborted);
            laps.lap(diskSync.awaitReady(progress, checkAborted));
        }
        if (isLibvirtVm) {
            new ResumeGuard(qmp).add();
        }
        flashDetector.start();
        // Without auto-converge, a guest that dirties memory faster than it is sent would never
        // migrate.
        var memoryCopy = new MemoryCopy(qmp, state.address(), "auto-converge");
        memoryCopy.run(
                QmpClient.arguments(),
                disksToCopy.isEmpty() ? progressBetween(0, 100) : progressBetween(50, 100),
                this::checkHealthy);
        laps.lap("copied the memory");
        flashDetector.throwIfWritten();
        checkCoordinatorContact.run();
        diskSync.finish();
        if (!memoryCopy.finish("completed", settings.pairs().joinTimeout(), checkAborted)) {
            throw new HypervisorException(
                    "the transfer to the other server did not finish within "
                            + settings.pairs().joinTimeout().toMillis()
                            + " ms; QEMU reports '"
                            + qmp.migrationStatus()
                            + "'",
                    true);
        }
        laps.lap("paused the guest and sent the remaining state");
        return laps.timings();
    }

    private void checkHealthy() {
        checkAborted.run();
        diskSync.check();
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
