package dev.belay.cli.status;

import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.TextTable;
import dev.belay.model.ByteProgress;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay tasks}, which lists and cancels long-running operations. */
@Command(
        name = "tasks",
        description =
                "List the backups, snapshots, imports and other long operations of all nodes.")
public final class TasksCommand extends ApiCommand implements Callable<Integer> {
    @Option(names = "--cancel", paramLabel = "<id>", description = "Cancel a running task")
    private Optional<Long> taskToCancel = Optional.empty();

    public TasksCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(session -> {
            if (taskToCancel.isPresent()) {
                session.printSummary(
                        session.client().sendWithoutBody("DELETE", "/tasks/" + taskToCancel.get()),
                        () -> "Task %d was canceled.".formatted(taskToCancel.get()));
                return;
            }
            var response = session.client().get("/tasks");
            if (response.body().isEmpty()) {
                session.printSummary(response, () -> "There are no tasks.");
            } else {
                var rows = response.body().deepCopy();
                rows.forEach(task ->
                        ((ObjectNode) task)
                                .put("progress", describeProgress(task))
                                .set("started", task.path("startedAt")));
                session.print(
                        response,
                        () ->
                                TextTable.print(
                                        session.out(),
                                        rows,
                                        "id",
                                        "title",
                                        "started",
                                        "state",
                                        "percent",
                                        "progress",
                                        "message",
                                        "user",
                                        "node"));
            }
        });
    }

    private static String describeProgress(JsonNode task) {
        if (task.hasNonNull("waitingFor")) {
            return "waiting for " + task.path("waitingFor").asString("");
        }
        return task.hasNonNull("bytes")
                ? new ByteProgress(task.path("bytes").asLong(0), task.path("totalBytes").asLong(0))
                        .text()
                : "-";
    }
}
