package dev.belay.cli.apply;

import dev.belay.cli.client.CliException;
import dev.belay.decision.vm.placement.ResourceConflicts;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.input.DocumentLines;
import dev.belay.input.DocumentParser;
import dev.belay.input.FieldReader;
import dev.belay.input.TextDecoder;
import dev.belay.model.FieldError;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecParser;
import java.io.IOException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Reads definitions from files, and collects every error that shows without a cluster. */
final class DefinitionFiles {
    private static final int MAX_FILE_BYTES = 2 * 1024 * 1024;
    private static final int MAX_FILES = 5000;
    private static final int MAX_DEPTH = 10;
    private static final Pattern FILE_NAME = Pattern.compile("(?i)[^.#~].*\\.(ya?ml|json)");
    private static final Pattern LINE_IN_MESSAGE = Pattern.compile("lines? ([0-9]+)");

    private final Map<List<String>, Definition> definitions = new LinkedHashMap<>();
    private final IdentityHashMap<Definition, VmSpec> specs = new IdentityHashMap<>();
    private final List<String> errors = new ArrayList<>();

    private DefinitionFiles() {}

    static DefinitionFiles read(List<Path> paths) {
        var result = new DefinitionFiles();
        paths.stream()
                .flatMap(path -> list(path).stream())
                .map(Path::normalize)
                .distinct()
                .forEach(result::readFile);
        result.checkAgainstEachOther();
        return result;
    }

    List<Definition> definitions() {
        return definitions.values().stream()
                .sorted(Comparator.comparing(Definition::kind))
                .toList();
    }

    List<String> errors() {
        return List.copyOf(errors);
    }

    /** Skips what editors and version control leave beside the files. */
    private static List<Path> list(Path root) {
        if (Files.isRegularFile(root)) {
            return List.of(root);
        }
        var files = new TreeSet<Path>();
        try {
            Files.walkFileTree(
                    root,
                    Set.of(FileVisitOption.FOLLOW_LINKS),
                    MAX_DEPTH,
                    new SimpleFileVisitor<>() {
                        @Override
                        public FileVisitResult preVisitDirectory(
                                Path directory, BasicFileAttributes attributes) {
                            boolean isHidden =
                                    !directory.equals(root)
                                            && String.valueOf(directory.getFileName())
                                                    .startsWith(".");
                            return isHidden
                                    ? FileVisitResult.SKIP_SUBTREE
                                    : FileVisitResult.CONTINUE;
                        }

                        @Override
                        public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
                                throws IOException {
                            if (attributes.isDirectory() || files.size() == MAX_FILES) {
                                throw new IOException(
                                        "it has more than %d files or %d levels"
                                                .formatted(MAX_FILES, MAX_DEPTH));
                            }
                            if (FILE_NAME.matcher(String.valueOf(file.getFileName())).matches()) {
                                files.add(file);
                            }
                            return FileVisitResult.CONTINUE;
                        }
                    });
        } catch (NoSuchFileException _) {
            throw new CliException(
                    "%s does not exist. Nothing was changed.".formatted(root),
                    "Specify a directory or a file.");
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read %s: %s. Nothing was changed.".formatted(root, e.getMessage()), "");
        }
        return List.copyOf(files);
    }

    private void readFile(Path file) {
        try {
            if (!Files.isRegularFile(file) || Files.size(file) > MAX_FILE_BYTES) {
                errors.add(file + ":1: expected a regular file of at most 2 MiB");
                return;
            }
            var text = TextDecoder.decode(Files.readAllBytes(file));
            boolean isJson = file.toString().toLowerCase(Locale.ROOT).endsWith(".json");
            var documents =
                    DocumentParser.read(
                            text, isJson ? DocumentParser.Syntax.JSON : DocumentParser.Syntax.YAML);
            var allLines = DocumentLines.of(text);
            for (int i = 0; i < documents.size(); i++) {
                readDocument(
                        documents.get(i),
                        file,
                        i < allLines.size() ? allLines.get(i) : new DocumentLines(Map.of()));
            }
        } catch (TextDecoder.UnreadableInputException e) {
            var line = LINE_IN_MESSAGE.matcher(e.reason());
            errors.add("%s:%s: %s".formatted(file, line.find() ? line.group(1) : "1", e.reason()));
        } catch (IOException e) {
            errors.add(
                    "%s:1: cannot read the file (%s)"
                            .formatted(file, e.getClass().getSimpleName()));
        }
    }

    private void readDocument(JsonNode document, Path file, DocumentLines lines) {
        if (!document.isArray()) {
            readObject(document, file, lines, "");
        }
        for (int i = 0; document.isArray() && i < document.size(); i++) {
            readObject(document.get(i), file, lines, "/" + i);
        }
    }

    private void readObject(JsonNode object, Path file, DocumentLines lines, String pointer) {
        var kindText = object.hasNonNull("kind") ? object.path("kind").asString("") : "vm";
        var kind =
                Stream.of(Definition.Kind.values())
                        .filter(each -> each.id.equalsIgnoreCase(kindText))
                        .findFirst();
        if (!(object instanceof ObjectNode fields) || kind.isEmpty()) {
            errors.add(
                    "%s:%d: %s"
                            .formatted(
                                    file,
                                    lines.lineOf(pointer, "kind"),
                                    object.isObject()
                                            ? "kind: expected vm, backup-job, backup-target or replication, but got '%s'"
                                                    .formatted(FieldReader.toDisplayText(kindText))
                                            : "expected an object with a name, but got "
                                                    + DocumentParser.describeValue(object)));
            return;
        }
        var body = fields.deepCopy().without("kind");
        var name = body.path("name").asString("").strip();
        if (kind.get() == Definition.Kind.VM) {
            addVm(new Definition(kind.get(), name, body, file, lines, pointer));
        } else {
            add(new Definition(kind.get(), name, body.without("name"), file, lines, pointer));
        }
    }

    private void addVm(Definition definition) {
        switch (SpecParser.parse(definition.body().toString(), DocumentParser.Syntax.JSON)) {
            case SpecParser.Parsed(var spec) -> {
                specs.put(definition, spec);
                add(definition);
            }
            case SpecParser.InvalidFields(var fieldErrors) ->
                    fieldErrors.stream().map(definition::describe).forEach(errors::add);
            case SpecParser.Malformed(var reason) ->
                    errors.add(definition.locationOf("") + ": " + reason);
            case SpecParser.ParsedList _ ->
                    throw new IllegalStateException("An object is not a list");
        }
    }

    private void add(Definition definition) {
        if (definition.name().isEmpty()) {
            errors.add(definition.describe(new FieldError("name", "missing")));
            return;
        }
        var earlier =
                definitions.putIfAbsent(
                        List.of(definition.kind().id, definition.name()), definition);
        if (earlier != null) {
            errors.add(
                    definition.describe(
                            new FieldError(
                                    "name", "already defined in " + earlier.locationOf("name"))));
        }
    }

    /** The cluster checks each VM only against those that exist already. */
    private void checkAgainstEachOther() {
        var resources = specs.values().stream().map(ResourceConflicts.VmResources::of).toList();
        for (var definition : definitions.values()) {
            var spec = specs.get(definition);
            if (spec != null) {
                ResourceConflicts.validate(spec, resources, "VM '%s'"::formatted).stream()
                        .map(definition::describe)
                        .forEach(errors::add);
                if (!spec.startAfter().isEmpty()
                        && StartOrder.findCycle(spec, specs.values().stream()).isPresent()) {
                    errors.add(
                            definition.describe(
                                    new FieldError("after", "the start order would be circular")));
                }
            }
        }
    }
}
