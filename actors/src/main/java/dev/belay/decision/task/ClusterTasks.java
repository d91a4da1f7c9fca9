package dev.belay.decision.task;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The running and the most recently finished tasks of all nodes.
 *
 * @param tasks in the order of their last reports
 * @param canceledIds the running tasks that their nodes have to cancel
 */
public record ClusterTasks(List<TaskRecord> tasks, List<Long> canceledIds) {
    public static final ClusterTasks NONE = new ClusterTasks(List.of(), List.of());
    static final int MAX_FINISHED = 50;
    static final int MAX_RUNNING = 100;

    public ClusterTasks {
        tasks = List.copyOf(tasks);
        canceledIds = List.copyOf(canceledIds);
    }

    public sealed interface Input {}

    public record ReportTask(TaskRecord task) implements Input {}

    public record CancelTask(long id) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record TaskReported(Instant at, TaskRecord task) implements Event {}

    public record TaskCancelRequested(Instant at, long id) implements Event {}

    public Optional<TaskRecord> find(long id) {
        return tasks.stream().filter(task -> task.id() == id).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case ReportTask(var task)
                    when find(task.id())
                            .filter(known -> known.equals(task) || !known.isRunning())
                            .isPresent() ->
                    new Decision.Ignored<>("the report is not new");
            case ReportTask(var task) -> Decision.accepted(new TaskReported(at, task));
            case CancelTask(var id) when find(id).filter(TaskRecord::isRunning).isEmpty() ->
                    Decision.conflict("Task %d is not running".formatted(id));
            case CancelTask(var id) when canceledIds.contains(id) ->
                    new Decision.Ignored<>("already requested");
            case CancelTask(var id) -> Decision.accepted(new TaskCancelRequested(at, id));
        };
    }

    public ClusterTasks apply(Event event) {
        return switch (event) {
            case TaskReported(_, var task) -> with(task);
            case TaskCancelRequested(_, var id) ->
                    new ClusterTasks(
                            tasks, Stream.concat(canceledIds.stream(), Stream.of(id)).toList());
        };
    }

    private ClusterTasks with(TaskRecord task) {
        var updated = new ArrayList<>(tasks);
        updated.removeIf(known -> known.id() == task.id());
        updated.add(task);
        var alike =
                updated.stream().filter(known -> known.isRunning() == task.isRunning()).toList();
        if (alike.size() > (task.isRunning() ? MAX_RUNNING : MAX_FINISHED)) {
            updated.remove(alike.getFirst());
        }
        var runningIds =
                updated.stream().filter(TaskRecord::isRunning).map(TaskRecord::id).toList();
        return new ClusterTasks(
                updated, canceledIds.stream().filter(runningIds::contains).toList());
    }
}
