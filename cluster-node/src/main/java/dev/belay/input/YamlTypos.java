package dev.belay.input;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/**
 * The slips that people make most often in YAML. Its parser goes on for a while, then stumbles over
 * something else and names that.
 */
final class YamlTypos {
    /** In front of a field: its indentation, and the dash of a list's element. */
    private static final String LINE_PREFIX = "^ *(?:- +)?";

    private static final Pattern NO_SPACE_AFTER_COLON =
            Pattern.compile(LINE_PREFIX + "([A-Za-z]{2,}):((?!//)[^\\s:](?:(?!: ).)*)$");

    private static final Pattern NO_SPACE_AFTER_DASH =
            Pattern.compile("^ *-([A-Za-z]+):(?:\\s.*)?$");

    private static final Pattern SECOND_COLON =
            Pattern.compile(LINE_PREFIX + "([A-Za-z]+): +([^\"'{\\[>|&*!].*: .*)$");

    private YamlTypos() {}

    /** Says where a blank is missing, or where something stands that is no YAML at all. */
    static Optional<String> diagnoseDocument(String text) {
        var lines = text.lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            var line = lines.get(i).stripTrailing();
            if (line.strip().startsWith("```")) {
                return Optional.of(
                        "line %d contains a Markdown code fence (```); remove that line"
                                .formatted(i + 1));
            }
            var colonMatcher = NO_SPACE_AFTER_COLON.matcher(line);
            if (colonMatcher.matches()) {
                return Optional.of(
                        "missing space after the colon on line %d; use %s: %s"
                                .formatted(i + 1, colonMatcher.group(1), FieldReader.toDisplayText(colonMatcher.group(2))));
            }
            var dashMatcher = NO_SPACE_AFTER_DASH.matcher(line);
            if (dashMatcher.matches()) {
                return Optional.of(
                        "missing space after the dash on line %d; use - %s:"
                                .formatted(i + 1, dashMatcher.group(1)));
            }
        }
        return Optional.empty();
    }

    /** Says the same of a word that was read as a whole because of it. */
    static Optional<String> diagnoseToken(String token) {
        var colonMatcher = NO_SPACE_AFTER_COLON.matcher(token);
        if (colonMatcher.matches()) {
            return Optional.of(
                    "missing space after the colon; use %s: %s"
                            .formatted(colonMatcher.group(1), FieldReader.toDisplayText(colonMatcher.group(2))));
        }
        return token.matches("-[A-Za-z]+")
                ? Optional.of("missing space after the dash; use - " + token.substring(1) + ":")
                : Optional.empty();
    }

    /** Says what the line in which the parser stumbled has too much or too little. */
    static Optional<String> diagnoseParseError(MarkedYAMLException error, String text) {
        var position = error.getProblemMark();
        var problem = String.valueOf(error.getProblem());
        if (position == null) {
            return Optional.empty();
        }
        boolean isOutsideBlock = problem.startsWith("expected <block end>");
        if (!isOutsideBlock && !problem.startsWith("mapping values are not allowed")) {
            return Optional.empty();
        }
        var lines = text.lines().limit(position.getLine() + 1L).toList();
        var line = lines.size() > position.getLine() ? lines.getLast() : "";
        var colonMatcher = SECOND_COLON.matcher(line);
        return !isOutsideBlock && colonMatcher.matches()
                ? Optional.of(
                        "line %d contains a second colon; put the value of %s in quotes"
                                .formatted(lines.size(), colonMatcher.group(1)))
                : diagnoseIndentation(lines);
    }

    /**
     * Compares the last line's indentation with that of the lines above it. Of all blocks that it
     * may go on with, the one is meant whose lines begin nearest to where it does.
     */
    private static Optional<String> diagnoseIndentation(List<String> lines) {
        int lastIndent = indentOf(lines.getLast());
        int nearestIndent = Integer.MAX_VALUE;
        int minIndent = Integer.MAX_VALUE;
        for (var line : lines.reversed().subList(1, lines.size())) {
            int indent = indentOf(line);
            if (line.isBlank() || line.strip().startsWith("#") || indent >= minIndent) {
                continue;
            }
            minIndent = indent;
            if (Math.abs(lastIndent - indent) < Math.abs(lastIndent - nearestIndent)) {
                nearestIndent = indent;
            }
        }
        int indentDifference = Math.abs(lastIndent - nearestIndent);
        return indentDifference == 0 || nearestIndent == Integer.MAX_VALUE
                ? Optional.empty()
                : Optional.of(
                        "line %d is indented %s %s than the lines above it"
                                .formatted(
                                        lines.size(),
                                        indentDifference == 1 ? "one space" : indentDifference + " spaces",
                                        lastIndent < nearestIndent ? "less" : "more"));
    }

    /** Where a line's first field begins. */
    private static int indentOf(String line) {
        var prefix = Pattern.compile(LINE_PREFIX).matcher(line);
        return prefix.find() ? prefix.end() : 0;
    }
}
