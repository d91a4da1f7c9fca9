package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairCommand;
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
 * marked the local disks outdated. QEMU keeps the failed writes and retries them on the mirror.
 *
 * <p>The local disks may never respond again, so the switch normally does not wait for them. The
 * exception is the <em>fast path</em>, a mode in which QEMU opens the disk files directly instead
 * of over NBD. All methods block.
 */
final class DiskBorrowing {
    /** A guest on the fast path is restarted if its local disk stalls for longer than this. */
    private static final Duration STUCK_TIMEOUT = Duration.ofSeconds(15);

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
        this.localEpoch = replica.runRight().epoch();
        this.mirrorEpoch = member.state().peer().epoch();
        this.diskIndexes = manifest.spec().mirroredDiskIndexes();
    }

    /** Performs the switch. This method can be retried after a failure. */
    void run(DiskCopyFiles diskCopies) throws IOException {
        boolean usesFastPath = manifest.spec().usesFastPath();
        // If this process has just restarted, it may still be connecting to QEMU, or be unable to
        // connect because QEMU is stuck.
        boolean _ = Await.until(STUCK_TIMEOUT, () -> !usesFastPath || replica.qmp() != null);
        try {
            switchDisks();
        } catch (QmpException e) {
            // Unlike an NBD request, a file request cannot be canceled, so a hung local disk leaves
            // QEMU stuck.
            if (usesFastPath
                    && e.kind() != QmpException.Kind.REFUSED
                    && replica.isRunning()
                    && !replica.watchdogs().isPaused()
                    && !diskCopies.canWrite(Duration.ofSeconds(1))) {
                replica.abandonStuckQemu();
            }
            throw e;
        }
    }

    private void switchDisks() throws IOException {
        // Closing the connections makes pending local writes fail, which pauses the guest. An idle
        // guest needs the explicit "stop" command.
        qmp.yank(instance -> isLocalNode(instance.path("node-name").asText()));
        qmp.run("stop");
        for (var diskIndex : diskIndexes) {
            borrow(diskIndex, qmp.nodes());
        }
        member.transitionTo(PairState.Stage.BORROWING);
        qmp.run("cont");
        replica.abandonLocalDisks();
        for (var diskIndex : diskIndexes) {
            qmp.deleteNodes(PairCommand.primaryNodeNames(diskIndex, mirrorEpoch));
            qmp.deleteNodes(List.of(QemuCommand.localCopyName(diskIndex, localEpoch)));
        }
    }

    private boolean isLocalNode(String node) {
        return diskIndexes.stream()
                .anyMatch(diskIndex ->
                        node.equals(PairCommand.localNodeName(diskIndex, mirrorEpoch))
                                || node.equals(QemuCommand.localCopyName(diskIndex, localEpoch)));
    }

    private void borrow(int diskIndex, Map<String, Map<String, String>> nodes) {
        var borrowedNode = PairCommand.borrowedNodeName(diskIndex, mirrorEpoch);
        if (nodes.getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                .containsValue(borrowedNode)) {
            return;
        }
        if (!nodes.containsKey(borrowedNode)) {
            qmp.run(
                    "blockdev-add",
                    PairCommand.mirrorNode(
                            borrowedNode,
                            manifest,
                            diskIndex,
                            mirrorEpoch,
                            member.state().address()));
        }
        QuorumChildReplacer.replaceLostChild(
                qmp,
                diskIndex,
                mirrorEpoch,
                nodes,
                PairCommand.localNodeName(diskIndex, mirrorEpoch)::equals);
        qmp.reopen(diskIndex, borrowedNode);
    }
}
