package dev.belay.qemu.backup;

import static java.util.stream.Collectors.toSet;

import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.DiskNodes;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * A point-in-time view of the disks in a QEMU storage daemon, while the guest keeps writing to
 * them. Before a block is overwritten, QEMU copies it to a scratch file. That file is unlinked, so
 * it disappears when the daemon exits.
 *
 * <p>These are QEMU's block nodes for disk 0. Guest writes enter at {@code leg0}, and {@code lock0}
 * leads to the disk file.
 *
 * <pre>
 *  without snapshot   leg0 (raw) → lock0
 *  with snapshot      leg0 (raw) → cbw0 (copy-before-write) → lock0, kept0 (scratch file)
 *                     snap0 (snapshot-access) → cbw0
 * </pre>
 *
 * <p>If the scratch file cannot be written, the snapshot becomes unreadable, but the guest's writes
 * still succeed. All instance methods block.
 */
final class DiskSnapshot {
    private static final Duration QMP_TIMEOUT = Duration.ofSeconds(10);

    /**
     * Short, because taking the snapshot delays all other operations on the VM, including a
     * failover.
     */
    private static final Duration SNAPSHOT_TIMEOUT = Duration.ofSeconds(2);

    /**
     * If saving an old block takes this long, QEMU invalidates the snapshot and lets the guest's
     * write proceed. The timeout is long enough for a busy disk, but shorter than the 30 s I/O
     * timeout of Linux guests.
     */
    static final int COPY_BEFORE_WRITE_TIMEOUT_SECONDS = 20;

    private final Supplier<QmpClient> daemonQmp;

    private final VmSpec spec;
    private final List<Integer> diskIndexes;

    DiskSnapshot(Supplier<QmpClient> daemonQmp, VmSpec spec) {
        this.daemonQmp = daemonQmp;
        this.spec = spec;
        this.diskIndexes = spec.backedUpDiskIndexes();
    }

    private String contentNode(int diskIndex) {
        return DiskNodes.contentNodeName(spec.disks().get(diskIndex), diskIndex);
    }

    /** Returns the name of the disk's snapshot on the daemon's NBD server. */
    static String exportName(int diskIndex) {
        return "snap" + diskIndex;
    }

    /**
     * Creates the block nodes in advance, so that {@link #take} needs only one command.
     *
     * @param scratchFile an unused path on a local disk
     */
    void prepare(Path scratchFile, int maxStallSeconds) throws IOException {
        remove();
        if (!diskIndexes.stream()
                .map(this::contentNode)
                .allMatch(nodeNamesOf(queryBlockNodes())::contains)) {
            throw new HypervisorException(
                    "The VM was started by an earlier release, which cannot back up a shared qcow2 disk. Migrate or restart it once.",
                    false);
        }
        for (var diskIndex : diskIndexes) {
            prepareDisk(diskIndex, scratchFile, maxStallSeconds);
        }
    }

    /** Takes the snapshot of all disks atomically. */
    void take() {
        redirectGuestIoTo(diskIndex -> "cbw" + diskIndex, SNAPSHOT_TIMEOUT);
    }

    void addNbdExports() {
        for (var diskIndex : diskIndexes) {
            runQmp(
                    "blockdev-add",
                    blockNodeOptions("snapshot-access", exportName(diskIndex))
                            .put("file", "cbw" + diskIndex));
            runQmp(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", exportName(diskIndex))
                            .put("node-name", exportName(diskIndex))
                            .put("name", exportName(diskIndex)));
        }
    }

    private void prepareDisk(int diskIndex, Path scratchFile, int maxStallSeconds)
            throws IOException {
        long size = diskSize(diskIndex);
        try (var file = new RandomAccessFile(scratchFile.toFile(), "rw")) {
            file.setLength(size);
            runQmp(
                    "blockdev-add",
                    blockNodeOptions("file", "kept" + diskIndex)
                            .put("filename", scratchFile.toString()));
        } finally {
            Files.deleteIfExists(scratchFile);
        }
        runQmp(
                "blockdev-add",
                blockNodeOptions("copy-before-write", "cbw" + diskIndex)
                        .put("file", contentNode(diskIndex))
                        .put("target", "kept" + diskIndex)
                        .put("on-cbw-error", "break-snapshot")
                        .put("cbw-timeout", maxStallSeconds));
    }

    private long diskSize(int diskIndex) {
        return queryBlockNodes()
                .valueStream()
                .filter(blockNode ->
                        blockNode.path("node-name").asString("").equals("leg" + diskIndex))
                .mapToLong(blockNode -> blockNode.path("image").path("virtual-size").asLong(0))
                .findFirst()
                .orElseThrow(() ->
                        new HypervisorException(
                                "The storage daemon has no disk " + diskIndex + ".", false));
    }

    /**
     * Removes the snapshot's exports and block nodes, even if they were created before Belay
     * restarted.
     */
    void remove() {
        for (var diskIndex : diskIndexes) {
            if (queryExportIds().contains(exportName(diskIndex))) {
                runQmp(
                        "block-export-del",
                        QmpClient.arguments().put("id", exportName(diskIndex)).put("mode", "hard"));
            }
        }
        if (!Await.until(
                QMP_TIMEOUT,
                () ->
                        diskIndexes.stream()
                                .noneMatch(diskIndex ->
                                        queryExportIds().contains(exportName(diskIndex))))) {
            throw new HypervisorException(
                    "The storage daemon is still exporting a previous snapshot.", false);
        }
        var nodeNames = nodeNamesOf(queryBlockNodes());
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, exportName(diskIndex)));
        if (diskIndexes.stream().anyMatch(diskIndex -> nodeNames.contains("cbw" + diskIndex))) {
            redirectGuestIoTo(this::contentNode, QMP_TIMEOUT);
        }
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, "cbw" + diskIndex));
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, "kept" + diskIndex));
    }

    private void removeNodeIfPresent(Set<String> nodeNames, String nodeName) {
        if (nodeNames.contains(nodeName)) {
            runQmp("blockdev-del", QmpClient.arguments().put("node-name", nodeName));
        }
    }

    /**
     * Points each disk's top block node at a different child. A single command covers all disks, so
     * the switch is atomic.
     */
    private void redirectGuestIoTo(IntFunction<String> child, Duration timeout) {
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        for (var diskIndex : diskIndexes) {
            options.add(
                    blockNodeOptions("raw", "leg" + diskIndex)
                            .put("file", child.apply(diskIndex))
                            .put("discard", "unmap"));
        }
        runQmp("blockdev-reopen", arguments, timeout);
    }

    private static ObjectNode blockNodeOptions(String driver, String name) {
        return QmpClient.arguments().put("driver", driver).put("node-name", name);
    }

    private JsonNode queryBlockNodes() {
        return runQmp("query-named-block-nodes", QmpClient.arguments());
    }

    private static Set<String> nodeNamesOf(JsonNode nodes) {
        return nodes.valueStream()
                .map(node -> node.path("node-name").asString(""))
                .collect(toSet());
    }

    private Set<String> queryExportIds() {
        return runQmp("query-block-exports", QmpClient.arguments())
                .valueStream()
                .map(export -> export.path("id").asString(""))
                .collect(toSet());
    }

    private JsonNode runQmp(String command, ObjectNode arguments) {
        return runQmp(command, arguments, QMP_TIMEOUT);
    }

    private JsonNode runQmp(String command, ObjectNode arguments, Duration timeout) {
        return Await.result(daemonQmp.get().execute(command, arguments, timeout));
    }
}
