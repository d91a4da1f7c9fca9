package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskSpec;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Gives a storage daemon its disks, by QMP. Blocks. */
public final class StorageDaemon {
    static final String IOTHREAD = "io0";

    private static final int MAX_PORT_ATTEMPTS = 5;
    private static final long MAX_BACKOFF_MILLIS = 1000;
    private static final Pattern LOCK_ERROR = Pattern.compile("Failed to (get|lock)\\b");

    private final QemuSettings settings;
    private final QmpClient qmp;

    public StorageDaemon(QemuSettings settings, QmpClient qmp) {
        this.settings = settings;
        this.qmp = qmp;
    }

    /**
     * Opens and exports disks; answers the port.
     *
     * @param diskIndexes by their numbers in the spec
     */
    public int serve(RunRight runRight, VmSpec spec, DiskFiles files, List<Integer> diskIndexes) {
        // All is sent before the first answer is waited for; the daemon does it in this order.
        var pendingOpens = new ArrayList<Runnable>();
        for (var diskIndex : diskIndexes) {
            pendingOpens.addAll(open(runRight, spec, diskIndex, files));
        }
        var port = findFreePort();
        var listenReply = send("nbd-server-start", serverArguments(port));
        pendingOpens.forEach(Runnable::run);
        port = awaitListening(port, listenReply);
        var pendingExports = new ArrayList<Runnable>();
        for (var diskIndex : diskIndexes) {
            var disk = spec.disks().get(diskIndex);
            var path = files.file(spec.name(), disk, runRight.epoch());
            var reply = send("block-export-add", exportArguments(runRight, spec, diskIndex).put("iothread", IOTHREAD));
            // Who only reads the file keeps it from being written, not from being opened.
            pendingExports.add(() -> awaitAdded(disk, path, reply));
        }
        pendingExports.forEach(Runnable::run);
        return port;
    }

    /** Likewise, when whoever uses them lets them go. */
    public int listenAndServeWhenUnlocked(
            RunRight runRight,
            VmSpec spec,
            DiskFiles files,
            List<Integer> diskIndexes,
            Duration timeout,
            Runnable abortCheck) {
        var firstPort = findFreePort();
        var port = awaitListening(firstPort, send("nbd-server-start", serverArguments(firstPort)));
        serveWhenUnlocked(runRight, spec, files, diskIndexes, timeout, abortCheck);
        return port;
    }

    /**
     * Likewise, but its port is known already. May be repeated after any failure in between.
     *
     * @param abortCheck called before each try; ends the waiting when it fails
     */
    public void serveWhenUnlocked(
            RunRight runRight,
            VmSpec spec,
            DiskFiles files,
            List<Integer> diskIndexes,
            Duration timeout,
            Runnable abortCheck) {
        var startNanos = TimeMark.now();
        var existingNodes = queryNames("query-named-block-nodes", "node-name");
        var existingExports = queryNames("query-block-exports", "id");
        for (var diskIndex : diskIndexes) {
            var disk = spec.disks().get(diskIndex);
            var path = files.file(spec.name(), disk, runRight.epoch());
            BiConsumer<String, ObjectNode> executeWhenUnlocked =
                    (command, arguments) -> {
                        while (!tryAwaitAdded(
                                send(command, arguments),
                                disk,
                                path,
                                startNanos.isOlderThan(timeout))) {
                            backOff(startNanos.elapsed());
                            abortCheck.run();
                        }
                    };
            for (var node : DiskNodes.forStorageDaemon(disk, diskIndex, path)) {
                if (!existingNodes.contains(node.path("node-name").asText())) {
                    executeWhenUnlocked.accept("blockdev-add", node);
                }
            }
            var export = QemuCommand.exportName(spec, diskIndex, runRight.epoch());
            if (!existingExports.contains(export)) {
                var arguments = exportArguments(runRight, spec, diskIndex);
                // A daemon that 0.2.0 started has none.
                if (Await.result(send("qom-list", QmpClient.arguments().put("path", "/objects")))
                        .findValuesAsText("name")
                        .contains(IOTHREAD)) {
                    arguments.put("iothread", IOTHREAD);
                }
                // A migration source on the fast path lets others open the file, but not write.
                executeWhenUnlocked.accept("block-export-add", arguments);
            }
        }
    }

    /**
     * Another server's handing over takes milliseconds, and a file server's forgetting of a dead
     * one a minute: each pause is a small part of what was waited before.
     */
    private static void backOff(Duration elapsed) {
        Await.sleepMillis(Math.clamp(elapsed.toMillis() / 20, Await.POLL_MILLIS, MAX_BACKOFF_MILLIS));
    }

    private Set<String> queryNames(String query, String key) {
        return Await.result(send(query, QmpClient.arguments()))
                .valueStream()
                .map(entry -> entry.path(key).asText())
                .collect(Collectors.toSet());
    }

    /** False: somebody else uses it still. */
    private boolean tryAwaitAdded(
            CompletionStage<JsonNode> reply, DiskSpec disk, Path path, boolean isLastAttempt) {

        try {
            Await.result(reply);
            return true;
        } catch (QmpException e) {
            if (!isLastAttempt && isLockConflict(e)) {
                return false;
            }
            throw openFailure(disk, path, e);
        }
    }

    private static ObjectNode exportArguments(RunRight runRight, VmSpec spec, int diskIndex) {
        var name = QemuCommand.exportName(spec, diskIndex, runRight.epoch());
        return QmpClient.arguments()
                .put("type", "nbd")
                .put("id", name)
                .put("node-name", "leg" + diskIndex)
                .put("name", name)
                .put("writable", !spec.disks().get(diskIndex).readOnly());
    }

