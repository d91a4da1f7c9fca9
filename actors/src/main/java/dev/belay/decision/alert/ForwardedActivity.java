package dev.belay.decision.alert;

import java.util.List;
import java.util.stream.Stream;

/**
 * How much of the activity log a receiver has. It is stored in the cluster, so that the next leader
 * continues there.
 *
 * @param lastId the newest entry that was sent, or 0
 * @param unfinishedIds the entries that were sent while they ran, and are sent again with their
 *     result
 */
public record ForwardedActivity(long lastId, List<Long> unfinishedIds) {
    public static final ForwardedActivity NONE = new ForwardedActivity(0, List.of());

    public ForwardedActivity {
        unfinishedIds = List.copyOf(unfinishedIds);
    }

    public long oldestNeededId() {
        return unfinishedIds.stream().reduce(lastId + 1, Math::min);
    }

    public boolean isDue(long id, boolean isRunning) {
        return id > lastId || (!isRunning && unfinishedIds.contains(id));
    }

    public ForwardedActivity afterSending(long id, boolean isRunning) {
        var others = unfinishedIds.stream().filter(other -> other != id);
        return new ForwardedActivity(
                Math.max(lastId, id),
                (isRunning ? Stream.concat(others, Stream.of(id)) : others).toList());
    }

    public boolean isAfter(ForwardedActivity other) {
        return lastId > other.lastId
                || (lastId == other.lastId && unfinishedIds.size() < other.unfinishedIds.size());
    }
}
