package dev.belay.model;

import java.util.Optional;

/**
 * The options of a backup request.
 *
 * @param seriesAndRetention the {@link #series}, followed for a backup job by its {@link
 *     #retention}, separated by spaces. They share a component, because this record's released
 *     format cannot grow.
 * @param acceptChangedMount whether to proceed even if the backup directory's file system has
 *     changed since the previous backup
 * @param full whether to take a full backup instead of an incremental backup
 * @param snapshotName the snapshot's name, if the backup is a snapshot
 */
public record BackupOptions(
        @WireName("series") String seriesAndRetention,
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

    /** The colon keeps a job's series apart from those that users name. */
    public static BackupOptions ofJob(String name, CalendarRetention retention) {
        return new BackupOptions(
                "job:%s %s %s %s %s"
                        .formatted(
                                name,
                                retention.days(),
                                retention.weeks(),
                                retention.months(),
                                retention.zone()),
                false);
    }

    /** Returns the group that the backup belongs to. Each series has its own retention limit. */
    public String series() {
        return seriesAndRetention.split(" ", -1)[0];
    }

    /** Returns empty unless a backup job takes the backup. */
    public Optional<CalendarRetention> retention() {
        return Optional.of(seriesAndRetention.split(" ", -1))
                .filter(words -> words.length > 1)
                .map(words ->
                        new CalendarRetention(
                                Integer.parseInt(words[1]),
                                Integer.parseInt(words[2]),
                                Integer.parseInt(words[3]),
                                words[4]));
    }

    public boolean runsUnattended() {
        return series().equals(DAILY.series()) || retention().isPresent();
    }
}
