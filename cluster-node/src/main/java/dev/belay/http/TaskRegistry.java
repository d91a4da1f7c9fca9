package dev.belay.http;

import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.TaskRecord;
import dev.belay.decision.task.TaskState;
import dev.belay.job.ProgressLine;
import dev.belay.model.ByteProgress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.model.AttributeKey;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.KillSwitch;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Tracks the long-running operations that were started through this node. This class is
 * thread-safe.
 */
public final class TaskRegistry {
    static final AttributeKey<Materializer> MATERIALIZER =
            AttributeKey.create("materializer", Materializer.class);

    private static final int MAX_FINISHED_TASKS = 50;
    private static final long IDS_PER_SECOND = 100_000;
    private static final int MAX_MESSAGE_LENGTH = 2000;

    /**
     * A long-running operation as the API shows it.
     *
     * @param operation the ID of the corresponding API operation
     * @param user empty for a task that Belay started itself
     * @param message the task's warnings, or the reason why it failed
     */
    public record Task(
            long id,
            String operation,
            String title,
            Optional<VmName> vm,
            Instant startedAt,
            TaskState state,
            int percent,
            String message,
            Optional<Long> bytes,
            Optional<Long> totalBytes,
            Optional<String> waitingFor,
            ServerName node,
            Optional<String> user) {
        /** Converts another node's task. The cluster log has no details of its progress. */
        public static Task of(TaskRecord task, Optional<String> waitingFor) {
            return new Task(
                    task.id(),
                    task.operation(),
                    task.title(),
                    task.vm(),
                    task.startedAt(),
                    task.state(),
                    task.percent(),
                    task.message(),
                    Optional.empty(),
                    Optional.empty(),
                    waitingFor,
                    task.node(),
                    task.user());
        }

        public TaskRecord toRecord() {
            return new TaskRecord(
                    id, node, user, operation, title, vm, startedAt, state, percent, message);
        }

        private Task withProgress(
                TaskState newState,
                int newPercent,
                Optional<String> extraMessage,
                Optional<ProgressLine> progress) {
            var byteProgress = progress.flatMap(ProgressLine::bytes);
            var fullMessage =
                    extraMessage
                            .map(extra ->
                                    message.isEmpty()
                                            ? extra
                                            : message
                                                    + (message.endsWith(".") ? " " : "; ")
                                                    + extra)
                            .orElse(message);
            return new Task(
                    id,
                    operation,
                    title,
                    vm,
                    startedAt,
                    newState,
                    newPercent,
                    fullMessage.substring(0, Math.min(fullMessage.length(), MAX_MESSAGE_LENGTH)),
                    byteProgress.map(ByteProgress::doneBytes),
                    byteProgress.map(ByteProgress::totalBytes),
                    progress.flatMap(ProgressLine::waitingFor),
                    node,
                    user);
        }
    }

    private final Map<Long, Task> tasks = new LinkedHashMap<>();
    private final Map<Long, KillSwitch> killSwitches = new HashMap<>();
    private final Map<Long, AuditRecord> auditRecords = new HashMap<>();
    private final ServerName node;
    private long lastId;

    public TaskRegistry(ServerName node) {
        this.node = node;
    }

    public synchronized Optional<AuditRecord> auditRecordOf(long id) {
        return Optional.ofNullable(auditRecords.get(id));
    }

    /** Records a change that has no event of its own, so that it appears in the activity log. */
    public void recordDone(HttpRequest request, String title, Optional<VmName> vm) {
        record(request, title, vm, Source.single(ProgressLine.succeeded(Map.of())));
    }

    /** Tracks work whose response is not its progress. */
    public void record(
            HttpRequest request,
            String title,
            Optional<VmName> vm,
            Source<ProgressLine, ?> progress) {
        var _ = track(request, title, vm, progress).to(Sink.ignore()).run(materializer(request));
    }

    /** Returns the running and the most recent finished tasks, newest first. */
    public synchronized List<Task> list() {
        return List.copyOf(tasks.values()).reversed();
    }

    /**
     * Tracks an operation and streams its progress to the client. If the request has the header
     * {@code Prefer: respond-async}, this method responds immediately, and the operation continues
     * in the background.
     */
    public HttpResponse trackAndRespond(
            HttpRequest request,
            String title,
            Optional<VmName> vm,
            Source<ProgressLine, ?> progressLines) {
        var trackedLines = track(request, title, vm, progressLines);
        if (request.getHeader("Prefer")
                .filter(header -> header.value().contains("respond-async"))
                .isEmpty()) {
            return Responses.progress(trackedLines);
        }
        var task = trackedLines.to(Sink.ignore()).run(materializer(request));
        return Responses.json(202, task);
    }

    public static Materializer materializer(HttpRequest request) {
        return request.getAttribute(MATERIALIZER).orElseThrow();
    }

    /**
     * Wraps a progress stream. A task is registered when the stream starts, and is updated with
     * each progress line.
     */
    private Source<ProgressLine, Task> track(
            HttpRequest request,
            String title,
            Optional<VmName> vm,
            Source<ProgressLine, ?> progressLines) {
        var operationId = RouteTable.findOperation(request).orElseThrow().id();
        var requestType = Character.toUpperCase(operationId.charAt(0)) + operationId.substring(1);
        return track(
                operationId,
                Optional.of(Caller.of(request).auditRecordNamed(requestType)),
                title,
                vm,
                progressLines);
    }

