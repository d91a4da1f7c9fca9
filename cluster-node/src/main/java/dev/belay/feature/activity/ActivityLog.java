package dev.belay.feature.activity;

import dev.belay.cluster.JournalFeed;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.http.HandlerGroup;
import dev.belay.model.JournalEvent;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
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
    private final ActivityEntries entries = new ActivityEntries();
    private final VmActivities vms = new VmActivities(entries);
    private final ClusterActivities cluster = new ClusterActivities(entries);
    private final List<JournalFeed.Entry> openCommit = new ArrayList<>();
    private long nextOffset = 1;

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
            boolean isComplete = readNewEvents();
            return new Page(
                    entries.newestFirst(beforeId).filter(filter).limit(max).toList(), isComplete);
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

    private boolean readNewEvents() {
        var deadline = TimeMark.after(MAX_READ_TIME);
        while (nextOffset <= feed.newestOffset()) {
            if (deadline.hasPassed()) {
                return false;
            }
            var page = HandlerGroup.await(feed.read(nextOffset, PAGE_SIZE), MAX_READ_TIME);
            if (page.isEmpty()) {
                break;
            }
            for (var entry : page) {
                if (!continuesCommit(entry)) {
                    closeCommit();
                }
                openCommit.add(entry);
                nextOffset = entry.offset() + 1;
            }
        }
        closeCommit();
        return true;
    }

    /**
     * The events of one decision are stored together, and have the same time. A task report is
     * always alone.
     */
    private boolean continuesCommit(JournalFeed.Entry entry) {
        if (openCommit.isEmpty() || entry.event() instanceof AuditRecord) {
            return false;
        }
        var last = openCommit.getLast();
        return last.persistenceId().equals(entry.persistenceId())
                && (last.event() instanceof AuditRecord
                        || (timeOf(last).equals(timeOf(entry))
                                && !(entry.event() instanceof ClusterTasks.TaskReported)));
    }

    private static Instant timeOf(JournalFeed.Entry entry) {
        return entry.event() instanceof JournalEvent event ? event.at() : Instant.EPOCH;
    }

    private void closeCommit() {
        if (openCommit.isEmpty() || openCommit.getLast().event() instanceof AuditRecord) {
            return;
        }
        var first = openCommit.getFirst();
        var audit =
                Optional.of(first.event())
                        .filter(AuditRecord.class::isInstance)
                        .map(AuditRecord.class::cast);
        var commit =
                new Commit(
                        first.offset(),
                        timeOf(openCommit.getLast()),
                        first.persistenceId().substring(first.persistenceId().indexOf('|') + 1),
                        audit,
                        openCommit.stream()
                                .skip(audit.isPresent() ? 1 : 0)
                                .map(JournalFeed.Entry::event)
                                .toList());
        openCommit.clear();
        if (commit.has(VmEvent.class)) {
            vms.add(commit);
        } else {
            cluster.add(commit);
        }
    }
}
