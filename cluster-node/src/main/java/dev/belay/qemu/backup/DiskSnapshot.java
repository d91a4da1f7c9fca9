package dev.belay.qemu.backup;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.Waiting;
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
    private static final Duration LIMIT = Duration.ofSeconds(10);

    /** Others wait while the moment is taken, a takeover perhaps. */
    private static final Duration MOMENT = Duration.ofSeconds(2);

    /**
     * A write that waits this many seconds for its copy breaks the snapshot. That outlasts a busy
     * disk, and is below the 30 s after which Linux guests time out.
     */
    private static final int LONGEST_WAIT = 20;

    private final Supplier<QmpClient> daemon;

    /** By their numbers in the specification. */
    private final List<Integer> disks;

    DiskSnapshot(Supplier<QmpClient> daemon, List<Integer> disks) {
        this.daemon = daemon;
        this.disks = disks;
    }

    /** Under which name the disk can be read from the daemon's NBD server. */
    static String export(int disk) {
        return "snap" + disk;
    }

    /**
     * Makes all that the moment needs, so that it takes one command only.
     *
     * @param keep a name that is free for a file with old bytes, on a local disk
     */
    void prepare(Path keep) throws IOException {
        forget();
        for (var k : disks) {
            prepare(k, keep);
        }
    }

    /** All disks are of the same moment, which is now. */
    void take() {
        reopen("cbw", MOMENT);
    }

    /** Lets the disks be read as they were then. */
    void show() {
        for (var k : disks) {
            run("blockdev-add", node("snapshot-access", export(k)).put("file", "cbw" + k));
            run(
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", export(k))
                            .put("node-name", export(k))
                            .put("name", export(k)));
        }
    }

    private void prepare(int k, Path keep) throws IOException {
        long size = size(k);
        try (var file = new RandomAccessFile(keep.toFile(), "rw")) {
            file.setLength(size);
            run("blockdev-add", node("file", "kept" + k).put("filename", keep.toString()));
        } finally {
            Files.deleteIfExists(keep);
        }
        run(
                "blockdev-add",
                node("copy-before-write", "cbw" + k)
                        .put("file", "lock" + k)
                        .put("target", "kept" + k)
                        .put("on-cbw-error", "break-snapshot")
                        .put("cbw-timeout", LONGEST_WAIT));
    }

    private long size(int k) {
        return nodes().valueStream()
                .filter(node -> node.path("node-name").asText().equals("leg" + k))
                .mapToLong(node -> node.path("image").path("virtual-size").asLong())
                .findFirst()
                .orElseThrow(() ->
                        new HypervisorException(
                                "The storage daemon has no disk " + k + ".", false));
    }

    /** Takes away all that is left of a snapshot, also of one by an earlier process of the node. */
    void forget() {
        for (var k : disks) {
            if (exports().contains(export(k))) {
                run(
                        "block-export-del",
                        QmpClient.arguments().put("id", export(k)).put("mode", "hard"));
            }
        }
        if (!Waiting.until(
                LIMIT, () -> disks.stream().noneMatch(k -> exports().contains(export(k))))) {
            throw new HypervisorException(
                    "The storage daemon is still exporting a previous snapshot.", false);
        }
        var there = names(nodes());
        disks.forEach(k -> remove(there, export(k)));
        if (disks.stream().anyMatch(k -> there.contains("cbw" + k))) {
            reopen("lock", LIMIT);
        }
        disks.forEach(k -> remove(there, "cbw" + k));
        disks.forEach(k -> remove(there, "kept" + k));
    }

    private void remove(Set<String> there, String node) {
        if (there.contains(node)) {
            run("blockdev-del", QmpClient.arguments().put("node-name", node));
        }
    }

    /** In one command, so that it is one moment for all disks. */
    private void reopen(String below, Duration limit) {
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        for (var k : disks) {
            options.add(node("raw", "leg" + k).put("file", below + k).put("discard", "unmap"));
        }
        run("blockdev-reopen", arguments, limit);
    }

    private static ObjectNode node(String driver, String name) {
        return QmpClient.arguments().put("driver", driver).put("node-name", name);
    }

    private JsonNode nodes() {
        return run("query-named-block-nodes", QmpClient.arguments());
    }

    private static Set<String> names(JsonNode nodes) {
        return nodes.valueStream()
                .map(node -> node.path("node-name").asText())
                .collect(Collectors.toSet());
    }

    private Set<String> exports() {
        return run("query-block-exports", QmpClient.arguments())
                .valueStream()
                .map(export -> export.path("id").asText())
                .collect(Collectors.toSet());
    }

    private JsonNode run(String command, ObjectNode arguments) {
        return run(command, arguments, LIMIT);
    }

    private JsonNode run(String command, ObjectNode arguments, Duration limit) {
        return Waiting.reply(daemon.get().execute(command, arguments, limit));
    }
}
