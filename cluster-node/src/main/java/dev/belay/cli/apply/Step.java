package dev.belay.cli.apply;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.common.ChangeList;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import tools.jackson.databind.JsonNode;

/**
 * What {@code belay apply} does with one VM, job or target.
 *
 * @param body the settings to send
 * @param preview the response to the dry run, if there was one with a body
 */
record Step(Action action, Definition.Kind kind, String name, JsonNode body, JsonNode preview) {
    enum Action {
        CREATE,
        CHANGE,
        KEEP,
        DELETE
    }

    List<String> lines() {
        var lines = new ArrayList<>(List.of("%s %s %s".formatted(verb(), kind.label, name)));
        if (action == Action.CHANGE) {
            ChangeList.linesOfPreview(preview).forEach(line -> lines.add("  " + line));
        }
        if (action == Action.CREATE
                && kind == Definition.Kind.BACKUP_JOB
                && !body.hasNonNull("zone")) {
            lines.add("  Its times are in UTC, because it has no zone.");
        }
        preview.path("warnings")
                .forEach(warning -> lines.add("  WARNING: " + warning.asString("")));
        return lines;
    }

    JsonNode toJson() {
        var json =
                ApiClient.MAPPER
                        .createObjectNode()
                        .put("action", verb())
                        .put("kind", kind.id)
                        .put("name", name);
        List.of("changes", "pending", "warnings")
                .forEach(field -> preview.path(field).forEach(json.putArray(field)::add));
        return json;
    }

    String verb() {
        return action.name().toLowerCase(Locale.ROOT);
    }

    /** Fails if someone has changed the settings, or taken the name, since the dry run. */
    ApiClient.Response run(ApiClient client, VmOptions options) throws InterruptedException {
        if (action == Action.DELETE) {
            return client.sendWithoutBody("DELETE", kind.pathOf(name));
        }
        return kind == Definition.Kind.VM && action == Action.CREATE
                ? client.post(options.creationPath(), body)
                : client.send(
                        "PUT",
                        options.changePath(kind, name),
                        Content.json(body).onlyIfMatching(preview.path("etag").asString("")));
    }
}
