package dev.belay.qemu.replica;

import dev.belay.os.Await;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The storage daemon's ends of the shared-memory rings ({@code deployment/leash/ring.c}). Each disk
 * has at most one. All methods block.
 */
public record RingExports(QemuSettings settings, ReplicaFiles files, QmpClient daemonQmp) {

    /** Short, because a failover or stop of the VM waits meanwhile. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private static final String EXPORT_TYPE = "vhost-user-blk";

    /** Returns the block node through which QEMU connects to a ring's socket. */
    public static ObjectNode clientNode(String nodeName, Path socket) {
        var node =
                QmpClient.arguments()
                        .put("driver", "virtio-blk-vhost-user")
                        .put("node-name", nodeName);
        node.putObject("cache").put("direct", true);
        return node.put("path", socket.toString()).put("discard", "unmap");
    }

    /**
     * Replaces the disk's export, which must not be in use, and returns its socket.
     *
     * @param name the name under which QMP's "yank" disconnects the ring
     */
    public Path add(int diskIndex, String name) throws IOException {
        remove(diskIndex, TIMEOUT);
        var socket = files.dir().resolve(name);
        Files.deleteIfExists(socket);
        for (var role : List.of(Role.STORAGE, Role.QEMU)) {
            files.accessGrants(role).set("ring" + diskIndex, List.of(AccessGrant.socket(socket)));
        }
        // In an I/O thread, such an export hangs the daemon when a backup changes its block graph.
        run("x-blockdev-set-iothread", moveArguments(diskIndex).putNull("iothread"), TIMEOUT);
        var export =
                QmpClient.arguments()
                        .put("type", EXPORT_TYPE)
                        .put("id", name)
                        .put("node-name", nodeName(diskIndex))
                        .put("writable", true);
        export.putObject("addr").put("type", "unix").put("path", socket.toString());
        run("block-export-add", export, TIMEOUT);
        return socket;
    }

    /**
     * Removes the disks' exports, and returns the disks to the I/O thread. A mirror needs that,
     * because a slow disk must not delay the greeting by which its primary sees that it is alive.
     */
    public void removeAll(List<Integer> diskIndexes) {
        for (int diskIndex : diskIndexes) {
            remove(diskIndex, TIMEOUT);
            run(
                    "x-blockdev-set-iothread",
                    moveArguments(diskIndex).put("iothread", StorageDaemon.IOTHREAD),
                    TIMEOUT);
        }
    }

    /** Removes the disk's export if it has one. The timeout applies to each step. */
    public void remove(int diskIndex, Duration timeout) {
        for (var id : exportIds(diskIndex, timeout)) {
            run(
                    "block-export-del",
                    QmpClient.arguments().put("id", id).put("mode", "hard"),
                    timeout);
            boolean _ = files.dir().resolve(id).toFile().delete();
            if (!Await.until(timeout, () -> !exportIds(diskIndex, timeout).contains(id))) {
                throw new HypervisorException("The ring " + id + " is still busy.", true);
            }
        }
    }

    private List<String> exportIds(int diskIndex, Duration timeout) {
        return run("query-block-exports", QmpClient.arguments(), timeout)
                .valueStream()
                .filter(export -> export.path("type").asString("").equals(EXPORT_TYPE))
                .filter(export -> export.path("node-name").asString("").equals(nodeName(diskIndex)))
                .map(export -> export.path("id").asString(""))
                .toList();
    }

    private static ObjectNode moveArguments(int diskIndex) {
        return QmpClient.arguments().put("node-name", nodeName(diskIndex)).put("force", true);
    }

    private static String nodeName(int diskIndex) {
        return "leg" + diskIndex;
    }

    private JsonNode run(String command, ObjectNode arguments, Duration timeout) {
        return Await.result(daemonQmp.execute(command, arguments, timeout));
    }
}
