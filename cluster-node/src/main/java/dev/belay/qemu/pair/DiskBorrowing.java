package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * A primary's guest leaves its own disks, which the journal has outdated, and goes on over its
 * mirror's. What it wrote in vain is kept meanwhile, and written there. Only the fast path waits
 * for its own disks, which may never answer again. Blocks.
 */
final class DiskBorrowing {
    /** A stall that ends sooner costs a guest on the fast path no restart. */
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

    /** May be repeated after any failure in between. */
    void run(DiskCopyFiles diskCopies) throws IOException {
        boolean usesFastPath = manifest.spec().usesFastPath();
        // A restarted node may still be connecting, or cannot because QEMU is stuck.
        boolean _ = Await.until(STUCK_TIMEOUT, () -> !usesFastPath || replica.qmp() != null);
        try {
            switchDisks();
        } catch (QmpException e) {
            // Unlike a connection, a request to a file cannot be canceled.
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
        // What it waits for there fails, and pauses it; one that does not write now is paused here.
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
        if (nodes.getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of()).containsValue(borrowedNode)) {
            return;
        }
        if (!nodes.containsKey(borrowedNode)) {
            qmp.run(
                    "blockdev-add",
                    PairCommand.mirrorNode(borrowedNode, manifest, diskIndex, mirrorEpoch, member.state().address()));
        }
        QuorumChildReplacer.replaceLostChild(qmp, diskIndex, mirrorEpoch, nodes, PairCommand.localNodeName(diskIndex, mirrorEpoch)::equals);
        qmp.reopen(diskIndex, borrowedNode);
    }
}
