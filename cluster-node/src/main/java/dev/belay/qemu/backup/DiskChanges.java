package dev.belay.qemu.backup;

import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapFormat;
import dev.belay.qemu.disk.ChangePoint;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.SyncPoint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a backup which chunks of a disk it has to read (safety rule 41). All methods block.
 *
 * @param point precedes every write that is not in this backup
 * @param syncPoint the latest one before this backup
 */
record DiskChanges(ChangeMap map, ChangePoint point, Optional<SyncPoint> syncPoint) {
    private static final Logger log = LoggerFactory.getLogger(DiskChanges.class);

    /** Keeps the manifest small, even for many disks. */
    private static final int MAX_BASELINE_LENGTH = 16 * 1024;

    /** Call this before the disk's snapshot is taken. Returns empty if changes are not tracked. */
    static Optional<DiskChanges> begin(ChangeMap map) {
        try {
            return Optional.of(
                    new DiskChanges(
                            map, map.advance(), map.access(ChangeMapFormat::readSyncPoint)));
        } catch (IOException e) {
            log.info("Changes to {} are not tracked: {}", map.diskFile(), e.getMessage());
            return Optional.empty();
        }
    }

    /** Works like {@link #begin} for a disk that no process has open. */
    static Optional<DiskChanges> beginOffline(ChangeMap map) {
        if (!map.exists()) {
            return Optional.empty();
        }
        try {
            map.open();
            var hold = map.hold();
            try {
                return begin(map);
            } finally {
                hold.release(true);
            }
        } catch (IOException e) {
            log.warn("Cannot use {}: {}", map.file(), e.toString());
            return Optional.empty();
        }
    }

    /**
     * Returns the chunks that may differ from an earlier backup, or throws with the reason for
     * doubt.
     */
    ChunkSet since(List<String> baselines) throws IOException {
        var header = map.access(ChangeMapFormat::readHeader);
        var baseline =
                baselines.stream()
                        .filter(Objects::nonNull)
                        .flatMap(text -> Baseline.decode(text).stream())
                        .filter(candidate -> header.contains(candidate.point()))
                        .findFirst()
                        .orElseThrow(() ->
                                new IOException(
                                        "its change map does not reach back to the previous backup, as after a revert or a resize, or if that backup was read on another server"));
        return since(baseline.point()).union(baseline.otherChunks());
    }

    ChunkSet since(ChangePoint earlier) throws IOException {
        return map.access(file -> file.changesSince(earlier));
    }

    /**
     * Returns this backup's baselines: one for this copy and, if possible, one for the peer's. Call
     * this after the snapshot is taken.
     */
    List<String> baselines() {
        var baselines = new ArrayList<String>();
        try {
            // Otherwise a power cut could undo a write that is in the backup, without a new mark.
            map.flushDisk();
            baselines.add(new Baseline(point, new BitSet()).encode());
            if (syncPoint.isPresent()) {
                baselines.add(
                        new Baseline(
                                        syncPoint.get().peer(),
                                        since(syncPoint.get().local()).toBitSet())
                                .encode());
            }
        } catch (IOException e) {
            log.info(
                    "The next backup of {} may read all of it: {}", map.diskFile(), e.getMessage());
        }
        return baselines.stream().filter(text -> text.length() <= MAX_BASELINE_LENGTH).toList();
    }
}
