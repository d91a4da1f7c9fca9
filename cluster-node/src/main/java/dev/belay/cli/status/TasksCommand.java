package dev.belay.cli.status;

import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code belay tasks}. */
@Command(
        name = "tasks",
        description =
                "List the backups, snapshots, imports and other long operations that were started through this node.",
        mixinStandardHelpOptions = true)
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
                session.printTable(
                        answer, "id", "title", "startedAt", "state", "percent", "message");
            }
        });
    }
}
