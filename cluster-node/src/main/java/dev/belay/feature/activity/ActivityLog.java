package dev.belay.feature.activity;

import dev.belay.cluster.JournalFeed;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.ActivityBacklog;
import dev.belay.http.HandlerGroup;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Derives the activity log from the cluster log, so every node shows the same one. It reads only
 * when it is asked, and costs an unwatched node nothing. This class is thread-safe.
 */
public final class ActivityLog {
    private static final int PAGE_SIZE = 1000;
    private static final Duration MAX_READ_TIME = Duration.ofSeconds(3);

    private final JournalFeed feed;
    private final Semaphore lock = new Semaphore(1, true);
    private final Reader recent = new Reader(ActivityDepth.RECENT);
    private final Reader full = new Reader(ActivityDepth.FULL);

    public ActivityLog(JournalFeed feed) {
        this.feed = feed;
    }

    /**
     * A page of entries, newest first.
     *
     * @param complete false while this node is still reading the older part of a long log
     */
    public record Page(List<Activity> entries, boolean complete) {}

    Page find(Predicate<Activity> filter, long beforeId, int max) {
        if (!HandlerGroup.callBlocking(this::acquire)) {
            return new Page(List.of(), false);
        }
        try {
            var deadline = TimeMark.after(MAX_READ_TIME);
            var page = recent.find(filter, beforeId, max, deadline);
            long oldestId = page.entries().size() < max ? 0 : page.entries().getLast().id();
            return !page.complete() || oldestId >= recent.projection.entries().completeFrom()
                    ? page
                    : full.find(filter, beforeId, max, deadline);
        } finally {
            lock.release();
        }
    }

    /** Returns empty while this node is still reading the log. */
    public Optional<ActivityBacklog> since(long firstId) {
        if (!acquire()) {
            return Optional.empty();
        }
        try {
            var deadline = TimeMark.after(MAX_READ_TIME);
            return recent.since(firstId, deadline)
                    .flatMap(backlog ->
                            firstId >= backlog.completeFrom()
                                    ? Optional.of(backlog)
                                    : full.since(firstId, deadline));
        } finally {
            lock.release();
        }
    }

    private boolean acquire() {
        try {
            return lock.tryAcquire(2 * MAX_READ_TIME.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Keeps one projection up to date. */
    private final class Reader {
        private final ActivityDepth depth;
        private final ActivityProjection projection;
        private long nextOffset = 1;

        Reader(ActivityDepth depth) {
            this.depth = depth;
            projection = new ActivityProjection(depth);
        }

        Page find(Predicate<Activity> filter, long beforeId, int max, TimeMark deadline) {
            boolean isComplete = readNewEvents(deadline);
            return new Page(
                    projection.entries().newestFirst(beforeId).filter(filter).limit(max).toList(),
                    isComplete);
        }

        Optional<ActivityBacklog> since(long firstId, TimeMark deadline) {
            if (!readNewEvents(deadline)) {
                return Optional.empty();
            }
            var entries = projection.entries();
            return Optional.of(
                    new ActivityBacklog(
                            entries.newestFirst(Long.MAX_VALUE)
                                    .takeWhile(entry -> entry.id() >= firstId)
                                    .toList()
                                    .reversed(),
                            entries.completeFrom()));
        }

        private boolean readNewEvents(TimeMark deadline) {
            while (nextOffset <= feed.newestOffset()) {
                if (deadline.hasPassed()) {
                    return false;
                }
                List<JournalFeed.Entry> page;
                try {
                    page = HandlerGroup.await(feed.read(nextOffset, PAGE_SIZE), MAX_READ_TIME);
                } catch (JournalFeed.TrimmedException e) {
                    var checkpoint =
                            HandlerGroup.callBlocking(() ->
                                    feed.loadCheckpoint(depth.checkpointName(), e.trimmedTo()));
                    if (checkpoint.isEmpty()) {
                        return false;
                    }
                    projection.restore(checkpoint.get().records());
                    nextOffset = checkpoint.get().offset() + 1;
                    continue;
                }
                if (page.isEmpty()) {
                    break;
                }
                for (var entry : page) {
                    projection.apply(entry);
                    nextOffset = entry.offset() + 1;
                }
            }
            projection.closeCommit();
            return true;
        }
    }
}
