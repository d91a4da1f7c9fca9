package dev.belay.input;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.belay.input.Documents.Syntax;
import dev.belay.input.FileText.Unreadable;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** The trees in a text: one of JSON, one or several of YAML. */
public final class Documents {
    private static final JsonMapper JSON =
            Mappers.builder()
                    .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                    .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .disable(StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION)
                    // Editors leave these behind, and there is only one way to read them.
                    .enable(JsonReadFeature.ALLOW_TRAILING_COMMA)
                    .enable(JsonReadFeature.ALLOW_JAVA_COMMENTS)
                    .build();

    private static final Pattern NUMBER = Pattern.compile("[+-]?[0-9]+(\\.[0-9]+)?");

    public enum Syntax {
        JSON,
        YAML
    }

    private Documents() {}

    /** Returns at least one document. */
    public static List<JsonNode> read(String text, Syntax syntax) throws Unreadable {
        var begin = text.stripLeading();
        if (begin.isEmpty()) {
            throw new Unreadable("the document is empty");
        }
        if (begin.startsWith("<")) {
            throw new Unreadable(
                    "XML (such as a libvirt domain) is not supported; use YAML or JSON");
        }
        // All of JSON is YAML, but for its tabs and comments.
        if (syntax == Syntax.JSON || begin.matches("(?s)[{\\[/].*")) {
            try {
                return List.of(JSON.readTree(text));
            } catch (JsonProcessingException e) {
                if (syntax == Syntax.JSON) {
                    throw new Unreadable("invalid JSON: " + told(e));
                }
            }
        }
        var documents = YamlDocuments.read(text);
        if (documents.isEmpty()) {
            throw new Unreadable("the document contains no data");
        }
        return documents;
    }

    private static String told(JsonProcessingException e) {
        var line =
                Optional.ofNullable(e.getOriginalMessage())
                        .flatMap(message -> message.lines().findFirst())
                        .map(first -> first.replaceAll(": enable `.*", ""))
                        .orElse("syntax error");
        var at = e.getLocation();
        return Fields.shown(line, 200)
                + (at == null
                        ? ""
                        : " (line %d, column %d)".formatted(at.getLineNr(), at.getColumnNr()));
    }

    /** Reads a text that must be one object; {@code expected} names its fields in errors. */
    public static JsonNode object(String text, Syntax syntax, String expected) throws Unreadable {
        var documents = read(text, syntax);
        if (documents.size() != 1) {
            throw new Unreadable("found %d documents instead of one".formatted(documents.size()));
        }
        return object(documents.getFirst(), expected);
    }

    /** Returns the node if it is an object, and not another product's file. */
    public static JsonNode object(JsonNode node, String expected) throws Unreadable {
        if (!node.isObject()) {
            throw new Unreadable(
                    "found %s instead of an object with %s".formatted(kind(node), expected));
        }
        var foreign = ForeignFormats.told(node);
        if (foreign.isPresent()) {
            throw new Unreadable(foreign.get());
        }
        return node;
    }

    /** What a value is, in words. It makes no difference whether a number has quotes. */
    public static String kind(JsonNode node) {
        var text = Fields.shown(node.asText());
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
