package dev.belay.judge;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * A line of a history, like {@code 180 c4 got id=9 text=177}.
 *
 * @param at in ns, by one monotonic clock for the whole file
 * @param who noted it
 * @param fields no value has blanks but that of {@code text}, which comes last and goes on to the
 *     end of the line
 */
public record Line(long at, String who, String what, Map<String, String> fields) {
    private static final String TEXT = "text";
    private static final String TEXT_BEGINS = " " + TEXT + "=";

    /**
     * @throws IllegalArgumentException if it is no such line
     */
    static Line parse(String line) {
        int text = line.indexOf(TEXT_BEGINS);
        var words = (text < 0 ? line : line.substring(0, text)).split(" ");
        if (words.length < 3) {
            throw new IllegalArgumentException(
                    "A history line must start with a time, a source and an event: '" + line + "'");
        }
        var fields = new LinkedHashMap<String, String>();
        for (int word = 3; word < words.length; word++) {
            var parts = words[word].split("=", 2);
            if (parts.length < 2) {
                throw new IllegalArgumentException(
                        "Invalid field '%s' in '%s': must be name=value"
                                .formatted(words[word], line));
            }
            fields.put(parts[0], parts[1]);
        }
        if (text >= 0) {
            fields.put(TEXT, line.substring(text + TEXT_BEGINS.length()));
        }
        return new Line(Long.parseLong(words[0]), words[1], words[2], fields);
    }

    /** The line as it stands in a file. */
    public String written() {
        var line = new StringBuilder().append(at).append(' ').append(who).append(' ').append(what);
        fields.forEach((name, value) -> {
            if (!name.equals(TEXT)) {
                line.append(' ').append(name).append('=').append(value.replaceAll("\\s", "_"));
            }
        });
        Optional.ofNullable(fields.get(TEXT))
                .ifPresent(value ->
                        line.append(TEXT_BEGINS).append(value.replaceAll("\\p{Cntrl}", "?")));
        return line.toString();
    }

    String field(String name) {
        return optional(name)
                .orElseThrow(() ->
                        new IllegalArgumentException(
                                "Missing field '%s' in '%s'".formatted(name, written())));
    }

    Optional<String> optional(String name) {
        return Optional.ofNullable(fields.get(name));
    }

    long number(String name) {
        return Long.parseLong(field(name));
    }
}
