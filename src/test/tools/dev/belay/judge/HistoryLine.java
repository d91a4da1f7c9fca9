package dev.belay.judge;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * One event in the history file of a chaos test run. The format is {@code TIME SOURCE EVENT
 * name=value ...}.
 *
 * @param at the time in nanoseconds, on one monotonic clock for the whole file
 * @param fields named values; the {@code text} field is written last, and is the only field that
 *     may contain spaces
 */
public record HistoryLine(long at, String source, String event, Map<String, String> fields) {
    private static final String TEXT_FIELD = "text";
    private static final String TEXT_PREFIX = " " + TEXT_FIELD + "=";

    /**
     * Parses the output of {@link #format}.
     *
     * @throws IllegalArgumentException if the line is malformed
     */
    static HistoryLine parse(String line) {
        int textIndex = line.indexOf(TEXT_PREFIX);
        var tokens = (textIndex < 0 ? line : line.substring(0, textIndex)).split(" ");
        if (tokens.length < 3) {
            throw new IllegalArgumentException(
                    "A history line must start with a time, a source and an event: '" + line + "'");
        }
        var fields = new LinkedHashMap<String, String>();
        for (int i = 3; i < tokens.length; i++) {
            var nameAndValue = tokens[i].split("=", 2);
            if (nameAndValue.length < 2) {
                throw new IllegalArgumentException(
                        "Invalid field '%s' in '%s': must be name=value"
                                .formatted(tokens[i], line));
            }
            fields.put(nameAndValue[0], nameAndValue[1]);
        }
        if (textIndex >= 0) {
            fields.put(TEXT_FIELD, line.substring(textIndex + TEXT_PREFIX.length()));
        }
        return new HistoryLine(Long.parseLong(tokens[0]), tokens[1], tokens[2], fields);
    }

    public String format() {
        var line =
                new StringBuilder().append(at).append(' ').append(source).append(' ').append(event);
        fields.forEach((name, value) -> {
            if (!name.equals(TEXT_FIELD)) {
                line.append(' ').append(name).append('=').append(value.replaceAll("\\s", "_"));
            }
        });
        Optional.ofNullable(fields.get(TEXT_FIELD))
                .ifPresent(value ->
                        line.append(TEXT_PREFIX).append(value.replaceAll("\\p{Cntrl}", "?")));
        return line.toString();
    }

    String field(String name) {
        return optionalField(name)
                .orElseThrow(() ->
                        new IllegalArgumentException(
                                "Missing field '%s' in '%s'".formatted(name, format())));
    }

    Optional<String> optionalField(String name) {
        return Optional.ofNullable(fields.get(name));
    }

    long longField(String name) {
        return Long.parseLong(field(name));
    }
}