    /** Tracks a task that Belay has started itself. */
    public Source<ProgressLine, Task> track(
            String operationId,
            String title,
            Optional<VmName> vm,
            Source<ProgressLine, ?> progressLines) {
        return track(operationId, Optional.empty(), title, vm, progressLines);
    }

    private Source<ProgressLine, Task> track(
            String operationId,
            Optional<AuditRecord> audit,
            String title,
            Optional<VmName> vm,
            Source<ProgressLine, ?> progressLines) {
        long id = nextId();
        return progressLines
                .viaMat(KillSwitches.single(), Keep.right())
                .mapMaterializedValue(killSwitch ->
                        register(
                                new Task(
                                        id,
                                        operationId,
                                        title,
                                        vm,
                                        Instant.now().truncatedTo(ChronoUnit.SECONDS),
                                        TaskState.RUNNING,
                                        0,
                                        "",
                                        Optional.empty(),
                                        Optional.empty(),
                                        Optional.empty(),
                                        node,
                                        audit.map(AuditRecord::principal)),
                                audit,
                                killSwitch))
                .map(line -> {
                    onProgress(id, line);
                    return line;
                })
                .watchTermination((task, termination) -> {
                    var _ =
                            termination.whenComplete(
                                    (_, failure) -> onTerminated(id, failure != null));
                    return task;
                });
    }

    /**
     * IDs increase, and are unique in the cluster without any coordination: two nodes would have to
     * choose the same random digits within one second.
     */
    private synchronized long nextId() {
        long candidate =
                Instant.now().getEpochSecond() * IDS_PER_SECOND
                        + ThreadLocalRandom.current().nextLong(IDS_PER_SECOND);
        lastId = Math.max(lastId + 1, candidate);
        return lastId;
    }

    private synchronized Task register(
            Task task, Optional<AuditRecord> audit, KillSwitch killSwitch) {
        audit.ifPresent(record -> auditRecords.put(task.id(), record));
        tasks.put(task.id(), task);
        killSwitches.put(task.id(), killSwitch);
        return task;
    }

    private synchronized void onProgress(long id, ProgressLine progress) {
        var state =
                progress.done()
                        ? TaskState.DONE
                        : progress.error().isPresent() ? TaskState.FAILED : TaskState.RUNNING;
        int percent = progress.done() ? 100 : progress.percent();
        var message = progress.error().or(progress::warning);
        tasks.computeIfPresent(
                id, (_, task) -> task.withProgress(state, percent, message, Optional.of(progress)));
    }

    private synchronized void onTerminated(long id, boolean streamFailed) {
        killSwitches.remove(id);
        tasks.computeIfPresent(
                id,
                (_, task) ->
                        task.state() != TaskState.RUNNING
                                ? task
                                : task.withProgress(
                                        streamFailed ? TaskState.FAILED : TaskState.CANCELED,
                                        task.percent(),
                                        Optional.of("Lost the connection to the server.")
                                                .filter(_ -> streamFailed),
                                        Optional.empty()));
        var finishedIds =
                tasks.keySet().stream()
                        .filter(taskId -> !killSwitches.containsKey(taskId))
                        .toList();
        finishedIds.stream()
                .limit(Math.max(0, finishedIds.size() - MAX_FINISHED_TASKS))
                .forEach(tasks::remove);
        auditRecords.keySet().retainAll(tasks.keySet());
    }

    public synchronized void cancel(long id) {
        Optional.ofNullable(killSwitches.get(id)).ifPresent(KillSwitch::shutdown);
    }

    /**
     * Runs two operations in sequence, as one progress stream. When the first operation succeeds,
     * its final line is passed to {@code startSecond} instead of being emitted. {@code startSecond}
     * is allowed to block. If it throws, the stream ends with an error line.
     */
    public static Source<ProgressLine, ?> chain(
            Source<ProgressLine, ?> first,
            Function<ProgressLine, Source<ProgressLine, ?>> startSecond) {
        return first.flatMapConcat(progress -> {
            if (!progress.done()) {
                return Source.single(progress);
            }
            var warningStream =
                    Source.from(progress.warning().map(ProgressLine::ofWarning).stream().toList());
            var secondStream =
                    HandlerGroup.<Source<ProgressLine, ?>>supplyAsync(
                                    () -> startSecond.apply(progress))
                            .exceptionally(TaskRegistry::errorStream);
            return warningStream.concat(
                    Source.completionStage(secondStream)
                            .flatMapConcat(progressLines ->
                                    progressLines.mapMaterializedValue(
                                            _ -> NotUsed.getInstance())));
        });
    }

    private static Source<ProgressLine, ?> errorStream(Throwable failure) {
        var problem = ExceptionMapper.toProblem(failure, "task");
        return Source.single(
                ProgressLine.failed((problem.detail() + " " + problem.hint()).strip()));
    }
}
