package dev.belay.decision.task;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/**
 * What a node has reported about one of its tasks.
 *
 * @param user empty for a task that Belay started itself
 */
public record TaskRecord(
        long id,
        ServerName node,
        Optional<String> user,
        String operation,
        String title,
        Optional<VmName> vm,
        Instant startedAt,
        TaskState state,
        int percent,
        String message) {
    /** Keeps the list of all tasks small enough for one message. */
    private static final int MAX_TEXT_LENGTH = 300;

    public TaskRecord {
        title = shorten(title);
        message = shorten(message);
    }

    private static String shorten(String text) {
        return text.length() <= MAX_TEXT_LENGTH
                ? text
                : text.substring(0, MAX_TEXT_LENGTH - 1) + "…";
    }

    public boolean isRunning() {
        return state == TaskState.RUNNING;
    }

    public TaskRecord asFailed(String reason) {
        return new TaskRecord(
                id, node, user, operation, title, vm, startedAt, TaskState.FAILED, percent, reason);
    }
}
