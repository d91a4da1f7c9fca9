package dev.belay.feature.activity;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Turns events into the entries of the activity log. This class is not thread-safe. */
public final class ActivityProjection implements Projection {
    private static final Logger LOG = LoggerFactory.getLogger(ActivityProjection.class);

    private final List<JournalFeed.Entry> openCommit = new ArrayList<>();
    private final ActivityDepth depth;
    private ActivityEntries entries;
    private VmActivities vms;
    private ClusterActivities cluster;

    public ActivityProjection(ActivityDepth depth) {
        this.depth = depth;
        entries = new ActivityEntries(depth);
        vms = new VmActivities(entries);
        cluster = new ClusterActivities(entries);
    }

    @Override
    public void apply(JournalFeed.Entry entry) {
        if (!continuesCommit(entry)) {
            closeCommit();
        }
        openCommit.add(entry);
    }

    @Override
    public List<Object> save() {
        closeCommit();
        return Stream.<Stream<?>>of(entries.save(), vms.save(), cluster.save())
                .<Object>flatMap(records -> records)
                .toList();
    }

    @Override
    public void restore(List<Object> records) {
        openCommit.clear();
        entries = new ActivityEntries(depth);
        vms = new VmActivities(entries);
        cluster = new ClusterActivities(entries);
        for (var record : records) {
            if (record instanceof SavedActivity.ListedActivity(var activity, var isRoutine)) {
                entries.put(activity, isRoutine);
            }
            vms.restore(record);
            cluster.restore(record);
        }
    }

    ActivityEntries entries() {
        return entries;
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

    /** Call this at the end of the log, where the last commit is known to be complete. */
    void closeCommit() {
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
        try {
            if (commit.has(VmEvent.class)) {
                vms.add(commit);
            } else {
                cluster.add(commit);
            }
        } catch (RuntimeException e) {
            // One missing entry is better than a log that can be neither listed nor trimmed.
            LOG.warn("cannot describe the events at offset {}", commit.offset(), e);
        }
    }
}
