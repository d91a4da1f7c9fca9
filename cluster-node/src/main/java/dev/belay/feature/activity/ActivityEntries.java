package dev.belay.feature.activity;

import dev.belay.decision.task.Activity;
import dev.belay.decision.task.SavedActivity;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The newest entries of the activity log. */
final class ActivityEntries {
    private static final Pattern CREATION = Pattern.compile("Create \\S+");

    private final ActivityDepth depth;
    private final NavigableMap<Long, Activity> byId = new TreeMap<>();
    private final NavigableSet<Long> routineIds = new TreeSet<>();
    private final NavigableSet<Long> otherIds = new TreeSet<>();

    ActivityEntries(ActivityDepth depth) {
        this.depth = depth;
    }

    /** Adds the entry, or replaces its earlier version. */
    void put(Activity activity) {
        put(activity, false);
    }

    void put(Activity activity, boolean isRoutine) {
        var ids = isRoutine ? routineIds : otherIds;
        byId.put(activity.id(), activity);
        ids.add(activity.id());
        if (ids.size() > depth.maxEntries(isRoutine)) {
            byId.remove(ids.removeFirst());
        }
    }

    Stream<SavedActivity> save() {
        return byId.values().stream()
                .map(activity ->
                        new SavedActivity.ListedActivity(
                                activity, routineIds.contains(activity.id())));
    }

    /** Returns the ID from which no entry has been dropped, or 0 if none has. */
    long completeFrom() {
        return Math.max(completeFrom(routineIds, true), completeFrom(otherIds, false));
    }

    private long completeFrom(NavigableSet<Long> ids, boolean isRoutine) {
        return ids.size() < depth.maxEntries(isRoutine) ? 0 : ids.first();
    }

    Stream<Activity> newestFirst(long beforeId) {
        return byId.headMap(beforeId, false).descendingMap().values().stream();
    }

    /** Lists a VM's entries under its new name, but not those of earlier VMs with the old one. */
    void followRename(String oldName, String newName) {
        for (var entry : byId.descendingMap().entrySet()) {
            var activity = entry.getValue();
            if (activity.subject() == Activity.Subject.VM && activity.name().equals(oldName)) {
                entry.setValue(activity.withName(newName));
                if (CREATION.matcher(activity.text()).matches()) {
                    return;
                }
            }
        }
    }
}
