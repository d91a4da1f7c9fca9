package dev.belay.qemu.replication;

import dev.belay.model.Epoch;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Swaps a placeholder in for a failed child of a QEMU quorum block node, which writes to two disk
 * copies. While the failed child is attached, the node fails the flush that precedes every change
 * to the block graph. The child cannot simply be removed, because the node must have at least as
 * many children as its vote threshold.
 */
public final class QuorumChildReplacer {
    private QuorumChildReplacer() {}

    /**
     * Replaces the lost child. This method can be retried after a failure.
     *
     * @param nodes a current result of {@link PairQmp#nodes}
     * @param isLost selects lost children by node name
     */
    public static void replaceLostChild(
            PairQmp qmp,
            int diskIndex,
            Epoch peerEpoch,
            Map<String, Map<String, String>> nodes,
            Predicate<String> isLost) {
        var quorum = PairCommand.quorumNodeName(diskIndex, peerEpoch);
        var placeholder = PairCommand.placeholderNodeName(diskIndex, peerEpoch);
        PairCommand.placeholderNodes(
                        diskIndex, peerEpoch, qmp.size(QemuCommand.topNodeName(diskIndex)))
                .stream()
                .filter(node -> !nodes.containsKey(node.path("node-name").asText()))
                .forEach(node -> qmp.run("blockdev-add", node));
        var children = nodes.getOrDefault(quorum, Map.of());
        if (!children.containsValue(placeholder)) {
            qmp.run(
                    "x-blockdev-change",
                    QmpClient.arguments().put("parent", quorum).put("node", placeholder));
        }
        children.forEach((child, node) -> {
            if (isLost.test(node)) {
                qmp.run(
                        "x-blockdev-change",
                        QmpClient.arguments().put("parent", quorum).put("child", child));
            }
        });
    }
}
