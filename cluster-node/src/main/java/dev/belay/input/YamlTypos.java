package dev.belay.input;

import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/**
 * Diagnoses common YAML mistakes. The parser often continues past such a mistake and then reports a
 * misleading error.
 */
final class YamlTypos {
    /** Matches the indentation and the optional list dash before a field name. */
    private static final String LINE_PREFIX = "^ *(?:- +)?";

    private static final Pattern NO_SPACE_AFTER_COLON =
            Pattern.compile(LINE_PREFIX + "([A-Za-z]{2,}):((?!//)[^\\s:](?:(?!: ).)*)$");

    private static final Pattern NO_SPACE_AFTER_DASH =
            Pattern.compile("^ *-([A-Za-z]+):(?:\\s.*)?$");

    private static final Pattern SECOND_COLON =
            Pattern.compile(LINE_PREFIX + "([A-Za-z]+): +([^\"'{\\[>|&*!].*: .*)$");

    private static final Pattern SECRET_KEY = Pattern.compile("(?i)password|secret|token|url");

    private YamlTypos() {}

    /**
     * Describes the earliest Markdown code fence or missing space (after a colon or dash) in the
     * text.
     */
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
                        "missing space after the colon on line %d; use %s"
                                .formatted(i + 1, withSpace(colonMatcher)));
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

    /** Describes the missing space in a token such as {@code name:web} or {@code -name}. */
    static Optional<String> diagnoseToken(String token) {
        var colonMatcher = NO_SPACE_AFTER_COLON.matcher(token);
        if (colonMatcher.matches()) {
            return Optional.of("missing space after the colon; use " + withSpace(colonMatcher));
        }
        return token.matches("-[A-Za-z]+")
                ? Optional.of("missing space after the dash; use - " + token.substring(1) + ":")
                : Optional.empty();
    }

    private static String withSpace(MatchResult keyAndValue) {
        var key = keyAndValue.group(1);
        return key
                + ": "
                + (SECRET_KEY.matcher(key).find()
                        ? "…"
                        : FieldReader.toDisplayText(keyAndValue.group(2)));
    }

    /** Omits the value, which is often a password. */
    static String describeUnquoted(int line, char first) {
        return "line %d has %s; if a value begins with %c, put it in quotes"
                .formatted(line, first == '!' ? "an unsupported tag" : "an undefined alias", first);
    }

    /**
     * Looks for wrong indentation, or a colon in an unquoted value, on the line where parsing
     * failed.
     */
    static Optional<String> diagnoseParseError(MarkedYAMLException error, String text) {
        var position = error.getProblemMark();
        var problem = String.valueOf(error.getProblem());
        if (position == null) {
            return Optional.empty();
        }
        if (problem.startsWith("found undefined")) {
            return Optional.of(
                    describeUnquoted(
                            position.getLine() + 1,
                            problem.startsWith("found undefined alias") ? '*' : '!'));
        }
        boolean isBlockEndError = problem.startsWith("expected <block end>");
        if (!isBlockEndError && !problem.startsWith("mapping values are not allowed")) {
            return Optional.empty();
        }
        var lines = text.lines().limit(position.getLine() + 1L).toList();
        var line = lines.size() > position.getLine() ? lines.getLast() : "";
        var colonMatcher = SECOND_COLON.matcher(line);
        return !isBlockEndError && colonMatcher.matches()
                ? Optional.of(
                        "line %d contains a second colon; put the value of %s in quotes"
                                .formatted(lines.size(), colonMatcher.group(1)))
                : diagnoseIndentation(lines);
    }

    /**
     * Assumes that the last line was meant to belong to the enclosing block with the nearest
     * indentation.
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
                                        indentDifference == 1
                                                ? "one space"
                                                : indentDifference + " spaces",
                                        lastIndent < nearestIndent ? "less" : "more"));
    }

    /** Returns the column at which the line's first field begins. */
    private static int indentOf(String line) {
        var prefix = Pattern.compile(LINE_PREFIX).matcher(line);
        return prefix.find() ? prefix.end() : 0;
    }
}
