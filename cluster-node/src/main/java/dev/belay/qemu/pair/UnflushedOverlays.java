package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegPaths;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.stream.Stream;

/**
 * QEMU empties a secondary's overlays at each checkpoint, with eight flushes per disk while the
 * guest is paused. Overlays need to be durable only from a takeover on (safety.md 18), so flushing
 * is off until then. A marker file tells that to a restarted node.
 */
public final class UnflushedOverlays {
    /** An older node would take over without turning flushes on. */
    private static final int SINCE = 3;

    private UnflushedOverlays() {}

    /** Call before building the secondary's command line. */
    public static void begin(ReplicaFiles files, int clusterVersion) throws IOException {
        if (clusterVersion >= SINCE) {
            Files.writeString(files.unflushed(), "");
        }
    }

    /** The node below the overlay of this name. */
    static ObjectNode fileNode(ReplicaFiles files, String overlay, Path file) {
        return Files.exists(files.unflushed()) ? named(overlay, file, true) : plain(file);
    }

    /** Makes all past writes durable, and lets future flushes through. May be repeated. Blocks. */
    static void end(Replica replica, LegPaths paths, PairQmp qmp) throws IOException {
        var spec = replica.manifest().spec();
        if (spec.checkpointedDisks().isEmpty() || Files.notExists(replica.files().unflushed())) {
            return;
        }
        var overlays = new LinkedHashMap<String, Path>();
        for (int k : spec.checkpointedDisks()) {
            overlays.put(
                    "hidden" + k,
                    paths.hidden(spec.name(), spec.disks().get(k), replica.right().epoch()));
            overlays.put(
                    "active" + k,
                    paths.active(spec.name(), spec.disks().get(k), replica.right().epoch()));
        }
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        overlays.forEach((name, file) -> options.add(named(name, file, false)));
        // The first commands write out qcow2's cached metadata, which fsync cannot see.
        qmp.all(
                Stream.concat(
                        overlays.keySet().stream()
                                .map(name ->
                                        new PairQmp.Command(
                                                "human-monitor-command",
                                                QmpClient.arguments()
                                                        .put(
                                                                "command-line",
                                                                "qemu-io " + name + " flush"))),
                        Stream.of(new PairQmp.Command("blockdev-reopen", arguments))));
        for (var file : overlays.values()) {
            DurableFile.force(file, StandardOpenOption.WRITE);
        }
        Files.deleteIfExists(replica.files().unflushed());
    }

    private static ObjectNode named(String overlay, Path file, boolean noFlush) {
        var node = plain(file).put("node-name", overlay + "-file");
        node.putObject("cache").put("no-flush", noFlush);
        return node;
    }

    private static ObjectNode plain(Path file) {
        return QmpClient.arguments().put("driver", "file").put("filename", file.toString());
    }
}
