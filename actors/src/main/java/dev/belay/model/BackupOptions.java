package dev.belay.model;

import java.util.Optional;

/**
 * The options of a backup request.
 *
 * @param seriesText only the released form of {@code series} and {@code retention}
 * @param acceptChangedMount whether to proceed even if the backup directory's file system has
 *     changed since the previous backup
 * @param full whether to take a full backup instead of an incremental backup
 * @param snapshotName the snapshot's name, if the backup is a snapshot
 * @param series the group that the backup belongs to. Each series has its own retention limit.
 * @param retention empty unless a backup job takes the backup
 */
public record BackupOptions(
        @WireName("series") String seriesText,
        @WireName("acceptMount") boolean acceptChangedMount,
        boolean full,
        @WireName("snapshot") Optional<String> snapshotName,
        @Since(5) @WireName("seriesName") String series,
        @Since(5) Optional<CalendarRetention> retention) {
    public static final String SNAPSHOT_SERIES = "snapshot";

    public static final BackupOptions MANUAL = new BackupOptions("manual", false);
    public static final BackupOptions DAILY = new BackupOptions("daily", false);

    public BackupOptions(String series, boolean acceptChangedMount) {
        this(series, acceptChangedMount, false, Optional.empty());
    }

    public BackupOptions(
            String series,
            boolean acceptChangedMount,
            boolean full,
            Optional<String> snapshotName) {
        this(series, acceptChangedMount, full, snapshotName, series, Optional.empty());
    }

    public static BackupOptions ofSnapshot(String name) {
        return new BackupOptions(SNAPSHOT_SERIES, false, false, Optional.of(name));
    }

    /** The colon keeps a job's series apart from those that users name. */
    public static BackupOptions ofJob(String name, CalendarRetention retention) {
        var series = "job:" + name;
        var seriesText =
                "%s %s %s %s %s"
                        .formatted(
                                series,
                                retention.days(),
                                retention.weeks(),
                                retention.months(),
                                retention.zone());
        return new BackupOptions(
                seriesText, false, false, Optional.empty(), series, Optional.of(retention));
    }

    public boolean runsUnattended() {
        return series().equals(DAILY.series()) || retention().isPresent();
    }
}
