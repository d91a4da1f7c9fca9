package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskSpec;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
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

    private static final int PORT_ATTEMPTS = 5;
    private static final long LONGEST_PAUSE = 1000;
    private static final Pattern IN_USE = Pattern.compile("Failed to (get|lock)\\b");

    private final QemuSettings settings;
    private final QmpClient qmp;

    public StorageDaemon(QemuSettings settings, QmpClient qmp) {
        this.settings = settings;
        this.qmp = qmp;
    }

    /**
     * Opens and exports disks; answers the port.
     *
     * @param disks by their numbers in the spec
     */
    public int serve(RunRight right, VmSpec spec, DiskFiles files, List<Integer> disks) {
        // All is sent before the first answer is waited for; the daemon does it in this order.
        var opened = new ArrayList<Runnable>();
        for (var k : disks) {
            opened.addAll(open(right, spec, k, files));
        }
        var port = freePort();
        var listening = send("nbd-server-start", server(port));
        opened.forEach(Runnable::run);
        port = listen(port, listening);
        var exported = new ArrayList<Runnable>();
        for (var k : disks) {
            var disk = spec.disks().get(k);
            var path = files.file(spec.name(), disk, right.epoch());
            var answer = send("block-export-add", export(right, spec, k).put("iothread", IOTHREAD));
            // Who only reads the file keeps it from being written, not from being opened.
            exported.add(() -> added(disk, path, answer));
        }
        exported.forEach(Runnable::run);
        return port;
    }

    /** Likewise, when whoever uses them lets them go. */
    public int listenAndServeWhenFree(
            RunRight right,
            VmSpec spec,
            DiskFiles files,
            List<Integer> disks,
            Duration limit,
            Runnable check) {
        var first = freePort();
        var port = listen(first, send("nbd-server-start", server(first)));
        serveWhenFree(right, spec, files, disks, limit, check);
        return port;
    }

    /**
     * Likewise, but its port is known already. May be repeated after any failure in between.
     *
     * @param check called before each try; ends the waiting when it fails
     */
    public void serveWhenFree(
            RunRight right,
            VmSpec spec,
            DiskFiles files,
            List<Integer> disks,
            Duration limit,
            Runnable check) {
        var begun = TimeMark.now();
        var opened = names("query-named-block-nodes", "node-name");
        var exported = names("query-block-exports", "id");
        for (var k : disks) {
            var disk = spec.disks().get(k);
            var path = files.file(spec.name(), disk, right.epoch());
            BiConsumer<String, ObjectNode> whenFree =
                    (command, arguments) -> {
                        while (!isAdded(
                                send(command, arguments),
                                disk,
                                path,
                                begun.isOlderThan(limit))) {
                            pause(begun.elapsed());
                            check.run();
                        }
                    };
            for (var node : DiskNodes.served(disk, k, path)) {
                if (!opened.contains(node.path("node-name").asText())) {
                    whenFree.accept("blockdev-add", node);
                }
            }
            var export = QemuCommand.export(spec, k, right.epoch());
            if (!exported.contains(export)) {
                var arguments = export(right, spec, k);
                // A daemon that 0.2.0 started has none.
                if (Waiting.reply(send("qom-list", QmpClient.arguments().put("path", "/objects")))
                        .findValuesAsText("name")
                        .contains(IOTHREAD)) {
                    arguments.put("iothread", IOTHREAD);
                }
                // A migration source on the fast path lets others open the file, but not write.
                whenFree.accept("block-export-add", arguments);
            }
        }
    }

    /**
     * Another server's handing over takes milliseconds, and a file server's forgetting of a dead
     * one a minute: each pause is a small part of what was waited before.
     */
    private static void pause(Duration waited) {
        Waiting.millis(Math.clamp(waited.toMillis() / 20, Waiting.POLL_MILLIS, LONGEST_PAUSE));
    }

    private Set<String> names(String query, String key) {
        return Waiting.reply(send(query, QmpClient.arguments()))
                .valueStream()
                .map(one -> one.path(key).asText())
                .collect(Collectors.toSet());
    }

    /** False: somebody else uses it still. */
    private boolean isAdded(
            CompletionStage<JsonNode> answer, DiskSpec disk, Path path, boolean isLast) {

        try {
            Waiting.reply(answer);
            return true;
        } catch (QmpException e) {
            if (!isLast && isInUse(e)) {
                return false;
            }
            throw failed(disk, path, e);
        }
    }

    private static ObjectNode export(RunRight right, VmSpec spec, int k) {
        var name = QemuCommand.export(spec, k, right.epoch());
        return QmpClient.arguments()
                .put("type", "nbd")
                .put("id", name)
                .put("node-name", "leg" + k)
                .put("name", name)
                .put("writable", !spec.disks().get(k).readOnly());
    }

    /** Each of the answers waits for its own. */
    private List<Runnable> open(RunRight right, VmSpec spec, int k, DiskFiles files) {
        var disk = spec.disks().get(k);
        var path = files.file(spec.name(), disk, right.epoch());
        return DiskNodes.served(disk, k, path).stream()
                .map(node -> send("blockdev-add", node))
                .<Runnable>map(answer -> () -> added(disk, path, answer))
                .toList();
    }

    /**
     * Exports a raw file a second time, without a lock, so that its usual export can be reopened.
     *
     * @param name of both the export and its node
     */
    public void exportAgain(String name, DiskSpec disk, Path path) {
        added(disk, path, send("blockdev-add", DiskNodes.direct(name, disk, 0, path)));
        added(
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
    void exportAsFile(RunRight right, VmSpec spec, int k, Path file) {
        remove(QemuCommand.export(spec, k, right.epoch()), List.of());
        var export = export(right, spec, k).put("type", "fuse").put("mountpoint", file.toString());
        export.remove("name");
        added(spec.disks().get(k), file, send("block-export-add", export));
    }

    /** Closes the disks among these that QEMU opens itself. May be repeated. */
    public void handOver(RunRight right, VmSpec spec, List<Integer> disks) {
        for (var k : disks) {
            if (DiskNodes.isHandedOver(spec.disks().get(k))) {
                remove(
                        QemuCommand.export(spec, k, right.epoch()),
                        List.of("leg" + k, "lock" + k, "file" + k));
            }
        }
    }

    /** Removes an export, and then these nodes, as far as they exist. */
    public void remove(String export, List<String> nodes) {
        if (names("query-block-exports", "id").contains(export)) {
            Waiting.reply(
                    send(
                            "block-export-del",
                            QmpClient.arguments().put("id", export).put("mode", "hard")));
            if (!Waiting.until(
                    settings.patience(),
                    () -> !names("query-block-exports", "id").contains(export))) {
                throw new HypervisorException("The NBD export " + export + " is still busy.", true);
            }
        }
        nodes.stream()
                .filter(names("query-named-block-nodes", "node-name")::contains)
                .forEach(node ->
                        Waiting.reply(
                                send(
                                        "blockdev-del",
                                        QmpClient.arguments().put("node-name", node))));
    }

    private static void added(DiskSpec disk, Path path, CompletionStage<JsonNode> answer) {
        try {
            Waiting.reply(answer);
        } catch (QmpException e) {
            throw failed(disk, path, e);
        }
    }

    /** As QEMU says it: 'Failed to get "write" lock', say. */
    private static boolean isInUse(QmpException why) {
        return IN_USE.matcher(why.description()).find();
    }

    private static HypervisorException failed(DiskSpec disk, Path path, QmpException e) {
        var why = e.description();
        return isInUse(e)
                ? new HypervisorException(
                        "Disk '"
                                + disk.name()
                                + "' at "
                                + path
                                + " is in use by another server or program ("
                                + why.lines().findFirst().orElse(why)
                                + "). Belay will retry. NFS can hold a failed server's lock for several minutes.",
                        false)
                : new HypervisorException(
                        "Disk '" + disk.name() + "' at " + path + " cannot be opened: " + why,
                        true);
    }

    /** A free port is free only until somebody takes it; hence the attempts. */
    private int listen(int firstPort, CompletionStage<JsonNode> firstAnswer) {
        var port = firstPort;
        var answer = firstAnswer;
        for (var attempt = 1; ; attempt++) {
            try {
                Waiting.reply(answer);
                return port;
            } catch (QmpException e) {
                if (attempt == PORT_ATTEMPTS || e.kind() != QmpException.Kind.REFUSED) {
                    throw new HypervisorException(
                            "The storage daemon cannot listen on "
                                    + settings.nbdAddress()
                                    + ": "
                                    + e.description(),
                            true);
                }
                port = freePort();
                answer = send("nbd-server-start", server(port));
            }
        }
    }

    private ObjectNode server(int port) {
        var address =
                QmpClient.arguments()
                        .put("host", settings.nbdAddress())
                        .put("port", Integer.toString(port));
        var server = QmpClient.arguments();
        server.putObject("addr").put("type", "inet").set("data", address);
        return server;
    }

    private int freePort() {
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
