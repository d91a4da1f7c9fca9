package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyPaths;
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
    private static final int MIN_CLUSTER_VERSION = 3;

    private UnflushedOverlays() {}

    /** Call before building the secondary's command line. */
    public static void disableFlushes(ReplicaFiles files, int clusterVersion) throws IOException {
        if (clusterVersion >= MIN_CLUSTER_VERSION) {
            Files.writeString(files.unflushedMarker(), "");
        }
    }

    /** The node below the overlay of this name. */
    static ObjectNode fileNode(ReplicaFiles files, String overlay, Path file) {
        return Files.exists(files.unflushedMarker()) ? namedFileNode(overlay, file, true) : plainFileNode(file);
    }

    /** Makes all past writes durable, and lets future flushes through. May be repeated. Blocks. */
    static void enableFlushes(Replica replica, DiskCopyPaths paths, PairQmp qmp) throws IOException {
        var spec = replica.manifest().spec();
        if (spec.checkpointedDiskIndexes().isEmpty() || Files.notExists(replica.files().unflushedMarker())) {
            return;
        }
        var overlays = new LinkedHashMap<String, Path>();
        for (int diskIndex : spec.checkpointedDiskIndexes()) {
            overlays.put(
                    "hidden" + diskIndex,
                    paths.hiddenOverlay(spec.name(), spec.disks().get(diskIndex), replica.runRight().epoch()));
            overlays.put(
                    "active" + diskIndex,
                    paths.activeOverlay(spec.name(), spec.disks().get(diskIndex), replica.runRight().epoch()));
        }
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        overlays.forEach((name, file) -> options.add(namedFileNode(name, file, false)));
        // The first commands write out qcow2's cached metadata, which fsync cannot see.
        qmp.runAll(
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
        Files.deleteIfExists(replica.files().unflushedMarker());
    }

    private static ObjectNode namedFileNode(String overlay, Path file, boolean noFlush) {
        var node = plainFileNode(file).put("node-name", overlay + "-file");
        node.putObject("cache").put("no-flush", noFlush);
        return node;
    }

    private static ObjectNode plainFileNode(Path file) {
        return QmpClient.arguments().put("driver", "file").put("filename", file.toString());
    }
}
