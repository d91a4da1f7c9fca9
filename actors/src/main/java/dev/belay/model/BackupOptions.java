package dev.belay.model;

import java.util.Optional;

/**
 * What the user chose for a backup.
 *
 * @param series retention counts each series separately
 * @param acceptMount whether the target may be on another file system than last time
 * @param full whether to begin a new chain
 * @param snapshot the name of a snapshot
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
