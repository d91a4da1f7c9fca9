package dev.belay.feature.activity;

import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The newest entries of the activity log. */
final class ActivityEntries {
    static final int MAX_ENTRIES = 20_000;

    private final NavigableMap<Long, Activity> byId = new TreeMap<>();

    /** Adds the entry, or replaces its earlier version. */
    void put(Activity activity) {
        byId.put(activity.id(), activity);
        if (byId.size() > MAX_ENTRIES) {
            byId.pollFirstEntry();
        }
    }

    Stream<Activity> newestFirst(long beforeId) {
        return byId.headMap(beforeId, false).descendingMap().values().stream();
    }
}
