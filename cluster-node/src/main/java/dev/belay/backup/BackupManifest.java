package dev.belay.backup;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The content of {@code backup.json}. Backups made by 0.2.0 have none.
 *
 * @param directory the name it was created under; a renamed or copied backup is exempt from
 *     retention
 * @param origin empty if it was made during an update from 0.2.0
 * @param files empty until the backup is complete
 * @param restoredBytes the space that the restored disks need
 * @param parent the directory next to this one whose images these are based on
 * @param unchanged whether its disks are the same as its parent's
 * @param snapshot its name, if it is a snapshot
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
        Optional<String> snapshot) {
    public static final int FORMAT = 1;

    public BackupManifest {
        files = Collections.unmodifiableMap(new TreeMap<>(Map.copyOf(files)));
    }

    /**
     * Whose backup it is.
     *
     * @param predecessors IDs of the earlier VMs from whose backups this VM was restored
     * @param sequence its place in the series, which depends on no clock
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
