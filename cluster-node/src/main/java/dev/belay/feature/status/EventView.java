package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed.Entry;
import dev.belay.http.Json;
import dev.belay.model.JournalEvent;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * An event from the cluster log, as the API shows it.
 *
 * @param entity the persistence ID of the entity that emitted the event, such as {@code vm|web}
 * @param kind the entity's type, such as {@code vm}, {@code server} or {@code cluster}
 * @param name the entity's name
 * @param event the event's fields, plus a {@code type} field with the name of the event type
 */
public record EventView(
        long offset,
        String entity,
        String kind,
        String name,
        long sequenceNr,
        Optional<Instant> at,
        ObjectNode event) {

    static EventView of(Entry entry) {
        var persistenceId = entry.persistenceId();
        int separatorIndex = persistenceId.indexOf('|');
        return new EventView(
                entry.offset(),
                persistenceId,
                separatorIndex < 0 ? "" : persistenceId.substring(0, separatorIndex),
                persistenceId.substring(separatorIndex + 1),
                entry.sequenceNr(),
                timestampOf(entry.event()),
                toJson(entry.event()));
    }

    /** Returns an event's line in the archive. Like the API, it shows no secret. */
    public static String toLine(Entry entry) {
        var view = of(entry);
        // These are not secrets to the API, but often hold some, which must not outlive their VM.
        for (var field : List.of("userData", "networkConfig")) {
            view.event().findParents(field).stream()
                    .filter(parent -> parent.path(field).isString())
                    .forEach(parent -> ((ObjectNode) parent).put(field, "(not archived)"));
        }
        return Json.serialize(view);
    }

    static Optional<Instant> timestampOf(Object event) {
        return event instanceof JournalEvent journalEvent
                ? Optional.of(journalEvent.at())
                : Optional.empty();
    }

    private static ObjectNode toJson(Object event) {
        var json = Json.MAPPER.createObjectNode();
        json.put("type", WireNames.of(event.getClass()));
        var fields = Json.MAPPER.<JsonNode>valueToTree(event);
        if (fields.isObject()) {
            json.setAll((ObjectNode) fields);
        } else {
            json.set("value", fields);
        }
        return json;
    }
}
