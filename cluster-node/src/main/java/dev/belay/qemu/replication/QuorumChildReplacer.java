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
     * @param childrenByNode a current result of {@link PairQmp#blockNodes}
     * @param isLost selects lost children by node name
     */
    public static void replaceLostChild(
            PairQmp qmp,
            int diskIndex,
            Epoch peerEpoch,
            Map<String, Map<String, String>> childrenByNode,
            Predicate<String> isLost) {
        var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, peerEpoch);
        var placeholderNode = PairQemuArguments.placeholderNodeName(diskIndex, peerEpoch);
        PairQemuArguments.placeholderNodes(
                        diskIndex, peerEpoch, qmp.sizeInBytes(QemuCommand.topNodeName(diskIndex)))
                .stream()
                .filter(node -> !childrenByNode.containsKey(node.path("node-name").asText()))
                .forEach(node -> qmp.run("blockdev-add", node));
        var children = childrenByNode.getOrDefault(quorumNode, Map.of());
        if (!children.containsValue(placeholderNode)) {
            qmp.run(
                    "x-blockdev-change",
                    QmpClient.arguments().put("parent", quorumNode).put("node", placeholderNode));
        }
        children.forEach((childSlot, node) -> {
            if (isLost.test(node)) {
                qmp.run(
                        "x-blockdev-change",
                        QmpClient.arguments().put("parent", quorumNode).put("child", childSlot));
            }
        });
    }
}
