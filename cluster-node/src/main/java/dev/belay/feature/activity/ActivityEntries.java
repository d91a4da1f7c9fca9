package dev.belay.feature.activity;

import dev.belay.decision.task.Activity;
import dev.belay.decision.task.SavedActivity;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The newest entries of the activity log. */
final class ActivityEntries {
    static final int MAX_ENTRIES = 20_000;

    /** Scheduled backups have their own limit, so that they displace nothing else. */
    static final int MAX_ROUTINE_ENTRIES = 1000;

    private final NavigableMap<Long, Activity> byId = new TreeMap<>();
    private final NavigableSet<Long> routineIds = new TreeSet<>();
    private final NavigableSet<Long> otherIds = new TreeSet<>();

    /** Adds the entry, or replaces its earlier version. */
    void put(Activity activity) {
        put(activity, false);
    }

    void put(Activity activity, boolean isRoutine) {
        var ids = isRoutine ? routineIds : otherIds;
        byId.put(activity.id(), activity);
        ids.add(activity.id());
        if (ids.size() > (isRoutine ? MAX_ROUTINE_ENTRIES : MAX_ENTRIES)) {
            byId.remove(ids.removeFirst());
        }
    }

    Stream<SavedActivity> save() {
        return byId.values().stream()
                .map(activity ->
                        new SavedActivity.ListedActivity(
                                activity, routineIds.contains(activity.id())));
    }

    Stream<Activity> newestFirst(long beforeId) {
        return byId.headMap(beforeId, false).descendingMap().values().stream();
    }
}
