package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.QuorumChildReplacer;
import dev.belay.qemu.runtime.Manifest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Switches a guest to the disk copies on its mirror server ("borrowing") after the cluster has
 * marked the local disks outdated. QEMU keeps any writes that failed locally and retries them on
 * the mirror. All methods block.
 *
 * <p>The local disks may never respond again, so the switch cancels QEMU's pending requests to
 * them. On the <em>fast path</em>, QEMU opens the disk files directly instead of using the storage
 * daemon. File requests cannot be canceled, so the switch must then wait for the local disks.
 */
final class DiskBorrowing {
    /** A guest on the fast path is restarted if its local disk stalls for longer than this. */
    private static final Duration STUCK_TIMEOUT = Duration.ofSeconds(15);

    /** Long enough to tell a slow disk from a hung one. */
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    private final Replica replica;
    private final PairMember member;
    private final PairQmp qmp;
    private final Manifest manifest;
    private final Epoch localEpoch;
    private final Epoch mirrorEpoch;
    private final List<Integer> diskIndexes;

    DiskBorrowing(PairMember member) {
        this.member = member;
        this.replica = member.replica();
        this.qmp = member.qmp().withTimeout(STUCK_TIMEOUT);
        this.manifest = replica.manifest();
        this.localEpoch = replica.replicaId().epoch();
        this.mirrorEpoch = member.state().peer().epoch();
        this.diskIndexes = manifest.spec().mirroredDiskIndexes();
    }

    /** Performs the switch. This method can be retried after a failure. */
    void switchToMirror(DiskCopyFiles diskCopies) throws IOException {
        boolean usesFastPath = manifest.spec().usesFastPath();
        member.awaitQemuConnection();
        GuestPriority.boost(replica);
        try {
            switchAllDisks();
        } catch (QmpException e) {
            // On the fast path, a hung local disk leaves QEMU stuck.
            if (usesFastPath
                    && e.kind() != QmpException.Kind.REFUSED
                    && replica.isRunning()
                    && !replica.watchdogs().isPaused()
                    && !diskCopies.canWrite(PROBE_TIMEOUT)) {
                replica.abandonStuckQemu();
            }
            throw e;
        } finally {
            GuestPriority.reset(replica);
        }
    }

    private void switchAllDisks() throws IOException {
        // QMP's "yank" closes the connections to the local disks. Pending local writes then fail,
        // which pauses the guest. An idle guest needs the explicit "stop" command.
        disconnectLocalDisks();
        qmp.run("stop");
        // Stopping the guest flushes the mirror.
        member.peerLossHandler().requireSoundMirror();
        for (var diskIndex : diskIndexes) {
            switchDisk(diskIndex, qmp.blockNodes());
        }
        member.transitionTo(PairState.Stage.BORROWING);
        qmp.run("cont");
        replica.abandonLocalDisks();
        for (var diskIndex : diskIndexes) {
            qmp.deleteBlockNodes(PairQemuArguments.primaryNodeNames(diskIndex, mirrorEpoch));
            qmp.deleteBlockNodes(List.of(QemuCommand.localCopyNodeName(diskIndex, localEpoch)));
        }
    }

    void disconnectLocalDisks() {
        qmp.yank(instance -> isLocalBlockNode(instance.path("node-name").asString("")));
    }

    private boolean isLocalBlockNode(String node) {
        return diskIndexes.stream()
                .anyMatch(diskIndex ->
                        PairQemuArguments.localNodeNames(diskIndex, mirrorEpoch).contains(node)
                                || node.equals(
                                        QemuCommand.localCopyNodeName(diskIndex, localEpoch)));
    }

    private void switchDisk(int diskIndex, Map<String, Map<String, String>> blockNodes) {
        var borrowedDiskNode = PairQemuArguments.borrowedDiskNodeName(diskIndex, mirrorEpoch);
        if (blockNodes
                .getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                .containsValue(borrowedDiskNode)) {
            return;
        }
        if (!blockNodes.containsKey(borrowedDiskNode)) {
            qmp.run(
                    "blockdev-add",
                    PairQemuArguments.mirrorDiskNode(
                            borrowedDiskNode,
                            manifest,
                            diskIndex,
                            mirrorEpoch,
                            member.state().secondaryAddress()));
        }
        QuorumChildReplacer.replaceLostChild(
                qmp,
                diskIndex,
                mirrorEpoch,
                blockNodes,
                PairQemuArguments.localNodeName(diskIndex, mirrorEpoch)::equals);
        qmp.switchDiskTo(diskIndex, borrowedDiskNode);
    }
}
