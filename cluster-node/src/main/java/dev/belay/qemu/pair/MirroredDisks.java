package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * Connects a primary's disks to its mirror, directly or through the lockstep secondary that the
 * mirror has become. No step lets a write pass that reaches only one copy. All methods block, and
 * can be retried after a failure.
 */
record MirroredDisks(QemuSettings settings, Manifest manifest, PairQmp qmp, Epoch mirrorEpoch) {

    /** Adds the nodes that write to both copies, which the guest does not use yet. */
    void addQuorumNodes(PairAddress mirror) {
        for (int diskIndex : diskIndexes()) {
            var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, mirrorEpoch);
            qmp.addMissingBlockNodes(
                    Stream.concat(
                                    LocalRoute.nodes(settings, manifest, diskIndex, mirrorEpoch)
                                            .stream(),
                                    Stream.of(
                                            directNode(diskIndex, mirror),
                                            PairQemuArguments.quorumNode(
                                                    diskIndex, mirrorEpoch, directName(diskIndex))))
                            .toList());
            if (RollingBitmaps.bitmapsForResync(qmp, quorumNode).isEmpty()) {
                qmp.runAll(RollingBitmaps.addBitmapCommands(quorumNode));
            }
        }
    }

    void switchToQuorumNodes() {
        qmp.runAll(
                diskIndexes().stream()
                        .map(diskIndex ->
                                PairQmp.reopenCommand(
                                        diskIndex,
                                        PairQemuArguments.quorumNodeName(diskIndex, mirrorEpoch))));
    }

    /**
     * Prepares the switch from the mirror's storage daemon to its secondary.
     *
     * @param secondaryNodes the top node of each disk's connection to the secondary
     * @return the commands for the switch. Nothing may write while they run, because a quorum node
     *     with a third child would tolerate a failed write.
     */
    List<Command> prepareSwitchToSecondary(IntFunction<String> secondaryNodes) {
        var nodes = qmp.blockNodes();
        var commands = new ArrayList<Command>();
        for (int diskIndex : diskIndexes()) {
            var switchNode =
                    PairQemuArguments.switchNode(
                            diskIndex, mirrorEpoch, secondaryNodes.apply(diskIndex));
            if (nodes.containsKey(switchName(diskIndex))) {
                commands.add(PairQmp.reopenCommand(switchNode));
            } else {
                qmp.run("blockdev-add", switchNode);
                commands.add(changeQuorum(diskIndex, "node", switchName(diskIndex)));
                commands.add(
                        changeQuorum(
                                diskIndex,
                                "child",
                                slotOf(nodes, diskIndex, directName(diskIndex)).orElseThrow()));
            }
        }
        return commands;
    }

    /** The secondary must be the only way to its disks, so that it can lock the primary out. */
    void closeDirectConnections() {
        qmp.deleteBlockNodes(diskIndexes().stream().map(this::directName).toList());
    }

    /** Undoes a switch to the secondary, however far it has come. The guest may be running. */
    void switchToStorageDaemon(PairAddress mirror, Runnable throwIfAborted) {
        var nodes = qmp.blockNodes();
        for (int diskIndex : diskIndexes()) {
            // A new connection to a mirror that was given up meanwhile could hang too.
            throwIfAborted.run();
            var switchSlot = slotOf(nodes, diskIndex, switchName(diskIndex));
            if (slotOf(nodes, diskIndex, directName(diskIndex)).isPresent()) {
                qmp.runAll(switchSlot.stream().map(slot -> changeQuorum(diskIndex, "child", slot)));
                qmp.deleteBlockNodes(List.of(switchName(diskIndex)));
            } else if (switchSlot.isEmpty()) {
                throw new HypervisorException("the pair did not begin as a mirror", true);
            } else if (!children(nodes, switchName(diskIndex))
                    .containsValue(directName(diskIndex))) {
                qmp.addMissingBlockNodes(List.of(directNode(diskIndex, mirror)));
                qmp.runAll(
                        Stream.of(
                                PairQmp.reopenCommand(
                                        PairQemuArguments.switchNode(
                                                diskIndex, mirrorEpoch, directName(diskIndex)))));
            }
        }
    }

    private Command changeQuorum(int diskIndex, String addedNodeOrRemovedChild, String name) {
        return new Command(
                "x-blockdev-change",
                QmpClient.arguments()
                        .put("parent", PairQemuArguments.quorumNodeName(diskIndex, mirrorEpoch))
                        .put(addedNodeOrRemovedChild, name));
    }

    private Optional<String> slotOf(
            Map<String, Map<String, String>> nodes, int diskIndex, String child) {
        return children(nodes, PairQemuArguments.quorumNodeName(diskIndex, mirrorEpoch))
                .entrySet()
                .stream()
                .filter(entry -> entry.getValue().equals(child))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    private static Map<String, String> children(
            Map<String, Map<String, String>> nodes, String parent) {
        return nodes.getOrDefault(parent, Map.of());
    }

    private ObjectNode directNode(int diskIndex, PairAddress mirror) {
        return PairQemuArguments.mirrorDiskNode(
                directName(diskIndex), manifest, diskIndex, mirrorEpoch, mirror);
    }

    private String directName(int diskIndex) {
        return PairQemuArguments.remoteNodeName(diskIndex, mirrorEpoch);
    }

    private String switchName(int diskIndex) {
        return PairQemuArguments.switchNodeName(diskIndex, mirrorEpoch);
    }

    private List<Integer> diskIndexes() {
        return manifest.spec().mirroredDiskIndexes();
    }
}
