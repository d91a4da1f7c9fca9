package dev.belay.qemu.replica;

import static java.util.stream.Collectors.toSet;

import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.FreePort;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.qemu.storage.SharedDisks;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Opens and exports a VM's disks in a {@code qemu-storage-daemon}, through QMP. The exported block
 * node of disk N is named {@code legN}. All methods block.
 */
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

    /** Opens the disks, exports them over NBD, and returns the port. */
    public int listenAndExport(ReplicaId replicaId, VmSpec spec, List<Integer> diskIndexes) {
        // Send all commands before waiting for the first reply. The daemon executes them in order.
        var pendingOpens = new ArrayList<Runnable>();
        for (var diskIndex : diskIndexes) {
            pendingOpens.addAll(startOpening(replicaId, spec, diskIndex));
        }
        var port = findFreePort();
        var listenReply = send("nbd-server-start", nbdServerArguments(port));
        pendingOpens.forEach(Runnable::run);
        port = awaitListening(port, listenReply);
        var pendingExports = new ArrayList<Runnable>();
        for (var diskIndex : diskIndexes) {
            var disk = spec.disks().get(diskIndex);
            var storage = DiskStorage.of(settings, spec.name(), disk, replicaId.epoch());
            var reply =
                    send(
                            "block-export-add",
                            exportArguments(replicaId, spec, diskIndex).put("iothread", IOTHREAD));
            // The export can also fail with a lock conflict: if another process is reading the
            // file, opening it succeeds but write access is denied.
            pendingExports.add(() -> awaitAdded(disk, storage, reply));
        }
        pendingExports.forEach(Runnable::run);
        return port;
    }

    public int listenAndExportWhenUnlocked(
            ReplicaId replicaId,
            VmSpec spec,
            List<Integer> diskIndexes,
            Duration timeout,
            Runnable throwIfAborted) {
        var firstPort = findFreePort();
        var port =
                awaitListening(firstPort, send("nbd-server-start", nbdServerArguments(firstPort)));
        exportWhenUnlocked(replicaId, spec, diskIndexes, timeout, throwIfAborted);
        return port;
    }

    /**
     * Opens and exports the disks as soon as their storage rejects earlier writers (safety rule
     * 21). The NBD server must already be listening. This method can be retried after a partial
     * failure.
     */
    public void exportWhenUnlocked(
            ReplicaId replicaId,
            VmSpec spec,
            List<Integer> diskIndexes,
            Duration timeout,
            Runnable throwIfAborted) {
        var startedAt = TimeMark.now();
        var existingBlockNodes = queryNames("query-named-block-nodes", "node-name");
        var existingExports = queryNames("query-block-exports", "id");
        var unopenedSharedDisks =
                diskIndexes.stream()
                        .filter(diskIndex -> !existingBlockNodes.contains("file" + diskIndex))
                        .map(spec.disks()::get)
                        .filter(DiskSpec::isWritableShared)
                        .toList();
        new SharedDisks(settings, replicaId, spec)
                .awaitExclusion(
                        unopenedSharedDisks, () -> startedAt.isOlderThan(timeout), throwIfAborted);
        for (var diskIndex : diskIndexes) {
            var disk = spec.disks().get(diskIndex);
            var storage = DiskStorage.of(settings, spec.name(), disk, replicaId.epoch());
            BiConsumer<String, ObjectNode> executeWhenUnlocked =
                    (command, arguments) -> {
                        while (!tryAwaitAdded(
                                send(command, arguments),
                                disk,
                                storage,
                                startedAt.isOlderThan(timeout))) {
                            backOff(startedAt.elapsed());
                            throwIfAborted.run();
                        }
                    };
            for (var blockNode : DiskNodes.forStorageDaemon(disk, diskIndex, storage)) {
                if (!existingBlockNodes.contains(blockNode.path("node-name").asString(""))) {
                    executeWhenUnlocked.accept("blockdev-add", blockNode);
                }
            }
            var export = QemuCommand.exportName(spec, diskIndex, replicaId.epoch());
            if (!existingExports.contains(export)) {
                var arguments = exportArguments(replicaId, spec, diskIndex);
                // Check first, because a daemon started by Belay 0.2.0 has no I/O thread.
                if (Await.result(send("qom-list", QmpClient.arguments().put("path", "/objects")))
                        .findValuesAsString("name")
                        .contains(IOTHREAD)) {
                    arguments.put("iothread", IOTHREAD);
                }
                // The export may have to wait too. During a migration, the source QEMU's lock can
                // allow opening the file but deny write access.
                executeWhenUnlocked.accept("block-export-add", arguments);
            }
        }
    }

    /**
     * Sleeps for a time that grows with {@code elapsed}, to suit both short and long waits for a
     * lock. During a migration, the source server releases its lock within milliseconds. After a
     * server failure, a file server may keep the lock for a minute.
     */
    private static void backOff(Duration elapsed) {
        Await.sleepMillis(
                Math.clamp(elapsed.toMillis() / 20, Await.POLL_MILLIS, MAX_BACKOFF_MILLIS));
    }

    private Set<String> queryNames(String query, String key) {
        return Await.result(send(query, QmpClient.arguments()))
                .valueStream()
                .map(entry -> entry.path(key).asString(""))
                .collect(toSet());
    }

    /** Returns false if another process still has the disk locked. */
    private boolean tryAwaitAdded(
            CompletionStage<JsonNode> reply,
            DiskSpec disk,
            DiskStorage storage,
            boolean isLastAttempt) {

        try {
            Await.result(reply);
            return true;
        } catch (QmpException e) {
            if (!isLastAttempt && isLockConflict(e)) {
                return false;
            }
            throw openFailure(disk, storage, e);
        }
    }

    private static ObjectNode exportArguments(ReplicaId replicaId, VmSpec spec, int diskIndex) {
        var name = QemuCommand.exportName(spec, diskIndex, replicaId.epoch());
        return QmpClient.arguments()
                .put("type", "nbd")
                .put("id", name)
                .put("node-name", "leg" + diskIndex)
                .put("name", name)
                .put("writable", !spec.disks().get(diskIndex).readOnly());
    }

    /**
     * Sends the commands that open a disk. Each returned task waits for the reply to one command.
     */
    private List<Runnable> startOpening(ReplicaId replicaId, VmSpec spec, int diskIndex) {
        var disk = spec.disks().get(diskIndex);
        var storage = DiskStorage.of(settings, spec.name(), disk, replicaId.epoch());
        return DiskNodes.forStorageDaemon(disk, diskIndex, storage).stream()
                .map(blockNode -> send("blockdev-add", blockNode))
                .<Runnable>map(reply -> () -> awaitAdded(disk, storage, reply))
                .toList();
    }

    /**
     * Adds a second export of a raw file, without locking the file. The guest can use this export
     * while the regular export is being reopened.
     *
     * @param name the name of both the export and its block node
     */
    public void addUnlockedExport(String name, DiskSpec disk, DiskStorage storage) {
        awaitAdded(
                disk, storage, send("blockdev-add", DiskNodes.forFastPath(name, disk, 0, storage)));
        awaitAdded(
                disk,
                storage,
                send(
                        "block-export-add",
                        QmpClient.arguments()
                                .put("type", "nbd")
                                .put("id", name)
                                .put("node-name", name)
                                .put("name", name)
                                .put("writable", true)));
    }

    /** Replaces a disk's NBD export with a FUSE export that is mounted at {@code file}. */
    void exportAsFile(ReplicaId replicaId, VmSpec spec, int diskIndex, Path file) {
        removeExport(QemuCommand.exportName(spec, diskIndex, replicaId.epoch()), List.of());
        var export =
                exportArguments(replicaId, spec, diskIndex)
                        .put("type", "fuse")
                        .put("mountpoint", file.toString());
        export.remove("name");
        var disk = spec.disks().get(diskIndex);
        awaitAdded(
                disk,
                DiskStorage.of(settings, spec.name(), disk, replicaId.epoch()),
                send("block-export-add", export));
    }

    /**
     * Closes the fast-path disks, which QEMU opens directly, to release their locks. This method is
     * idempotent.
     */
    public void handOverFastPathDisks(ReplicaId replicaId, VmSpec spec, List<Integer> diskIndexes) {
        for (var diskIndex : diskIndexes) {
            if (DiskNodes.isOpenOnlyInQemu(spec.disks().get(diskIndex))) {
                removeExport(
                        QemuCommand.exportName(spec, diskIndex, replicaId.epoch()),
                        DiskNodes.nodeNames(diskIndex));
            }
        }
    }

    public void closeDisks(ReplicaId replicaId, VmSpec spec, List<Integer> diskIndexes) {
        for (var diskIndex : diskIndexes) {
            removeExport(
                    QemuCommand.exportName(spec, diskIndex, replicaId.epoch()),
                    DiskNodes.nodeNames(diskIndex));
        }
    }

    /** Removes an export and then the given block nodes, skipping any that do not exist. */
    public void removeExport(String export, List<String> blockNodes) {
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
        blockNodes.stream()
                .filter(queryNames("query-named-block-nodes", "node-name")::contains)
                .forEach(blockNode ->
                        Await.result(
                                send(
                                        "blockdev-del",
                                        QmpClient.arguments().put("node-name", blockNode))));
    }

    private static void awaitAdded(
            DiskSpec disk, DiskStorage storage, CompletionStage<JsonNode> reply) {
        try {
            Await.result(reply);
        } catch (QmpException e) {
            throw openFailure(disk, storage, e);
        }
    }

    /** Matches QEMU errors such as {@code Failed to get "write" lock}. */
    private static boolean isLockConflict(QmpException e) {
        return LOCK_ERROR.matcher(e.description()).find();
    }

    private static HypervisorException openFailure(
            DiskSpec disk, DiskStorage storage, QmpException e) {
        var reason = e.description();
        return isLockConflict(e)
                ? new HypervisorException(
                        "Disk '"
                                + disk.name()
                                + "' at "
                                + storage
                                + " is in use by another server or program ("
                                + reason.lines().findFirst().orElse(reason)
                                + "). Belay will retry. NFS can hold a failed server's lock for several minutes.",
                        false)
                : new HypervisorException(
                        "Disk '" + disk.name() + "' at " + storage + " cannot be opened: " + reason,
                        true);
    }

    /**
     * Waits for the NBD server to start and returns its port. If another process has taken the
     * chosen port in the meantime, a new port is tried.
     */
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
                reply = send("nbd-server-start", nbdServerArguments(port));
            }
        }
    }

    private ObjectNode nbdServerArguments(int port) {
        var address =
                QmpClient.arguments()
                        .put("host", settings.nbdAddress())
                        .put("port", Integer.toString(port));
        var arguments = QmpClient.arguments();
        arguments.putObject("addr").put("type", "inet").set("data", address);
        return arguments;
    }

    private int findFreePort() {
        try {
            return FreePort.on(settings.nbdAddress());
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
