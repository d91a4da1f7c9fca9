package dev.belay.cli.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Table;
import dev.belay.model.ByteCount;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code belay tasks}. */
@Command(
        name = "tasks",
        description =
                "List the backups, snapshots, imports and other long operations that were started through this node.")
public final class TasksCommand extends ApiCommand implements Callable<Integer> {
    @Option(names = "--cancel", paramLabel = "<id>", description = "Cancel a running task")
    private Optional<Long> cancel = Optional.empty();

    public TasksCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return target.run(session -> {
            if (cancel.isPresent()) {
                session.printLine(
                        session.client().change("DELETE", "/tasks/" + cancel.get()),
                        () -> "Task %d was canceled.".formatted(cancel.get()));
                return;
            }
            var answer = session.client().get("/tasks");
            if (answer.body().isEmpty()) {
                session.printLine(answer, () -> "This node has no tasks.");
            } else {
                var rows = answer.body().<JsonNode>deepCopy();
                rows.forEach(task -> ((ObjectNode) task).put("progress", progress(task)));
                session.print(
                        answer,
                        () ->
                                Table.print(
                                        session.out(),
                                        rows,
                                        "id",
                                        "title",
                                        "startedAt",
                                        "state",
                                        "percent",
                                        "progress",
                                        "message"));
            }
        });
    }

    private static String progress(JsonNode task) {
        if (task.hasNonNull("waitingFor")) {
            return "waiting for " + task.path("waitingFor").asText();
        }
        return task.hasNonNull("bytes")
                ? new ByteCount(task.path("bytes").asLong(), task.path("totalBytes").asLong())
                        .text()
                : "-";
    }
}
