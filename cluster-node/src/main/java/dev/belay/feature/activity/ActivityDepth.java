package dev.belay.feature.activity;

/**
 * How many entries an {@link ActivityProjection} keeps. Scheduled backups have their own limit, so
 * that they displace nothing else.
 */
public enum ActivityDepth {
    /**
     * Enough for the first pages, which therefore load as fast in an old cluster as in a new one.
     */
    RECENT("recent activity", 200, 200),
    FULL("activity log", 20_000, 1000);

    private final String checkpointName;
    private final int maxEntries;
    private final int maxRoutineEntries;

    ActivityDepth(String checkpointName, int maxEntries, int maxRoutineEntries) {
        this.checkpointName = checkpointName;
        this.maxEntries = maxEntries;
        this.maxRoutineEntries = maxRoutineEntries;
    }

    public String checkpointName() {
        return checkpointName;
    }

    int maxEntries(boolean isRoutine) {
        return isRoutine ? maxRoutineEntries : maxEntries;
    }
}
