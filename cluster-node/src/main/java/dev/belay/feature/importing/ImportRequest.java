package dev.belay.feature.importing;

import dev.belay.feature.vm.StorageChoice;
import dev.belay.http.RequestBody;
import dev.belay.importer.ImportOptions;
import dev.belay.input.EnumChoice;
import dev.belay.input.FieldReader;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * The body of {@code POST /imports}, which imports VMs from another hypervisor.
 *
 * @param path the location of the exported VMs on this server
 * @param disks maps disk IDs in the export to disk files; the key is empty for a file given without
 *     an ID
 */
record ImportRequest(
        Path path, ImportOptions options, Map<String, Path> disks, StorageChoice storage) {
    private static final int MAX_TEXT_LENGTH = 1024;
    private static final int MAX_ENTRIES = 256;

    static ImportRequest read(HttpEntity.Strict body) {
        return RequestBody.read(
                body,
                "path, and optionally name, system, networks, disks and storage",
                ImportRequest::read);
    }

    private static ImportRequest read(FieldReader fields) {
        var pathDescription =
                "the absolute path of an export on the server that receives the request";
        var path =
                fields.required(
                        "path",
                        fields.text(
                                "path",
                                MAX_TEXT_LENGTH,
                                pathDescription,
                                text -> text.startsWith("/")),
                        pathDescription);
        var options =
                new ImportOptions(
                        fields.text("name", MAX_TEXT_LENGTH),
                        fields.choice("system", EnumChoice.GUEST_OS),
                        readStringList(fields, "networks"));
        var disks = new HashMap<String, Path>();
        for (var disk : readStringList(fields, "disks")) {
            int pathStart = disk.startsWith("/") ? 0 : disk.indexOf('=') + 1;
            var id = disk.substring(0, Math.max(0, pathStart - 1));
            if (!disk.startsWith("/", pathStart)) {
                fields.addError(
                        "disks",
                        "expected [ID=]PATH with an absolute path, but got '%s'"
                                .formatted(FieldReader.toDisplayText(disk)));
            } else if (disks.put(id, Path.of(disk.substring(pathStart))) != null) {
                fields.addError(
                        "disks",
                        "disk '%s' is given twice".formatted(FieldReader.toDisplayText(id)));
            }
        }
        var storage =
                fields.text(StorageChoice.PARAMETER, MAX_TEXT_LENGTH).map(StorageChoice::parse);
        return new ImportRequest(
                Path.of(path), options, disks, storage.orElse(StorageChoice.DEFAULT));
    }

    private static List<String> readStringList(FieldReader fields, String field) {
        return fields.list(
                field,
                MAX_ENTRIES,
                element -> {
                    var text = element.node().asString("");
                    if (element.node().isString()
                            && text.length() <= MAX_TEXT_LENGTH
                            && text.chars().noneMatch(Character::isISOControl)) {
                        return Optional.of(text);
                    }
                    fields.addError(
                            element.field(),
                            "expected one line of at most %d characters"
                                    .formatted(MAX_TEXT_LENGTH));
                    return Optional.empty();
                });
    }
}
