package dev.belay.model;

import java.util.Optional;

/**
 * The options of a backup request.
 *
 * @param series the group that the backup belongs to; each series has its own retention limit
 * @param acceptChangedMount whether to proceed even if the backup directory's file system has
 *     changed since the previous backup
 * @param full whether to take a full backup instead of an incremental backup
 * @param snapshotName the snapshot's name, if the backup is a snapshot
 */
public record BackupOptions(
        String series,
        @WireName("acceptMount") boolean acceptChangedMount,
        boolean full,
        @WireName("snapshot") Optional<String> snapshotName) {
    public static final String SNAPSHOT_SERIES = "snapshot";

    public static final BackupOptions MANUAL = new BackupOptions("manual", false);
    public static final BackupOptions DAILY = new BackupOptions("daily", false);

    public BackupOptions(String series, boolean acceptChangedMount) {
        this(series, acceptChangedMount, false, Optional.empty());
    }

    public static BackupOptions ofSnapshot(String name) {
        return new BackupOptions(SNAPSHOT_SERIES, false, false, Optional.of(name));
    }
}
