package dev.belay.qemu.replication;

import dev.belay.os.Await;
import dev.belay.os.DurableFile;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * Disables flushes of a lockstep secondary's overlays. Overlays are the files that hold the
 * secondary's writes since the last checkpoint. QEMU empties the overlays at each checkpoint, which
 * normally costs eight flushes per disk while the guest is paused.
 *
 * <p>The overlays need to be durable only after the secondary takes over (safety rule 18), so
 * flushing stays off until then. A marker file lets a restarted Belay process detect that flushing
 * is off.
 */
public final class UnflushedOverlays {
    private UnflushedOverlays() {}

    /** Call this before building the secondary's command line. */
    public static void disableFlushes(ReplicaFiles files) throws IOException {
        Files.writeString(files.unflushedMarker(), "");
    }

    /** Returns the options of the QEMU block node for the overlay's file. */
    static ObjectNode blockdevOptions(ReplicaFiles files, String overlayName, Path file) {
        return Files.exists(files.unflushedMarker())
                ? namedBlockdevOptions(overlayName, file, true)
                : plainBlockdevOptions(file);
    }

    /**
     * Makes all past writes durable and enables future flushes. This method blocks and is
     * idempotent.
     */
    static void enableFlushes(Replica replica, DiskCopyPaths paths, PairQmp qmp)
            throws IOException {
        var spec = replica.spec();
        if (spec.checkpointedDiskIndexes().isEmpty()
                || Files.notExists(replica.files().unflushedMarker())) {
            return;
        }
        var overlays = new LinkedHashMap<String, Path>();
        for (int diskIndex : spec.checkpointedDiskIndexes()) {
            overlays.put(
                    "hidden" + diskIndex,
                    paths.hiddenOverlay(
                            spec.name(), spec.disks().get(diskIndex), replica.replicaId().epoch()));
            overlays.put(
                    "active" + diskIndex,
                    paths.activeOverlay(
                            spec.name(), spec.disks().get(diskIndex), replica.replicaId().epoch()));
        }
        var arguments = QmpClient.arguments();
        var options = arguments.putArray("options");
        overlays.forEach((name, file) -> options.add(namedBlockdevOptions(name, file, false)));
        // Flush with qemu-io first, so that the fsync below covers qcow2's cached metadata.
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
        forceAll(List.copyOf(overlays.values()), replica);
        Files.deleteIfExists(replica.files().unflushedMarker());
    }

    /** Concurrent flushes share one commit of the file system's journal. */
    private static void forceAll(List<Path> files, Replica replica) throws IOException {
        // Platform threads, because a hung disk would block the carriers of virtual ones.
        var flushes =
                files.stream()
                        .map(file ->
                                CompletableFuture.runAsync(
                                        () -> force(file, replica),
                                        Threads.daemon("flush-overlay")::start))
                        .toArray(CompletableFuture[]::new);
        try {
            Await.result(CompletableFuture.allOf(flushes));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private static void force(Path file, Replica replica) {
        try {
            DurableFile.force(file, StandardOpenOption.WRITE);
        } catch (IOException e) {
            // Linux reports lost writes only once, so a successful retry proves nothing.
            replica.changes().markSuspect("its latest writes could not be flushed at a takeover");
            throw new UncheckedIOException(e);
        }
    }

    private static ObjectNode namedBlockdevOptions(String overlayName, Path file, boolean noFlush) {
        var options = plainBlockdevOptions(file).put("node-name", overlayName + "-file");
        options.putObject("cache").put("no-flush", noFlush);
        return options;
    }

    private static ObjectNode plainBlockdevOptions(Path file) {
        return QmpClient.arguments().put("driver", "file").put("filename", file.toString());
    }
}