    /** Each of the answers waits for its own. */
    private List<Runnable> open(RunRight runRight, VmSpec spec, int diskIndex, DiskFiles files) {
        var disk = spec.disks().get(diskIndex);
        var path = files.file(spec.name(), disk, runRight.epoch());
        return DiskNodes.forStorageDaemon(disk, diskIndex, path).stream()
                .map(node -> send("blockdev-add", node))
                .<Runnable>map(reply -> () -> awaitAdded(disk, path, reply))
                .toList();
    }

    /**
     * Exports a raw file a second time, without a lock, so that its usual export can be reopened.
     *
     * @param name of both the export and its node
     */
    public void addUnlockedExport(String name, DiskSpec disk, Path path) {
        awaitAdded(disk, path, send("blockdev-add", DiskNodes.forFastPath(name, disk, 0, path)));
        awaitAdded(
                disk,
                path,
                send(
                        "block-export-add",
                        QmpClient.arguments()
                                .put("type", "nbd")
                                .put("id", name)
                                .put("node-name", name)
                                .put("name", name)
                                .put("writable", true)));
    }

    /** Replaces a disk's NBD export with a FUSE mount on this file. */
    void exportAsFile(RunRight runRight, VmSpec spec, int diskIndex, Path file) {
        removeExport(QemuCommand.exportName(spec, diskIndex, runRight.epoch()), List.of());
        var export = exportArguments(runRight, spec, diskIndex).put("type", "fuse").put("mountpoint", file.toString());
        export.remove("name");
        awaitAdded(spec.disks().get(diskIndex), file, send("block-export-add", export));
    }

    /** Closes the disks among these that QEMU opens itself. May be repeated. */
    public void handOverToQemu(RunRight runRight, VmSpec spec, List<Integer> diskIndexes) {
        for (var diskIndex : diskIndexes) {
            if (DiskNodes.isHandedOverToQemu(spec.disks().get(diskIndex))) {
                removeExport(
                        QemuCommand.exportName(spec, diskIndex, runRight.epoch()),
                        List.of("leg" + diskIndex, "lock" + diskIndex, "file" + diskIndex));
            }
        }
    }

    /** Removes an export, and then these nodes, as far as they exist. */
    public void removeExport(String export, List<String> nodes) {
        if (queryNames("query-block-exports", "id").contains(export)) {
            Await.result(
                    send(
                            "block-export-del",
                            QmpClient.arguments().put("id", export).put("mode", "hard")));
            if (!Await.until(
                    settings.timeout(),
                    () -> !queryNames("query-block-exports", "id").contains(export))) {
                throw new HypervisorException("The NBD export " + export + " is still busy.", true);
            }
        }
        nodes.stream()
                .filter(queryNames("query-named-block-nodes", "node-name")::contains)
                .forEach(node ->
                        Await.result(
                                send(
                                        "blockdev-del",
                                        QmpClient.arguments().put("node-name", node))));
    }

    private static void awaitAdded(DiskSpec disk, Path path, CompletionStage<JsonNode> reply) {
        try {
            Await.result(reply);
        } catch (QmpException e) {
            throw openFailure(disk, path, e);
        }
    }

    /** As QEMU says it: 'Failed to get "write" lock', say. */
    private static boolean isLockConflict(QmpException e) {
        return LOCK_ERROR.matcher(e.description()).find();
    }

    private static HypervisorException openFailure(DiskSpec disk, Path path, QmpException e) {
        var reason = e.description();
        return isLockConflict(e)
                ? new HypervisorException(
                        "Disk '"
                                + disk.name()
                                + "' at "
                                + path
                                + " is in use by another server or program ("
                                + reason.lines().findFirst().orElse(reason)
                                + "). Belay will retry. NFS can hold a failed server's lock for several minutes.",
                        false)
                : new HypervisorException(
                        "Disk '" + disk.name() + "' at " + path + " cannot be opened: " + reason,
                        true);
    }

    /** A free port is free only until somebody takes it; hence the attempts. */
    private int awaitListening(int firstPort, CompletionStage<JsonNode> firstReply) {
        var port = firstPort;
        var reply = firstReply;
        for (var attempt = 1; ; attempt++) {
            try {
                Await.result(reply);
                return port;
            } catch (QmpException e) {
                if (attempt == MAX_PORT_ATTEMPTS || e.kind() != QmpException.Kind.REFUSED) {
                    throw new HypervisorException(
                            "The storage daemon cannot listen on "
                                    + settings.nbdAddress()
                                    + ": "
                                    + e.description(),
                            true);
                }
                port = findFreePort();
                reply = send("nbd-server-start", serverArguments(port));
            }
        }
    }

    private ObjectNode serverArguments(int port) {
        var address =
                QmpClient.arguments()
                        .put("host", settings.nbdAddress())
                        .put("port", Integer.toString(port));
        var server = QmpClient.arguments();
        server.putObject("addr").put("type", "inet").set("data", address);
        return server;
    }

    private int findFreePort() {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName(settings.nbdAddress()))) {
            return socket.getLocalPort();
        } catch (IOException e) {
            throw new HypervisorException(
                    "Cannot allocate a port on "
                            + settings.nbdAddress()
                            + " to export disks: "
                            + e.getMessage(),
                    true);
        }
    }

    private CompletionStage<JsonNode> send(String command, ObjectNode arguments) {
        return qmp.execute(command, arguments, Duration.ofSeconds(10));
    }
}
