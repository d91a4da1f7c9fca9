package dev.belay.cli.common;

import dev.belay.spec.FieldChange;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/** Formats the API's lists of changed fields. */
public final class ChangeList {
    private ChangeList() {}

    /** Returns a line for each change in the response to a dry run. */
    public static List<String> linesOfPreview(JsonNode preview) {
        var pending = preview.path("pending").valueStream().map(item -> item.asString("")).toList();
        return preview.path("changes")
                .valueStream()
                .map(change ->
                        describe(change)
                                + (pending.contains(change.path("field").asString(""))
                                        ? " (at the next start)"
                                        : ""))
                .toList();
    }

    public static String describe(JsonNode change) {
        return new FieldChange(
                        change.path("field").asString(""),
                        Optional.ofNullable(change.path("from").stringValue(null)),
                        Optional.ofNullable(change.path("to").stringValue(null)))
                .describe();
    }
}
