package dev.belay.model;

/**
 * What the user chose for a backup.
 *
 * @param series retention counts each series separately
 * @param acceptMount whether the target may be on another file system than last time
 */
public record BackupOptions(String series, boolean acceptMount) {
    public static final BackupOptions MANUAL = new BackupOptions("manual", false);
    public static final BackupOptions DAILY = new BackupOptions("daily", false);
}
