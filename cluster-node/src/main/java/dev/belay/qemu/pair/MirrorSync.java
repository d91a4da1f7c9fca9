package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairCommand;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * Copies a running guest's disks to a new mirror on another server and starts synchronous
 * replication. The guest is never paused. {@link PrimaryDetacher#detach} undoes a partial sync. All
 * methods block.
 *
 * <p>The copy jobs keep running until the guest has switched to QEMU's quorum block driver, which
 * writes to both copies. The mirror therefore briefly receives each write twice, but never misses a
 * write.
 */
public final class MirrorSync {
    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairMember member;
    private final PairQmp qmp;
    private final PairAddress peerAddress;
    private final Epoch mirrorEpoch;
    private final List<Integer> diskIndexes;
    private final Runnable checkAborted;
    private final SyncContext context;
    private final DiskSyncJobs diskSync;

    public MirrorSync(
            QemuSettings settings,
            Replica replica,
            PairMember member,
            Runnable checkAborted,
            SyncContext context) {
        this.settings = settings;
        this.manifest = replica.manifest();
        this.member = member;
        this.qmp = member.qmp();
        this.peerAddress = member.state().address();
        this.mirrorEpoch = member.state().peer().epoch();
        this.diskIndexes = manifest.spec().mirroredDiskIndexes();
        this.checkAborted = checkAborted;
        this.context = context;
        this.diskSync =
                new DiskSyncJobs(
                        settings,
                        manifest,
                        qmp,
                        mirrorEpoch,
                        diskIndexes,
                        diskIndex -> PairCommand.initialSyncNodeName(diskIndex, mirrorEpoch),
                        (diskIndex, node) ->
                                PairCommand.mirrorNode(
                                        node, manifest, diskIndex, mirrorEpoch, peerAddress));
    }

    public List<Timing> run() {
        var laps = new LapTimer();
        var progress =
                new SyncProgressTracker(
                        SyncStage.MIRROR, settings.pairs().stallTimeout(), context, 0);
        diskSync.start(peerAddress, progress, checkAborted);
        laps.lap(diskSync.awaitReady(progress, checkAborted));
        member.events().onReplicationStarting();
        checkAborted.run();
        for (var diskIndex : diskIndexes) {
            qmp.run(
                    "blockdev-add",
                    PairCommand.mirrorNode(
                            PairCommand.remoteNodeName(diskIndex, mirrorEpoch),
                            manifest,
                            diskIndex,
                            mirrorEpoch,
                            peerAddress));
            qmp.run(
                    "blockdev-add",
                    PairCommand.quorumNode(
                            diskIndex,
                            mirrorEpoch,
                            PairCommand.remoteNodeName(diskIndex, mirrorEpoch)));
            qmp.runAll(
                    RollingBitmaps.createCommands(
                            PairCommand.quorumNodeName(diskIndex, mirrorEpoch)));
        }
        diskSync.removeBitmaps();
        diskIndexes.forEach(diskIndex ->
                qmp.reopen(diskIndex, PairCommand.quorumNodeName(diskIndex, mirrorEpoch)));
        diskSync.finish();
        qmp.deleteNodes(
                diskIndexes.stream()
                        .map(diskIndex -> PairCommand.initialSyncNodeName(diskIndex, mirrorEpoch))
                        .toList());
        var status = qmp.status();
        if (!status.equals("running")) {
            throw new HypervisorException(
                    "the guest is not running; QEMU reports '" + status + "'", true);
        }
        laps.lap("started synchronous replication");
        return laps.timings();
    }
}
