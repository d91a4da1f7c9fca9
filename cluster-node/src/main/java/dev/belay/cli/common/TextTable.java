package dev.belay.cli.common;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import tools.jackson.databind.JsonNode;

/** Prints JSON as text in aligned columns. */
public final class TextTable {
    private static final int MAX_INLINE_FIELDS = 4;
    private static final String MIB_SUFFIX = "MiB";

    private TextTable() {}

    /**
     * Prints a row for each element of a JSON array.
     *
     * @param columns the names of the fields to print, from which the headings are derived
     */
    public static void print(PrintWriter out, JsonNode rows, String... columns) {
        var lines = new ArrayList<List<String>>();
        lines.add(List.of(columns).stream().map(TextTable::heading).toList());
        rows.forEach(row ->
                lines.add(
                        List.of(columns).stream()
                                .map(field -> formatValue(row.path(field)))
                                .toList()));
        for (var line : lines) {
            var text = new StringBuilder();
            for (int i = 0; i < columns.length; i++) {
                int column = i;
                int width =
                        lines.stream()
                                .mapToInt(cells -> cells.get(column).length())
                                .max()
                                .orElse(0);
                text.append(line.get(i)).repeat(" ", width - line.get(i).length() + 2);
            }
            out.println(text.toString().stripTrailing());
        }
    }

    private static String heading(String column) {
        return column.endsWith(MIB_SUFFIX)
                ? heading(column.substring(0, column.length() - MIB_SUFFIX.length()))
                        + " "
                        + MIB_SUFFIX
                : column.toUpperCase(Locale.ROOT);
    }

    /**
     * Prints a line for each field. A nested object with many fields is spread over several lines.
     */
    public static void printFields(PrintWriter out, JsonNode object) {
        int width = maxKeyLength(object);
        for (var property : object.properties()) {
            var name = property.getKey();
            for (var line : formatLines(property.getValue())) {
                out.println(padToColumn(name, width) + line);
                name = "";
            }
        }
    }

    private static List<String> formatLines(JsonNode value) {
        if (!value.isObject() || value.size() <= MAX_INLINE_FIELDS) {
            return value.isString() && !value.asString("").isBlank()
                    ? value.asString("").lines().toList()
                    : List.of(formatValue(value));
        }
        int width = maxKeyLength(value);
        return value.properties().stream()
                .map(property ->
                        padToColumn(property.getKey(), width) + formatValue(property.getValue()))
                .toList();
    }

    private static int maxKeyLength(JsonNode object) {
        return object.properties().stream()
                .mapToInt(property -> property.getKey().length())
                .max()
                .orElse(0);
    }

    private static String padToColumn(String name, int width) {
        return name + " ".repeat(width - name.length() + 2);
    }

    public static String formatValue(JsonNode value) {
        return switch (value.getNodeType()) {
            case NULL, MISSING -> "-";
            case ARRAY -> {
                var parts = new ArrayList<String>();
                value.forEach(part -> parts.add(formatValue(part)));
                yield parts.isEmpty()
                        ? "-"
                        : String.join(value.get(0).isObject() ? "; " : ",", parts);
            }
            case OBJECT -> {
                var parts = new ArrayList<String>();
                for (var property : value.properties()) {
                    var text = formatValue(property.getValue());
                    if (!text.equals("-")) {
                        parts.add(property.getKey() + "=" + text);
                    }
                }
                yield parts.isEmpty() ? "-" : String.join(" ", parts);
            }
            case BOOLEAN -> value.asBoolean(false) ? "yes" : "no";
            case BINARY, NUMBER, POJO, STRING -> value.asString("");
        };
    }

    public static String joinWithCommas(JsonNode array) {
        return String.join(", ", array.valueStream().map(item -> item.asString("")).toList());
    }
}
