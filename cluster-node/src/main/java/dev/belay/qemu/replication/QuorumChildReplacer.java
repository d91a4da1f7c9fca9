package dev.belay.qemu.replication;

import dev.belay.model.Epoch;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQmp.Command;
import java.util.ArrayList;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Replaces a lost child of a QEMU quorum block node with a placeholder. The quorum node writes to
 * two children, one for each disk copy.
 *
 * <p>The lost child cannot stay: flushing it would fail, and QEMU flushes the quorum node before
 * every change to the block graph. Nor can the child simply be removed, because the quorum node
 * would then have fewer children than its vote threshold.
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
        var commands = new ArrayList<Command>();
        PairQemuArguments.placeholderNodes(
                        diskIndex, peerEpoch, qmp.sizeInBytes(QemuCommand.topNodeName(diskIndex)))
                .stream()
                .filter(node -> !childrenByNode.containsKey(node.path("node-name").asString("")))
                .forEach(node -> commands.add(new Command("blockdev-add", node)));
        var children = childrenByNode.getOrDefault(quorumNode, Map.of());
        if (!children.containsValue(placeholderNode)) {
            commands.add(change(quorumNode, "node", placeholderNode));
        }
        children.forEach((childSlot, node) -> {
            if (isLost.test(node)) {
                commands.add(change(quorumNode, "child", childSlot));
            }
        });
        // The guest is paused. If a command fails, QEMU refuses those that depend on it.
        qmp.runAll(commands.stream());
    }

    private static Command change(String quorumNode, String key, String value) {
        return new Command(
                "x-blockdev-change",
                QmpClient.arguments().put("parent", quorumNode).put(key, value));
    }
}
