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
    private static final String FRONT = "^ *(?:- +)?";

    private static final Pattern NO_BLANK_AFTER_COLON =
            Pattern.compile(FRONT + "([A-Za-z]{2,}):((?!//)[^\\s:](?:(?!: ).)*)$");

    private static final Pattern NO_BLANK_AFTER_DASH =
            Pattern.compile("^ *-([A-Za-z]+):(?:\\s.*)?$");

    private static final Pattern SECOND_COLON =
            Pattern.compile(FRONT + "([A-Za-z]+): +([^\"'{\\[>|&*!].*: .*)$");

    private YamlTypos() {}

    /** Says where a blank is missing, or where something stands that is no YAML at all. */
    static Optional<String> missingBlank(String text) {
        var lines = text.lines().toList();
        for (int k = 0; k < lines.size(); k++) {
            var line = lines.get(k).stripTrailing();
            if (line.strip().startsWith("```")) {
                return Optional.of(
                        "line %d contains a Markdown code fence (```); remove that line"
                                .formatted(k + 1));
            }
            var colon = NO_BLANK_AFTER_COLON.matcher(line);
            if (colon.matches()) {
                return Optional.of(
                        "missing space after the colon on line %d; use %s: %s"
                                .formatted(k + 1, colon.group(1), Fields.shown(colon.group(2))));
            }
            var dash = NO_BLANK_AFTER_DASH.matcher(line);
            if (dash.matches()) {
                return Optional.of(
                        "missing space after the dash on line %d; use - %s:"
                                .formatted(k + 1, dash.group(1)));
            }
        }
        return Optional.empty();
    }

    /** Says the same of a word that was read as a whole because of it. */
    static Optional<String> inWord(String word) {
        var colon = NO_BLANK_AFTER_COLON.matcher(word);
        if (colon.matches()) {
            return Optional.of(
                    "missing space after the colon; use %s: %s"
                            .formatted(colon.group(1), Fields.shown(colon.group(2))));
        }
        return word.matches("-[A-Za-z]+")
                ? Optional.of("missing space after the dash; use - " + word.substring(1) + ":")
                : Optional.empty();
    }

    /** Says what the line in which the parser stumbled has too much or too little. */
    static Optional<String> at(MarkedYAMLException stumbled, String text) {
        var at = stumbled.getProblemMark();
        var problem = String.valueOf(stumbled.getProblem());
        if (at == null) {
            return Optional.empty();
        }
        boolean isInNoBlock = problem.startsWith("expected <block end>");
        if (!isInNoBlock && !problem.startsWith("mapping values are not allowed")) {
            return Optional.empty();
        }
        var lines = text.lines().limit(at.getLine() + 1L).toList();
        var line = lines.size() > at.getLine() ? lines.getLast() : "";
        var colon = SECOND_COLON.matcher(line);
        return !isInNoBlock && colon.matches()
                ? Optional.of(
                        "line %d contains a second colon; put the value of %s in quotes"
                                .formatted(lines.size(), colon.group(1)))
                : indented(lines);
    }

    /**
     * Compares the last line's indentation with that of the lines above it. Of all blocks that it
     * may go on with, the one is meant whose lines begin nearest to where it does.
     */
    private static Optional<String> indented(List<String> lines) {
        int last = begin(lines.getLast());
        int nearest = Integer.MAX_VALUE;
        int outermost = Integer.MAX_VALUE;
        for (var line : lines.reversed().subList(1, lines.size())) {
            int begin = begin(line);
            if (line.isBlank() || line.strip().startsWith("#") || begin >= outermost) {
                continue;
            }
            outermost = begin;
            if (Math.abs(last - begin) < Math.abs(last - nearest)) {
                nearest = begin;
            }
        }
        int blanks = Math.abs(last - nearest);
        return blanks == 0 || nearest == Integer.MAX_VALUE
                ? Optional.empty()
                : Optional.of(
                        "line %d is indented %s %s than the lines above it"
                                .formatted(
                                        lines.size(),
                                        blanks == 1 ? "one space" : blanks + " spaces",
                                        last < nearest ? "less" : "more"));
    }

    /** Where a line's first field begins. */
    private static int begin(String line) {
        var front = Pattern.compile(FRONT).matcher(line);
        return front.find() ? front.end() : 0;
    }
}
