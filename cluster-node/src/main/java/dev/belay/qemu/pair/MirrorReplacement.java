package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * Moves a guest's mirror to another server. The old mirror receives every write until the cluster
 * log has recorded the new one, and the guest is paused in between. All methods block.
 */
public final class MirrorReplacement {
    /** Shows whether something resumed the guest during that pause. */
    private static final String LATE_WRITES_BITMAP = "late";

    private final QemuSettings settings;
    private final PairMember member;
    private final PairQmp qmp;
    private final Manifest manifest;
    private final ReplicaId newMirror;
    private final PairAddress address;

    public MirrorReplacement(
            QemuSettings settings, PairMember member, ReplicaId newMirror, PairAddress address) {
        this.settings = settings;
        this.member = member;
        this.qmp = member.qmp();
        this.manifest = member.replica().manifest();
        this.newMirror = newMirror;
        this.address = address;
    }

    /** Copies the disks to the new mirror, and leaves the guest paused. */
    public void copy(Runnable throwIfAborted, SyncContext context) {
        var diskSync =
                new DiskSyncJobs(
                        settings,
                        member.replica(),
                        qmp,
                        newMirror,
                        manifest.spec().mirroredDiskIndexes(),
                        this::oldQuorumNode,
                        diskIndex ->
                                PairQemuArguments.initialSyncNodeName(diskIndex, newMirror.epoch()),
                        (diskIndex, node) ->
                                PairQemuArguments.mirrorDiskNode(
                                        node, manifest, diskIndex, newMirror.epoch(), address));
        var progress =
                new SyncProgressTracker(
                        SyncStage.MIRROR, settings.pairs().stallTimeout(), context, 0);
        new LocalRoute(settings, member.replica(), qmp, member.state().peer().epoch()).useNbd();
        diskSync.start(address, progress, throwIfAborted);
        diskSync.awaitReady(progress, throwIfAborted);
        disks().addQuorumNodes(address);
        member.requireRecentCoordinatorContact();
        qmp.run("stop");
        for (var node : guardedNodes()) {
            qmp.addBitmap(node, LATE_WRITES_BITMAP);
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmapRef(node, LATE_WRITES_BITMAP));
        }
        diskSync.finish();
        throwIfAborted.run();
    }

    /** Lets the paused guest write to the new mirror. This can be retried after a failure. */
    public void switchDisks() {
        qmp.run("stop");
        if (guardedNodes().stream()
                .anyMatch(node ->
                        qmp.dirtyBytesByBitmap(node).getOrDefault(LATE_WRITES_BITMAP, 0L) > 0)) {
            throw new HypervisorException(
                    "the guest was resumed too early, so the new mirror lacks a write", true);
        }
        var detacher = new PrimaryDetacher(member.replica(), qmp, member.state());
        member.replica()
                .tpmSaver()
                .runWithSavingPaused(() -> {
                    detacher.leaveMirror(member.state().peer().epoch());
                    // The local nodes see no write from now on, so their bitmaps would be
                    // incomplete.
                    for (int diskIndex : manifest.spec().mirroredDiskIndexes()) {
                        var localNode =
                                QemuCommand.localCopyNodeName(
                                        diskIndex, manifest.replicaId().epoch());
                        qmp.bitmapNames(localNode)
                                .forEach(name ->
                                        qmp.run(
                                                "block-dirty-bitmap-remove",
                                                PairQmp.bitmapRef(localNode, name)));
                    }
                    disks().switchToQuorumNodes();
                });
        detacher.keepOnlyMirror(newMirror.epoch());
    }

    private MirroredDisks disks() {
        return new MirroredDisks(settings, manifest, qmp, newMirror.epoch());
    }

    /** The TPM's state is saved even while the guest is paused, and again after the switch. */
    private List<String> guardedNodes() {
        return manifest.spec().mirroredDiskIndexes().stream()
                .filter(diskIndex -> !manifest.spec().disks().get(diskIndex).isTpm())
                .map(this::oldQuorumNode)
                .toList();
    }

    private String oldQuorumNode(int diskIndex) {
        return PairQemuArguments.quorumNodeName(diskIndex, member.state().peer().epoch());
    }
}
