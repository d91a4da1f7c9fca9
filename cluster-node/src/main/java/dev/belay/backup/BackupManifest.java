package dev.belay.backup;

import java.time.DateTimeException;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The content of {@code backup.json}, which describes a backup. Backups created by Belay 0.2.0 have
 * no manifest.
 *
 * @param directory the original directory name; a backup found under another name was renamed or
 *     copied, and is never pruned
 * @param origin empty if the backup was created while the cluster was being updated from 0.2.0
 * @param files checksums by file name; empty until the backup is complete
 * @param restoredBytes the space that the restored disks need
 * @param parent the sibling directory on which an incremental backup is based
 * @param unchanged whether the disks are identical to the parent's
 * @param snapshot the snapshot name, if the backup is a snapshot
 * @param baselines by disk name, the opaque records from which a later backup learns what has
 *     changed
 * @param sourceDoubt why the disk copy that was read may have been wrong; empty for a trusted
 *     backup
 * @param freezeHeld whether the guest's file systems were frozen when the disks were captured;
 *     empty if the VM was stopped, or if an older release took part
 */
public record BackupManifest(
        int format,
        String vm,
        String directory,
        String created,
        Optional<Origin> origin,
        Map<String, Checksum> files,
        long restoredBytes,
        Optional<String> parent,
        boolean unchanged,
        Optional<String> snapshot,
        Optional<Map<String, List<String>>> baselines,
        Optional<String> sourceDoubt,
        Optional<Boolean> freezeHeld) {
    public static final int FORMAT = 1;

    public BackupManifest {
        files = Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(files)));
        sourceDoubt = sourceDoubt.map(BackupDirectory::printable);
    }

    /** Returns whether an image was cloned from its disk, and therefore has no checksum. */
    public boolean hasClonedImage() {
        return files.values().stream().anyMatch(Checksum::lacksHash);
    }

    /** Returns empty if the time was edited and is invalid. */
    Optional<Instant> creationTime() {
        try {
            return Optional.of(Instant.parse(created));
        } catch (DateTimeException _) {
            return Optional.empty();
        }
    }

    /**
     * Identifies the cluster, VM and series that a backup belongs to. A series, such as the daily
     * backups, is numbered and pruned as a group.
     *
     * @param predecessors the IDs that this VM had before it was restored from a backup
     * @param sequence the position in the series; it orders backups without relying on clocks
     */
    public record Origin(
            String clusterId,
            String vmId,
            List<String> predecessors,
            String series,
            long sequence) {
        public Origin {
            predecessors = List.copyOf(predecessors);
        }

        boolean continuesSeriesOf(Origin earlier) {
            return clusterId.equals(earlier.clusterId)
                    && series.equals(earlier.series)
                    && (vmId.equals(earlier.vmId) || predecessors.contains(earlier.vmId));
        }
    }
}
