package dev.belay.feature.activity;

import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.TaskState;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The events of one decision, with the record of the request that caused it. */
record Commit(
        long offset,
        Instant at,
        String entityName,
        Optional<AuditRecord> audit,
        List<Object> events) {
    <E> Optional<E> find(Class<E> type) {
        return events.stream().filter(type::isInstance).map(type::cast).findFirst();
    }

    boolean has(Class<?> type) {
        return find(type).isPresent();
    }

    Activity toActivity(Activity.Subject subject, String name, String text) {
        var user =
                audit.map(AuditRecord::principal).filter(principal -> !principal.equals("Belay"));
        return new Activity(offset, at, user, subject, name, text, TaskState.DONE, "");
    }
}
