package dev.belay.qemu.replica;

import dev.belay.decision.DiskRange;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapSelfTest;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens, ages and closes the {@link ChangeMap}s of one replica's disks (safety rule 40). */
public final class ChangeTracker {
    private static final Logger log = LoggerFactory.getLogger(ChangeTracker.class);

    private static final int FLUSH_INTERVALS_PER_GENERATION = 6;

    /** A hung disk must not delay the cleanup. */
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private final Replica replica;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Map<ChangeMap, ChangeMap.Hold> holds = new ConcurrentHashMap<>();
    private volatile List<ChangeMap> openMaps = List.of();
    private volatile Optional<Thread> worker = Optional.empty();
    private volatile boolean haveWritersExited;

    ChangeTracker(Replica replica) {
        this.replica = replica;
    }

    /**
     * Returns the maps by disk index, whether or not they exist. The tiny firmware disks have none,
     * and are always copied in full.
     */
    public static Map<Integer, ChangeMap> mapsOf(QemuSettings settings, VmSpec spec) {
        var maps = new TreeMap<Integer, ChangeMap>();
        for (int index : spec.mirroredDiskIndexes()) {
            var disk = spec.disks().get(index);
            if (!disk.isFirmwareStorage()) {
                maps.put(index, new DiskCopyPaths(settings).changeMap(spec.name(), disk));
            }
        }
        return maps;
    }

    /** Returns the maps of the disks whose files a process writes itself. */
    public static List<ChangeMap> mapsWrittenBy(
            ReplicaFiles.Role role, QemuSettings settings, VmSpec spec) {
        return mapsOf(settings, spec).entrySet().stream()
                .filter(entry ->
                        role == ReplicaFiles.Role.STORAGE
                                || (role == ReplicaFiles.Role.QEMU
                                        && spec.disks().get(entry.getKey()).fastPath()))
                .map(Map.Entry::getValue)
                .toList();
    }

    /** Call this after the disk files are prepared, and before any process opens them. */
    public void open(QemuSettings settings) throws IOException {
        for (var map : mapsOf(settings, replica.spec()).values()) {
            try {
                ChangeMapSelfTest.require(settings);
                map.open();
            } catch (IOException e) {
                abandon(map, e.toString());
            }
        }
        startAging(settings);
    }

    /**
     * Tracks a disk that was added to the running replica. Call this once the storage daemon may
     * open the map, and before it opens the disk.
     */
    public void add(QemuSettings settings, ChangeMap map) throws IOException {
        try {
            ChangeMapSelfTest.require(settings);
            map.open();
            // The list is missing if an earlier release started the daemon.
            Files.writeString(
                    replica.files().addedChangeMaps(),
                    map.file() + "\n",
                    StandardOpenOption.APPEND);
            hold(map);
        } catch (IOException e) {
            abandon(map, e.toString());
        }
        startAging(settings);
        checkWriter(settings, ReplicaFiles.Role.STORAGE);
    }

    /** Undoes {@link #add}. */
    public void remove(ChangeMap map) throws IOException {
        openMaps = openMaps.stream().filter(other -> !other.equals(map)).toList();
        var hold = holds.remove(map);
        if (hold != null) {
            hold.release(false);
        }
    }

    /**
     * Ends the tracking of a process's disks if it has not loaded the library that marks its
     * writes.
     */
    public void checkWriter(QemuSettings settings, ReplicaFiles.Role role) throws IOException {
        var process =
                role == ReplicaFiles.Role.STORAGE
                        ? replica.manifest().storage()
                        : replica.manifest().qemu();
        for (var map : mapsWrittenBy(role, settings, replica.spec())) {
            if (map.exists()
                    && !hasLoaded(
                            process.orElseThrow().program(), settings.lseekPreloadLibrary())) {
                abandon(map, "its writer has not loaded " + settings.lseekPreloadLibrary());
            }
        }
    }

    private static boolean hasLoaded(ProcessId process, Path library) {
        try {
            return Files.readString(
                            Path.of("/proc/" + process.pid() + "/maps"),
                            StandardCharsets.ISO_8859_1)
                    .contains("/" + library.getFileName());
        } catch (IOException _) {
            return false;
        }
    }

