package dev.belay.qemu.backup;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Disks of a storage daemon as they were at one moment, while they go on being written. What is
 * overwritten is copied first, to a file that nobody sees and that is gone with the daemon.
 *
 * <pre>
 *  before, after   leg0 (raw) → lock0
 *  meanwhile       leg0 (raw) → cbw0 (copy-before-write) → lock0, kept0
 *                  snap0 (snapshot-access) → cbw0
 * </pre>
 *
 * <p>When that file cannot take more, the snapshot breaks, and no writer notices. Blocks.
 */
final class DiskSnapshot {
    private static final Duration QMP_TIMEOUT = Duration.ofSeconds(10);

    /** Others wait while the moment is taken, a takeover perhaps. */
    private static final Duration SNAPSHOT_TIMEOUT = Duration.ofSeconds(2);

    /**
     * A write that waits this many seconds for its copy breaks the snapshot. That outlasts a busy
     * disk, and is below the 30 s after which Linux guests time out.
     */
    private static final int COPY_BEFORE_WRITE_TIMEOUT_SECONDS = 20;

    private final Supplier<QmpClient> daemon;

    /** By their numbers in the specification. */
    private final List<Integer> diskIndexes;

    DiskSnapshot(Supplier<QmpClient> daemon, List<Integer> diskIndexes) {
        this.daemon = daemon;
        this.diskIndexes = diskIndexes;
    }

    /** Under which name the disk can be read from the daemon's NBD server. */
    static String exportName(int diskIndex) {
        return "snap" + diskIndex;
    }

    /**
     * Makes all that the moment needs, so that it takes one command only.
     *
     * @param scratchFile a name that is free for a file with old bytes, on a local disk
     */
    void prepare(Path scratchFile) throws IOException {
        remove();
        for (var diskIndex : diskIndexes) {
            prepare(diskIndex, scratchFile);
        }
    }

    /** All disks are of the same moment, which is now. */
    void take() {
        reopen("cbw", SNAPSHOT_TIMEOUT);
    }

    /** Lets the disks be read as they were then. */
    void addExports() {
        for (var diskIndex : diskIndexes) {
            run("blockdev-add", blockNodeOptions("snapshot-access", exportName(diskIndex)).put("file", "cbw" + diskIndex));
            run(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", exportName(diskIndex))
                            .put("node-name", exportName(diskIndex))
                            .put("name", exportName(diskIndex)));
        }
    }

    private void prepare(int diskIndex, Path scratchFile) throws IOException {
        long size = diskSize(diskIndex);
        try (var file = new RandomAccessFile(scratchFile.toFile(), "rw")) {
            file.setLength(size);
            run("blockdev-add", blockNodeOptions("file", "kept" + diskIndex).put("filename", scratchFile.toString()));
        } finally {
            Files.deleteIfExists(scratchFile);
        }
        run(
                "blockdev-add",
                blockNodeOptions("copy-before-write", "cbw" + diskIndex)
                        .put("file", "lock" + diskIndex)
                        .put("target", "kept" + diskIndex)
                        .put("on-cbw-error", "break-snapshot")
                        .put("cbw-timeout", COPY_BEFORE_WRITE_TIMEOUT_SECONDS));
    }

    private long diskSize(int diskIndex) {
        return queryBlockNodes().valueStream()
                .filter(blockNode -> blockNode.path("node-name").asText().equals("leg" + diskIndex))
                .mapToLong(blockNode -> blockNode.path("image").path("virtual-size").asLong())
                .findFirst()
                .orElseThrow(() ->
                        new HypervisorException(
                                "The storage daemon has no disk " + diskIndex + ".", false));
    }

    /** Takes away all that is left of a snapshot, also of one by an earlier process of the node. */
    void remove() {
        for (var diskIndex : diskIndexes) {
            if (queryExportIds().contains(exportName(diskIndex))) {
                run(
                        "block-export-del",
                        QmpClient.arguments().put("id", exportName(diskIndex)).put("mode", "hard"));
            }
        }
        if (!Await.until(
                QMP_TIMEOUT, () -> diskIndexes.stream().noneMatch(diskIndex -> queryExportIds().contains(exportName(diskIndex))))) {
            throw new HypervisorException(
                    "The storage daemon is still exporting a previous snapshot.", false);
        }
        var nodeNames = nodeNamesOf(queryBlockNodes());
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, exportName(diskIndex)));
        if (diskIndexes.stream().anyMatch(diskIndex -> nodeNames.contains("cbw" + diskIndex))) {
            reopen("lock", QMP_TIMEOUT);
        }
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, "cbw" + diskIndex));
        diskIndexes.forEach(diskIndex -> removeNodeIfPresent(nodeNames, "kept" + diskIndex));
    }

    private void removeNodeIfPresent(Set<String> nodeNames, String nodeName) {
        if (nodeNames.contains(nodeName)) {
            run("blockdev-del", QmpClient.arguments().put("node-name", nodeName));
        }
    }

    /** In one command, so that it is one moment for all disks. */
    private void reopen(String childPrefix, Duration timeout) {
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        for (var diskIndex : diskIndexes) {
            options.add(blockNodeOptions("raw", "leg" + diskIndex).put("file", childPrefix + diskIndex).put("discard", "unmap"));
        }
        run("blockdev-reopen", arguments, timeout);
    }

    private static ObjectNode blockNodeOptions(String driver, String name) {
        return QmpClient.arguments().put("driver", driver).put("node-name", name);
    }

    private JsonNode queryBlockNodes() {
        return run("query-named-block-nodes", QmpClient.arguments());
    }

    private static Set<String> nodeNamesOf(JsonNode nodes) {
        return nodes.valueStream()
                .map(node -> node.path("node-name").asText())
                .collect(Collectors.toSet());
    }

    private Set<String> queryExportIds() {
        return run("query-block-exports", QmpClient.arguments())
                .valueStream()
                .map(export -> export.path("id").asText())
                .collect(Collectors.toSet());
    }

    private JsonNode run(String command, ObjectNode arguments) {
        return run(command, arguments, QMP_TIMEOUT);
    }

    private JsonNode run(String command, ObjectNode arguments, Duration timeout) {
        return Await.result(daemon.get().execute(command, arguments, timeout));
    }
}
