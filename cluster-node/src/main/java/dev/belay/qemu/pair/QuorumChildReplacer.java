package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Takes a lost child out of a quorum of two, which as it is refuses even the flush that precedes
 * every change. It cannot have fewer children than votes, hence the stand-in.
 */
final class QuorumChildReplacer {
    private QuorumChildReplacer() {}

    /**
     * May be repeated after any failure in between.
     *
     * @param nodes as {@link PairQmp#nodes} has just told them
     * @param isLost by the names of their nodes
     */
    static void replaceLostChild(
            PairQmp qmp,
            int diskIndex,
            Epoch peerEpoch,
            Map<String, Map<String, String>> nodes,
            Predicate<String> isLost) {
        var quorum = PairCommand.quorumNodeName(diskIndex, peerEpoch);
        var placeholder = PairCommand.placeholderNodeName(diskIndex, peerEpoch);
        PairCommand.placeholderNodes(diskIndex, peerEpoch, qmp.size(QemuCommand.topNodeName(diskIndex))).stream()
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
