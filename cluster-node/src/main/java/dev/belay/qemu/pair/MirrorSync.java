package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQemuArguments;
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
 * <p>During the sync, the copy jobs send the guest's writes to the mirror. Afterward, QEMU's quorum
 * block driver sends them. The two phases overlap briefly, so the mirror may receive a write twice
 * but never misses one.
 */
public final class MirrorSync {
    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairMember member;
    private final PairQmp qmp;
    private final PairAddress mirrorAddress;
    private final Epoch mirrorEpoch;
    private final List<Integer> diskIndexes;
    private final Runnable throwIfAborted;
    private final SyncContext context;
    private final DiskSyncJobs diskSync;

    public MirrorSync(
            QemuSettings settings,
            Replica replica,
            PairMember member,
            Runnable throwIfAborted,
            SyncContext context) {
        this.settings = settings;
        this.manifest = replica.manifest();
        this.member = member;
        this.qmp = member.qmp();
        this.mirrorAddress = member.state().secondaryAddress();
        this.mirrorEpoch = member.state().peer().epoch();
        this.diskIndexes = manifest.spec().mirroredDiskIndexes();
        this.throwIfAborted = throwIfAborted;
        this.context = context;
        this.diskSync =
                new DiskSyncJobs(
                        settings,
                        replica,
                        qmp,
                        member.state().peer(),
                        diskIndexes,
                        diskIndex -> PairQemuArguments.initialSyncNodeName(diskIndex, mirrorEpoch),
                        (diskIndex, node) ->
                                PairQemuArguments.mirrorDiskNode(
                                        node, manifest, diskIndex, mirrorEpoch, mirrorAddress));
    }

    /**
     * Runs the sync and returns the duration of each step. Also adds dirty bitmaps, which track
     * recent writes for a later resync.
     */
    public List<Timing> run() {
        var timer = new LapTimer();
        var progress =
                new SyncProgressTracker(
                        SyncStage.MIRROR, settings.pairs().stallTimeout(), context, 0);
        diskSync.start(mirrorAddress, progress, throwIfAborted);
        timer.lap(diskSync.awaitReady(progress, throwIfAborted));
        member.eventHandler().onReplicationStarting();
        throwIfAborted.run();
        var disks = new MirroredDisks(settings, manifest, qmp, mirrorEpoch);
        disks.addQuorumNodes(mirrorAddress);
        new LocalRoute(settings, member.replica(), qmp, mirrorEpoch).useRingIfPossible();
        diskSync.removeBitmaps();
        disks.switchToQuorumNodes();
        diskSync.finish();
        qmp.deleteBlockNodes(
                diskIndexes.stream()
                        .map(diskIndex ->
                                PairQemuArguments.initialSyncNodeName(diskIndex, mirrorEpoch))
                        .toList());
        var runState = qmp.runState();
        if (!runState.equals("running")) {
            throw new HypervisorException(
                    "the guest is not running; QEMU reports '" + runState + "'", true);
        }
        timer.lap("started synchronous replication");
        return timer.timings();
    }
}
