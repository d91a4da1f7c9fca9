package dev.belay.feature.activity;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.TaskRecord;
import dev.belay.http.TaskRegistry;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Records this node's tasks in the cluster log, and cancels those that another node asks for. */
final class TaskReporter {
    /** These limits keep a task of any length to about twenty events. */
    private static final int MIN_PERCENT_STEP = 5;

    private static final Duration MIN_INTERVAL = Duration.ofSeconds(5);

    private record Report(TaskRecord task, Instant at) {}

    private final ServerName self;
    private final TaskRegistry registry;
    private final ClusterReader reader;
    private final EntityRequests entities;
    private final InstantSource clock;
    private final Map<Long, Report> lastReports = new HashMap<>();

    TaskReporter(
            ServerName self,
            TaskRegistry registry,
            ClusterReader reader,
            EntityRequests entities,
            InstantSource clock) {
        this.self = self;
        this.registry = registry;
        this.reader = reader;
        this.entities = entities;
        this.clock = clock;
    }

    void poll() {
        if (!reader.isCaughtUp()) {
            return;
        }
        var known = reader.state(Singletons.TASKS);
        known.canceledIds().forEach(registry::cancel);
        var local = registry.list().reversed().stream().map(TaskRegistry.Task::toRecord).toList();
        var localIds = local.stream().map(TaskRecord::id).toList();
        lastReports.keySet().retainAll(localIds);
        for (var task : local) {
            if (isWorthReporting(task)) {
                report(
                        task,
                        lastReports.containsKey(task.id())
                                ? Optional.empty()
                                : registry.auditRecordOf(task.id()));
                lastReports.put(task.id(), new Report(task, clock.instant()));
            }
        }
        known.tasks().stream()
                .filter(task -> task.isRunning() && !localIds.contains(task.id()))
                .filter(task -> task.node().equals(self) || wasRemoved(task.node()))
                .forEach(task ->
                        report(
                                task.asFailed(
                                        "Node %s stopped while it ran the task."
                                                .formatted(task.node())),
                                Optional.empty()));
    }

    private boolean wasRemoved(ServerName node) {
        return reader.nodes().stream().noneMatch(other -> other.name().equals(node));
    }

    private boolean isWorthReporting(TaskRecord task) {
        var last = lastReports.get(task.id());
        return last == null
                || last.task().state() != task.state()
                || (task.percent() >= last.task().percent() + MIN_PERCENT_STEP
                        && !clock.instant().isBefore(last.at().plus(MIN_INTERVAL)));
    }

    private void report(TaskRecord task, Optional<AuditRecord> audit) {
        Await.result(entities.request(Singletons.TASKS, new ClusterTasks.ReportTask(task), audit));
    }
}
