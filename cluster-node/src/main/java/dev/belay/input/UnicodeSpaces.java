package dev.belay.input;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Characters that look like a blank or like nothing, as web pages and word processors have them.
 */
final class UnicodeSpaces {
    private static final String BLANKS = "\u00A0\u1680\u2000-\u200A\u202F\u205F\u3000";

    private static final Pattern BLANK = Pattern.compile("[" + BLANKS + "]");

    /**
     * Persian, the scripts of India and emoji need joiners, and Japanese has a wide blank: between
     * letters like theirs these belong to the text.
     */
    private static final String OF_SCRIPTS = "\u200C\u200D\u3000";

    private static final Pattern ODD =
            Pattern.compile(
                    "[%1$s\u00AD\u200B-\u200F\u2028-\u202E\u2060-\u2064\uFEFF&&[^%2$s]]|(?<![^\\x00-\\x7F])[%2$s]|[%2$s](?![^\\x00-\\x7F])"
                            .formatted(BLANKS, OF_SCRIPTS));

    /** What is in quotes is meant, and nobody reads a comment. */
    private static final Pattern HARMLESS =
            Pattern.compile("(?m)\"[^\"\\n]*\"|'[^'\\n]*'|(?<![^\\s])#.*$");

    private UnicodeSpaces() {}

    /** The first of these characters in a text, or an empty text. */
    static String in(String text) {
        var found = ODD.matcher(text);
        return found.find() ? found.group() : "";
    }

    /** Says in words where in YAML the first of them is that may do harm. */
    static Optional<String> first(String yaml) {
        var rest = HARMLESS.matcher(yaml).replaceAll(part -> " ".repeat(part.group().length()));
        var found = ODD.matcher(rest);
        return found.find()
                ? Optional.of(told(FileText.line(rest, found.start()), found.group()))
                : Optional.empty();
    }

    static String told(int line, String odd) {
        return "line %d contains %s, possibly pasted from a web page; %s. If it is intentional, quote the text"
                .formatted(
                        line,
                        name(odd),
                        BLANK.matcher(odd).matches()
                                ? "replace it with a regular space"
                                : "remove it");
    }

    /** The text with a name in place of each of them, so that it can be seen. */
    static String shown(String text) {
        return ODD.matcher(text).replaceAll(odd -> "<" + name(odd.group()) + ">");
    }

    private static String name(String odd) {
        return odd.equals("\u00A0") || odd.equals("\u202F")
                ? "a non-breaking space"
                : "the invisible character U+%04X".formatted(odd.codePointAt(0));
    }
}
