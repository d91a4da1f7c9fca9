package dev.belay.input;

import dev.belay.input.DocumentParser.Syntax;
import dev.belay.input.TextDecoder.UnreadableInputException;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.json.JsonReadFeature;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Parses JSON or YAML user input into {@link JsonNode} trees. JSON input holds one document, while
 * YAML input may hold several.
 */
public final class DocumentParser {
    static final JsonMapper JSON =
            Mappers.builder()
                    .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                    .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .disable(StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION)
                    // Trailing commas and comments are common in hand-edited files, and are
                    // unambiguous.
                    .enable(JsonReadFeature.ALLOW_TRAILING_COMMA)
                    .enable(JsonReadFeature.ALLOW_JAVA_COMMENTS)
                    .build();

    private static final Pattern NUMBER = Pattern.compile("[+-]?[0-9]+(\\.[0-9]+)?");

    public enum Syntax {
        JSON,
        YAML
    }

    private DocumentParser() {}

    /** Parses the text. The result has at least one document. */
    public static List<JsonNode> read(String text, Syntax syntax) throws UnreadableInputException {
        var trimmed = text.stripLeading();
        if (trimmed.isEmpty()) {
            throw new UnreadableInputException("the document is empty");
        }
        if (trimmed.startsWith("<")) {
            throw new UnreadableInputException(
                    "XML (such as a libvirt domain) is not supported; use YAML or JSON");
        }
        // If YAML input looks like JSON, try the JSON parser first, because the YAML parser rejects
        // tabs and JSON comments.
        if (syntax == Syntax.JSON || trimmed.matches("(?s)[{\\[/].*")) {
            try {
                return List.of(JSON.readTree(text));
            } catch (JacksonException e) {
                if (syntax == Syntax.JSON) {
                    throw new UnreadableInputException("invalid JSON: " + describeError(e));
                }
            }
        }
        var documents = YamlDocumentParser.read(text);
        if (documents.isEmpty()) {
            throw new UnreadableInputException("the document contains no data");
        }
        return documents;
    }

    private static String describeError(JacksonException e) {
        var summary =
                Optional.ofNullable(e.getOriginalMessage())
                        .flatMap(message -> message.lines().findFirst())
                        .map(firstLine ->
                                firstLine
                                        .replaceAll(": enable `.*| \\([^(]*\\[Source: .*", "")
                                        .replace("Object property", "field"))
                        .orElse("syntax error");
        var location = e.getLocation();
        return FieldReader.toDisplayText(summary, 200)
                + (location == null
                        ? ""
                        : " (line %d, column %d)"
                                .formatted(location.getLineNr(), location.getColumnNr()));
    }

    /**
     * Parses text that must contain exactly one object.
     *
     * @param expectedFields a description of the expected fields, for error messages
     */
    public static JsonNode readObject(String text, Syntax syntax, String expectedFields)
            throws UnreadableInputException {
        var documents = read(text, syntax);
        if (documents.size() != 1) {
            throw new UnreadableInputException(
                    "found %d documents instead of one".formatted(documents.size()));
        }
        return requireObject(documents.getFirst(), expectedFields);
    }

    /**
     * Returns the node. Throws if the node is not an object, or if it looks like another product's
     * configuration file.
     */
    public static JsonNode requireObject(JsonNode node, String expectedFields)
            throws UnreadableInputException {
        if (!node.isObject()) {
            throw new UnreadableInputException(
                    "found %s instead of an object with %s"
                            .formatted(describeValue(node), expectedFields));
        }
        var foreignFormatError = ForeignFormatDetector.diagnose(node);
        if (foreignFormatError.isPresent()) {
            throw new UnreadableInputException(foreignFormatError.get());
        }
        return node;
    }

    /** Describes a value for an error message. A quoted number is described as a number. */
    public static String describeValue(JsonNode node) {
        var text = FieldReader.toDisplayText(node.asString(""));
        return switch (node.getNodeType()) {
            case ARRAY -> "a list";
            case OBJECT, POJO -> "an object";
            case BOOLEAN -> "the value " + text;
            case NUMBER -> "the number " + text;
            case STRING ->
                    NUMBER.matcher(text).matches()
                            ? "the number " + text
                            : "the text '" + text + "'";
            case NULL -> "null";
            case MISSING, BINARY -> "nothing";
        };
    }
}
