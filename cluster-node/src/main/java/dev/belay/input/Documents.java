package dev.belay.input;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.belay.input.FileText.Unreadable;
import dev.belay.spec.SpecParser.Syntax;
import java.util.List;
import java.util.Optional;

/** The trees in a text: one of JSON, one or several of YAML. */
public final class Documents {
    private static final JsonMapper JSON =
            JsonMapper.builder()
                    .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                    .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .disable(StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION)
                    // Editors leave these behind, and there is only one way to read them.
                    .enable(JsonReadFeature.ALLOW_TRAILING_COMMA)
                    .enable(JsonReadFeature.ALLOW_JAVA_COMMENTS)
                    .build();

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
}
