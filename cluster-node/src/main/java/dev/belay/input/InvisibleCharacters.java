package dev.belay.input;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Characters that look like a blank or like nothing, as web pages and word processors have them.
 */
final class InvisibleCharacters {
    private static final String SPACE_RANGES = "\u00A0\u1680\u2000-\u200A\u202F\u205F\u3000";

    private static final Pattern UNICODE_SPACE = Pattern.compile("[" + SPACE_RANGES + "]");

    /**
     * Persian, the scripts of India and emoji need joiners, and Japanese has a wide blank: between
     * letters like theirs these belong to the text.
     */
    private static final String ALLOWED_WITHIN_NON_ASCII = "\u200C\u200D\u3000";

    private static final Pattern INVISIBLE =
            Pattern.compile(
                    "[%1$s\u00AD\u200B-\u200F\u2028-\u202E\u2060-\u2064\uFEFF&&[^%2$s]]|(?<![^\\x00-\\x7F])[%2$s]|[%2$s](?![^\\x00-\\x7F])"
                            .formatted(SPACE_RANGES, ALLOWED_WITHIN_NON_ASCII));

    /** What is in quotes is meant, and nobody reads a comment. */
    private static final Pattern QUOTED_OR_COMMENT =
            Pattern.compile("(?m)\"[^\"\\n]*\"|'[^'\\n]*'|(?<![^\\s])#.*$");

    private InvisibleCharacters() {}

    /** The first of these characters in a text, or an empty text. */
    static String findFirst(String text) {
        var matcher = INVISIBLE.matcher(text);
        return matcher.find() ? matcher.group() : "";
    }

    /** Says in words where in YAML the first of them is that may do harm. */
    static Optional<String> describeFirstInYaml(String yaml) {
        var masked = QUOTED_OR_COMMENT.matcher(yaml).replaceAll(match -> " ".repeat(match.group().length()));
        var matcher = INVISIBLE.matcher(masked);
        return matcher.find()
                ? Optional.of(errorMessage(TextDecoder.lineNumberAt(masked, matcher.start()), matcher.group()))
                : Optional.empty();
    }

    static String errorMessage(int line, String character) {
        return "line %d contains %s, possibly pasted from a web page; %s. If it is intentional, quote the text"
                .formatted(
                        line,
                        describe(character),
                        UNICODE_SPACE.matcher(character).matches()
                                ? "replace it with a regular space"
                                : "remove it");
    }

    /** The text with a name in place of each of them, so that it can be seen. */
    static String makeVisible(String text) {
        return INVISIBLE.matcher(text).replaceAll(match -> "<" + describe(match.group()) + ">");
    }

    private static String describe(String character) {
        return character.equals("\u00A0") || character.equals("\u202F")
                ? "a non-breaking space"
                : "the invisible character U+%04X".formatted(character.codePointAt(0));
    }
}
