package dev.belay.decision.task;

import java.time.Instant;
import java.util.Optional;

/**
 * One operation in the activity log.
 *
 * @param id the offset of its first event
 * @param user empty if Belay acted by itself
 * @param text what was done, such as "Start web"
 * @param detail the outcome, or what the operation waits for
 */
public record Activity(
        long id,
        Instant at,
        Optional<String> user,
        Subject subject,
        String name,
        String text,
        TaskState result,
        String detail) {
    /** What {@code name} names. It determines who may see the entry. */
    public enum Subject {
        VM,
        SERVER,
        CLUSTER,
        ACCOUNT
    }

    public Activity withResult(TaskState newResult, String newDetail) {
        return new Activity(id, at, user, subject, name, text, newResult, newDetail);
    }

    public Activity withText(String newText) {
        return new Activity(id, at, user, subject, name, newText, result, detail);
    }

    public Activity withName(String newName) {
        return new Activity(id, at, user, subject, newName, text, result, detail);
    }
}
