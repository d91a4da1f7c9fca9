package dev.belay.input;

import java.util.regex.Pattern;

/**
 * Makes untrusted text safe to print by neutralizing terminal escape sequences and control
 * characters.
 */
public final class PlainText {
    /**
     * Matches escape sequences for colors and cursor movement, and control strings such as window
     * titles.
     */
    private static final Pattern ESCAPES =
            Pattern.compile(
                    "\\x1b(?:\\[[0-?]*[ -/]*[@-~]|[\\]PX^_][^\\x07\\x1b\\n]*(?:\\x07|\\x1b\\\\)?|[ -/]*[0-~])");

    private static final Pattern LINE_END = Pattern.compile("\\r+\\n?|\\n");

    /** Control characters and bidirectional formatting characters. */
    private static final String CONTROL_RANGES = "\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}";

    private static final Pattern CONTROL_EXCEPT_NEWLINE_AND_TAB =
            Pattern.compile("[" + CONTROL_RANGES + "&&[^\\n\\t]]");
    private static final Pattern ANY_CONTROL = Pattern.compile("[" + CONTROL_RANGES + "]");

    private PlainText() {}

    /** Replaces each control character, including line breaks, with a question mark. */
    public static String maskControlCharacters(String text) {
        return ANY_CONTROL.matcher(text).replaceAll("?");
    }

    /**
     * Removes escape sequences and control characters, and returns the last lines of the result.
     * Each line ends with a newline. Trailing blank lines are ignored.
     */
    public static String sanitizedLastLines(String text, int maxLines) {
        var sanitized =
                CONTROL_EXCEPT_NEWLINE_AND_TAB
                        .matcher(normalizeLineEndings(ESCAPES.matcher(text).replaceAll("")))
                        .replaceAll("");
        var lines = sanitized.stripTrailing().lines().toList();
        return String.join(
                "",
                lines.stream()
                        .skip(Math.max(0, lines.size() - maxLines))
                        .map(line -> line + "\n")
                        .toList());
    }

    private static String normalizeLineEndings(String text) {
        return LINE_END.matcher(text).replaceAll("\n");
    }
}
