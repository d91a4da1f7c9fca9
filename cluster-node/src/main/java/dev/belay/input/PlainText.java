package dev.belay.input;

import java.util.regex.Pattern;

/** What somebody else wrote, without what a terminal would obey. */
public final class PlainText {
    /**
     * Escape sequences: colours, movements of the cursor, and titles and other strings up to their
     * end.
     */
    private static final Pattern ESCAPES =
            Pattern.compile(
                    "\\x1b(?:\\[[0-?]*[ -/]*[@-~]|[\\]PX^_][^\\x07\\x1b\\n]*(?:\\x07|\\x1b\\\\)?|[ -/]*[0-~])");

    private static final Pattern LINE_END = Pattern.compile("\\r+\\n?|\\n");

    /** Control characters, and those that turn the direction of what follows. */
    private static final String CONTROL_RANGES = "\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}";

    private static final Pattern CONTROL_EXCEPT_NEWLINE_AND_TAB = Pattern.compile("[" + CONTROL_RANGES + "&&[^\\n\\t]]");
    private static final Pattern ANY_CONTROL = Pattern.compile("[" + CONTROL_RANGES + "]");

    private PlainText() {}

    /** The text in one line, with a mark in place of each control character. */
    public static String maskControlCharacters(String text) {
        return ANY_CONTROL.matcher(text).replaceAll("?");
    }

    /** The last lines, each with its end. Empty lines after the last word count for nothing. */
    public static String lastLines(String text, int maxLines) {
        var sanitized = CONTROL_EXCEPT_NEWLINE_AND_TAB.matcher(normalizeLineEndings(ESCAPES.matcher(text).replaceAll(""))).replaceAll("");
        var lines = sanitized.stripTrailing().lines().toList();
        return String.join(
                "",
                lines.stream().skip(Math.max(0, lines.size() - maxLines)).map(line -> line + "\n").toList());
    }

    private static String normalizeLineEndings(String text) {
        return LINE_END.matcher(text).replaceAll("\n");
    }
}
