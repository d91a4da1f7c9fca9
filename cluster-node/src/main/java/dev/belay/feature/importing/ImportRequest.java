package dev.belay.feature.importing;

import dev.belay.foreign.ImportOptions;
import dev.belay.http.RequestBody;
import dev.belay.input.Choice;
import dev.belay.input.Fields;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * The body of {@code POST /imports}.
 *
 * @param disks paths by the source's disk IDs
 */
record ImportRequest(Path path, ImportOptions options, Map<String, Path> disks) {
    private static final int MAX_TEXT = 1024;
    private static final int MAX_ENTRIES = 256;

    static ImportRequest read(HttpEntity.Strict body) {
        return RequestBody.read(
                body, "path, and optionally name, system, networks and disks", ImportRequest::read);
    }

    private static ImportRequest read(Fields fields) {
        var form = "the absolute path of an export on the server that receives the request";
        var path =
                fields.required(
                        "path",
                        fields.text("path", MAX_TEXT, form, text -> text.startsWith("/")),
                        form);
        var options =
                new ImportOptions(
                        fields.text("name", MAX_TEXT),
                        fields.choice("system", Choice.SYSTEM),
                        texts(fields, "networks"));
        var disks = new HashMap<String, Path>();
        for (var disk : texts(fields, "disks")) {
            int start = disk.startsWith("/") ? 0 : disk.indexOf('=') + 1;
            var id = disk.substring(0, Math.max(0, start - 1));
            if (!disk.startsWith("/", start)) {
                fields.fault(
                        "disks",
                        "expected [ID=]PATH with an absolute path, but got '%s'"
                                .formatted(Fields.shown(disk)));
            } else if (disks.put(id, Path.of(disk.substring(start))) != null) {
                fields.fault("disks", "disk '%s' is given twice".formatted(Fields.shown(id)));
            }
        }
        return new ImportRequest(Path.of(path), options, disks);
    }

    private static List<String> texts(Fields fields, String field) {
        return fields.list(
                field,
                MAX_ENTRIES,
                element -> {
                    var text = element.node().asText();
                    if (element.node().isTextual()
                            && text.length() <= MAX_TEXT
                            && text.chars().noneMatch(Character::isISOControl)) {
                        return Optional.of(text);
                    }
                    fields.fault(
                            element.field(),
                            "expected one line of at most %d characters".formatted(MAX_TEXT));
                    return Optional.empty();
                });
    }
}
