package dev.belay.http;

import dev.belay.job.Progress;
import dev.belay.model.ByteCount;
import dev.belay.model.VmName;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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

/** The long operations that were started through this node. Thread-safe. */
public final class Tasks {
    static final AttributeKey<Materializer> MATERIALIZER =
            AttributeKey.create("materializer", Materializer.class);

    private static final int FINISHED_KEPT = 50;
    private static final int LONGEST_MESSAGE = 2000;

    public enum State {
        RUNNING,
        DONE,
        FAILED,
        CANCELED
    }

    /**
     * @param operation the ID of the API operation that does such work
     * @param message its warnings, or why it failed
     */
    public record Task(
            long id,
            String operation,
            String title,
            Optional<VmName> vm,
            Instant startedAt,
            State state,
            int percent,
            String message,
            Optional<Long> bytes,
            Optional<Long> totalBytes,
            Optional<String> waitingFor) {
        private Task with(State next, int done, Optional<String> more, Optional<Progress> step) {
            var count = step.flatMap(Progress::bytes);
            var text =
                    more.map(one -> message.isEmpty() ? one : message + " " + one).orElse(message);
            return new Task(
                    id,
                    operation,
                    title,
                    vm,
                    startedAt,
                    next,
                    done,
                    text.substring(0, Math.min(text.length(), LONGEST_MESSAGE)),
                    count.map(ByteCount::done),
                    count.map(ByteCount::total),
                    step.flatMap(Progress::waitingFor));
        }
    }

    private final Map<Long, Task> all = new LinkedHashMap<>();
    private final Map<Long, KillSwitch> running = new HashMap<>();
    private long last;

    /** Returns all tasks, newest first. */
    public synchronized List<Task> all() {
        return List.copyOf(all.values()).reversed();
    }

    /**
     * Streams the progress, or with {@code Prefer: respond-async} answers at once and lets the work
     * continue without the client.
     */
    public HttpResponse answer(
            HttpRequest request, String title, Optional<VmName> vm, Source<Progress, ?> lines) {
        var tracked = track(RouteTable.find(request).orElseThrow().id(), title, vm, lines);
        if (request.getHeader("Prefer")
                .filter(header -> header.value().contains("respond-async"))
                .isEmpty()) {
            return Answers.progress(tracked);
        }
        var task = tracked.to(Sink.ignore()).run(materializer(request));
        return Answers.json(202, task);
    }

    public static Materializer materializer(HttpRequest request) {
        return request.getAttribute(MATERIALIZER).orElseThrow();
    }

    /** Returns the same lines. While they flow, they are a task. */
    public Source<Progress, Task> track(
            String operation, String title, Optional<VmName> vm, Source<Progress, ?> lines) {
        long id = nextId();
        return lines.viaMat(KillSwitches.single(), Keep.right())
                .mapMaterializedValue(end ->
                        begin(
                                new Task(
                                        id,
                                        operation,
                                        title,
                                        vm,
                                        Instant.now().truncatedTo(ChronoUnit.SECONDS),
                                        State.RUNNING,
                                        0,
                                        "",
                                        Optional.empty(),
                                        Optional.empty(),
                                        Optional.empty()),
                                end))
                .map(line -> {
                    hear(id, line);
                    return line;
                })
                .watchTermination((task, over) -> {
                    var _ = over.whenComplete((_, failure) -> end(id, failure != null));
                    return task;
                });
    }

    private synchronized long nextId() {
        return ++last;
    }

    private synchronized Task begin(Task task, KillSwitch end) {
        all.put(task.id(), task);
        running.put(task.id(), end);
        return task;
    }

    private synchronized void hear(long id, Progress step) {
        var state =
                step.done() ? State.DONE : step.error().isPresent() ? State.FAILED : State.RUNNING;
        int percent = step.done() ? 100 : step.percent();
        var message = step.error().or(step::warning);
        all.computeIfPresent(
                id, (_, task) -> task.with(state, percent, message, Optional.of(step)));
    }

    private synchronized void end(long id, boolean isBroken) {
        running.remove(id);
        all.computeIfPresent(
                id,
                (_, task) ->
                        task.state() != State.RUNNING
                                ? task
                                : task.with(
                                        isBroken ? State.FAILED : State.CANCELED,
                                        task.percent(),
                                        Optional.of("Lost the connection to the server.")
                                                .filter(_ -> isBroken),
                                        Optional.empty()));
        var finished = all.keySet().stream().filter(one -> !running.containsKey(one)).toList();
        finished.stream().limit(Math.max(0, finished.size() - FINISHED_KEPT)).forEach(all::remove);
    }

    public synchronized void cancel(long id) {
        Optional.ofNullable(running.get(id)).ifPresent(KillSwitch::shutdown);
    }

    /**
     * Chains two operations: the second replaces the first one's last line. If it cannot begin,
     * that is the error. The function may block.
     */
    public static Source<Progress, ?> then(
            Source<Progress, ?> first, Function<Progress, Source<Progress, ?>> second) {
        return first.flatMapConcat(step -> {
            if (!step.done()) {
                return Source.single(step);
            }
            var warning = Source.from(step.warning().map(Progress::ofWarning).stream().toList());
            var next =
                    Handlers.<Source<Progress, ?>>start(() -> second.apply(step))
                            .exceptionally(Tasks::error);
            return warning.concat(
                    Source.completionStage(next)
                            .flatMapConcat(lines ->
                                    lines.mapMaterializedValue(_ -> NotUsed.getInstance())));
        });
    }

    private static Source<Progress, ?> error(Throwable thrown) {
        var problem = Faults.problem(thrown, "task");
        return Source.single(Progress.failed((problem.detail() + " " + problem.hint()).strip()));
    }
}
