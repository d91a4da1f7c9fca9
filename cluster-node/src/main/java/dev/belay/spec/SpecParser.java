package dev.belay.spec;

import dev.belay.input.DocumentParser;
import dev.belay.input.DocumentParser.Syntax;
import dev.belay.input.FieldReader;
import dev.belay.input.TextDecoder.UnreadableInputException;
import dev.belay.model.FieldError;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Parses VM specifications from JSON or YAML. Unknown fields are rejected instead of ignored, and
 * all errors are reported together.
 */
public final class SpecParser {
    private static final int MAX_VMS_PER_REQUEST = 50;

    private static final String EXPECTED_FIELDS_HINT = "fields like name and memoryMiB";

    private SpecParser() {}

    public sealed interface Result {}

    public record Parsed(VmSpec spec) implements Result {}

    /** The result for input that is a list or consists of several YAML documents. */
    public record ParsedList(List<VmSpec> specs) implements Result {
        public ParsedList {
            specs = List.copyOf(specs);
        }
    }

    /**
     * The input's syntax or structure is invalid. The reason starts in lowercase, because it is
     * embedded in a longer message.
     */
    public record Malformed(String reason) implements Result {}

    public record InvalidFields(List<FieldError> errors) implements Result {
        public InvalidFields {
            errors = List.copyOf(errors);
        }
    }

    public static Result parse(String text, Syntax syntax) {
        try {
            var documents = DocumentParser.read(text, syntax);
            var firstDocument = documents.getFirst();
            if (documents.size() > 1 || firstDocument.isArray()) {
                return parseList(flatten(documents).toList());
            }
            return SpecReader.read(
                    DocumentParser.requireObject(firstDocument, EXPECTED_FIELDS_HINT));
        } catch (UnreadableInputException e) {
            return new Malformed(e.reason());
        }
    }

    /**
     * Returns the JSON object of each VM in the text, without validating it. Returns an empty
     * stream if the text is malformed.
     */
    public static Stream<JsonNode> vmObjects(String text, Syntax syntax) {
        try {
            return flatten(DocumentParser.read(text, syntax)).filter(JsonNode::isObject);
        } catch (UnreadableInputException e) {
            return Stream.empty();
        }
    }

    private static Stream<JsonNode> flatten(List<JsonNode> documents) {
        return documents.stream()
                .flatMap(document ->
                        document.isArray() ? document.valueStream() : Stream.of(document));
    }

    private static Result parseList(List<JsonNode> entries) {
        if (entries.isEmpty()) {
            return new Malformed("the list contains no VMs");
        }
        if (entries.size() > MAX_VMS_PER_REQUEST) {
            return new Malformed(
                    "found %d VMs, but at most %d can be created per request"
                            .formatted(entries.size(), MAX_VMS_PER_REQUEST));
        }
        var specs = new ArrayList<VmSpec>();
        var errors = new ArrayList<FieldError>();
        var names = new HashSet<String>();
        for (int i = 0; i < entries.size(); i++) {
            try {
                DocumentParser.requireObject(entries.get(i), EXPECTED_FIELDS_HINT);
            } catch (UnreadableInputException e) {
                return new Malformed("list entry %d is invalid: %s".formatted(i + 1, e.reason()));
            }
            var name =
                    FieldReader.toDisplayText(entries.get(i).path("name").asString("#" + (i + 1)));
            switch (SpecReader.read(entries.get(i))) {
                case Parsed(var spec) -> specs.add(spec);
                case InvalidFields(var vmErrors) ->
                        vmErrors.forEach(error ->
                                errors.add(
                                        new FieldError(
                                                name + "." + error.field(), error.reason())));
                case ParsedList _, Malformed _ ->
                        throw new IllegalStateException("Unexpected parse result for a single VM");
            }
            if (!names.add(name)) {
                errors.add(
                        new FieldError(
                                name + ".name",
                                "must be unique, but two VMs in this request have this name"));
            }
        }
        return errors.isEmpty() ? new ParsedList(specs) : new InvalidFields(errors);
    }
}
