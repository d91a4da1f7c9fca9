package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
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
    private static final Duration STUCK_AFTER = Duration.ofSeconds(15);

    private final Replica replica;
    private final PairHalf half;
    private final PairQmp qmp;
    private final Manifest manifest;
    private final Epoch own;
    private final Epoch mirror;
    private final List<Integer> disks;

    DiskBorrowing(PairHalf half) {
        this.half = half;
        this.replica = half.replica();
        this.qmp = half.qmp().within(STUCK_AFTER);
        this.manifest = replica.manifest();
        this.own = replica.right().epoch();
        this.mirror = half.state().partner().epoch();
        this.disks = manifest.spec().mirroredDisks();
    }

    /** May be repeated after any failure in between. */
    void run(LegFiles legs) throws IOException {
        boolean isFast = manifest.spec().usesFastPath();
        // A restarted node may still be connecting, or cannot because QEMU is stuck.
        boolean _ = Waiting.until(STUCK_AFTER, () -> !isFast || replica.qmp() != null);
        try {
            steps();
        } catch (QmpException e) {
            // Unlike a connection, a request to a file cannot be canceled.
            if (isFast
                    && e.kind() != QmpException.Kind.REFUSED
                    && replica.isRunning()
                    && !replica.leashes().isPaused()
                    && !legs.canWrite(Duration.ofSeconds(1))) {
                replica.abandon();
            }
            throw e;
        }
    }

    private void steps() throws IOException {
        // What it waits for there fails, and pauses it; one that does not write now is paused here.
        qmp.yank(instance -> isOwn(instance.path("node-name").asText()));
        qmp.run("stop");
        for (var k : disks) {
            borrow(k, qmp.nodes());
        }
        half.to(PairState.Stage.BORROWING);
        qmp.run("cont");
        replica.leaveDisks();
        for (var k : disks) {
            qmp.deleteNodes(PairCommand.primaryNodes(k, mirror));
            qmp.deleteNodes(List.of(QemuCommand.leg(k, own)));
        }
    }

    private boolean isOwn(String node) {
        return disks.stream()
                .anyMatch(k ->
                        node.equals(PairCommand.own(k, mirror))
                                || node.equals(QemuCommand.leg(k, own)));
    }

    private void borrow(int k, Map<String, Map<String, String>> nodes) {
        var lent = PairCommand.lent(k, mirror);
        if (nodes.getOrDefault(QemuCommand.vd(k), Map.of()).containsValue(lent)) {
            return;
        }
        if (!nodes.containsKey(lent)) {
            qmp.run(
                    "blockdev-add",
                    PairCommand.mirrorNode(lent, manifest, k, mirror, half.state().at()));
        }
        QuorumGap.fill(qmp, k, mirror, nodes, PairCommand.own(k, mirror)::equals);
        qmp.reopen(k, lent);
    }
}
