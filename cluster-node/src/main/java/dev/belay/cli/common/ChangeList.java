package dev.belay.cli.common;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.spec.FieldChange;
import java.util.List;
import java.util.Optional;

/** Formats the API's lists of changed fields. */
public final class ChangeList {
    private ChangeList() {}

    /** Returns a line for each change in the response to a dry run. */
    public static List<String> linesOfPreview(JsonNode preview) {
        var pending = preview.path("pending").valueStream().map(JsonNode::asText).toList();
        return preview.path("changes")
                .valueStream()
                .map(change ->
                        describe(change)
                                + (pending.contains(change.path("field").asText())
                                        ? " (at the next start)"
                                        : ""))
                .toList();
    }

    public static String describe(JsonNode change) {
        return new FieldChange(
                        change.path("field").asText(),
                        Optional.ofNullable(change.path("from").textValue()),
                        Optional.ofNullable(change.path("to").textValue()))
                .describe();
    }
}