    /** Makes the next resync and the next backup read these ranges. */
    public void markChanged(QemuSettings settings, List<DiskRange> ranges) throws IOException {
        for (var entry : mapsOf(settings, replica.spec()).entrySet()) {
            var disk = replica.spec().disks().get(entry.getKey()).name();
            var ofDisk = ranges.stream().filter(range -> range.disk().equals(disk)).toList();
            if (!ofDisk.isEmpty()) {
                var map = entry.getValue();
                map.markChanged(ChunkSet.covering(Files.size(map.diskFile()), ofDisk));
            }
        }
    }

    /**
     * Records that the disks' contents are uncertain, so that the next sync compares them in full.
     * Returns immediately.
     */
    public void markSuspect(String reason) {
        replica.copy().markSuspect(reason);
        Threads.daemon("changes-" + replica.replicaId().vm())
                .start(() ->
                        openMaps.forEach(map -> resetAfterFailure(map, new IOException(reason))));
    }

    /** Takes over the maps that an earlier node process opened. Returns immediately. */
    public void reattach(QemuSettings settings) {
        startAging(settings);
        if (!openMaps.isEmpty()) {
            ChangeMapSelfTest.runInBackground(settings);
        }
    }

    private void startAging(QemuSettings settings) {
        openMaps = List.copyOf(mapsOf(settings, replica.spec()).values());
        if (!openMaps.isEmpty() && worker.isEmpty()) {
            var interval =
                    settings.pairs()
                            .peerFlushInterval()
                            .multipliedBy(FLUSH_INTERVALS_PER_GENERATION);
            // A platform thread, because a hung disk would block the carrier of a virtual one.
            worker =
                    Optional.of(
                            Threads.daemon("changes-" + replica.replicaId().vm())
                                    .start(() -> run(interval)));
        }
    }

    private void hold(ChangeMap map) throws IOException {
        synchronized (holds) {
            if (!holds.containsKey(map)) {
                holds.put(map, map.hold());
            }
        }
    }

    private void run(Duration interval) {
        forEachMap(this::hold);
        try {
            while (!closed.await(interval.toMillis(), TimeUnit.MILLISECONDS)
                    && !replica.isDetached()) {
                forEachMap(ChangeMap::age);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        for (var hold : holds.values()) {
            try {
                hold.release(haveWritersExited);
            } catch (IOException e) {
                log.info("{} could not close a change map: {}", replica.replicaId(), e.toString());
            }
        }
    }

    /**
     * Keeps the writes of a sync that has just finished out of the next resync. Returns
     * immediately.
     */
    public void onSyncCompleted() {
        replica.copy().onSyncCompleted();
        Threads.daemon("changes-" + replica.replicaId().vm())
                .start(() -> forEachMap(ChangeMap::cool));
    }

    private interface MapAction {
        void apply(ChangeMap map) throws IOException;
    }

    private void forEachMap(MapAction action) {
        for (var map : openMaps) {
            try {
                if (map.exists() && closed.getCount() > 0) {
                    action.apply(map);
                }
            } catch (IOException e) {
                resetAfterFailure(map, e);
            }
        }
    }

    private static void resetAfterFailure(ChangeMap map, IOException cause) {
        log.warn("{} will be compared in full: {}", map.diskFile(), cause.getMessage());
        try {
            map.reset();
        } catch (IOException e) {
            log.warn("Could not reset {}: {}", map.file(), e.toString());
        }
    }

    private static void abandon(ChangeMap map, String reason) throws IOException {
        log.warn(
                "Changes to {} are not tracked, so resyncs and backups will read all of it: {}",
                map.diskFile(),
                reason);
        map.delete();
    }

    /**
     * Releases the maps as after a crash, because a writer may still be running. Returns
     * immediately.
     */
    public void stop() {
        closed.countDown();
    }

    /** Flushes and seals the maps. Call this once all of the replica's processes have exited. */
    public void close() {
        haveWritersExited = closed.getCount() > 0;
        stop();
        worker.ifPresent(thread -> Await.until(CLOSE_TIMEOUT, 1, () -> !thread.isAlive()));
    }
}
