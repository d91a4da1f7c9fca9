package dev.belay.model;

import java.util.Optional;

/**
 * The options of a backup request.
 *
 * @param series the group that the backup belongs to; each series has its own retention limit
 * @param acceptMount whether to proceed even if the backup directory's file system has changed
 *     since the previous backup
 * @param full whether to take a full backup instead of an incremental backup
 * @param snapshot the snapshot's name, if the backup is a snapshot
 */
public record BackupOptions(
        String series, boolean acceptMount, boolean full, Optional<String> snapshot) {
    public static final String SNAPSHOT_SERIES = "snapshot";

    public static final BackupOptions MANUAL = new BackupOptions("manual", false);
    public static final BackupOptions DAILY = new BackupOptions("daily", false);

    public BackupOptions(String series, boolean acceptMount) {
        this(series, acceptMount, false, Optional.empty());
    }

    public static BackupOptions ofSnapshot(String name) {
        return new BackupOptions(SNAPSHOT_SERIES, false, false, Optional.of(name));
    }
}
