package dev.belay.input;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.dataformat.yaml.YAMLMapper;

/**
 * The line of each field in one document, for error messages.
 *
 * @param byPointer line numbers by JSON pointer
 */
public record DocumentLines(Map<String, Integer> byPointer) {
    /** Returns an entry for each of the first documents that {@link DocumentParser} returns. */
    public static List<DocumentLines> of(String text) {
        var json = read(DocumentParser.JSON, text);
        return text.stripLeading().matches("(?s)[{\\[/].*") && !json.isEmpty()
                ? json
                : read(new YAMLMapper(), text);
    }

    private static List<DocumentLines> read(ObjectMapper mapper, String text) {
        var documents = new ArrayList<DocumentLines>();
        var lines = new HashMap<String, Integer>();
        try (var parser = mapper.createParser(text)) {
            for (var token = parser.nextToken(); token != null; token = parser.nextToken()) {
                if (token == JsonToken.PROPERTY_NAME || token.isStructStart()) {
                    lines.putIfAbsent(
                            parser.streamReadContext().pathAsPointer().toString(),
                            parser.currentTokenLocation().getLineNr());
                } else if (token.isStructEnd() && parser.streamReadContext().inRoot()) {
                    documents.add(new DocumentLines(Map.copyOf(lines)));
                    lines.clear();
                }
            }
        } catch (JacksonException _) {
            // DocumentParser reports syntax errors.
        }
        return documents;
    }

    /**
     * Returns the line of a field such as {@code disks[0].kind}, or of the nearest enclosing one.
     *
     * @param prefix the pointer of the object that has the field, empty for the whole document
     */
    public int lineOf(String prefix, String field) {
        var pointer = prefix + "/" + field.replace("]", "").replaceAll("[.\\[]", "/");
        while (!pointer.isEmpty() && !byPointer.containsKey(pointer)) {
            pointer = pointer.substring(0, pointer.lastIndexOf('/'));
        }
        return byPointer.getOrDefault(pointer, 1);
    }
}
