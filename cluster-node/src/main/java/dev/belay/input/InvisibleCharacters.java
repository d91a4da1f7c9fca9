package dev.belay.input;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Detects Unicode spaces and invisible characters, which are often pasted from web pages and word
 * processors.
 */
final class InvisibleCharacters {
    private static final String SPACE_RANGES = "\u00A0\u1680\u2000-\u200A\u202F\u205F\u3000";

    private static final Pattern UNICODE_SPACE = Pattern.compile("[" + SPACE_RANGES + "]");

    /**
     * Each of these characters is accepted if both of its neighbors are non-ASCII. Persian, Indic
     * scripts and emoji need the zero-width joiner and non-joiner. Japanese needs the wide space.
     */
    private static final String ALLOWED_WITHIN_NON_ASCII = "\u200C\u200D\u3000";

    private static final Pattern INVISIBLE =
            Pattern.compile(
                    "[%1$s\u00AD\u200B-\u200F\u2028-\u202E\u2060-\u2064\uFEFF&&[^%2$s]]|(?<![^\\x00-\\x7F])[%2$s]|[%2$s](?![^\\x00-\\x7F])"
                            .formatted(SPACE_RANGES, ALLOWED_WITHIN_NON_ASCII));

    /**
     * Invisible characters in quotes are assumed to be intentional, and those in comments are
     * harmless.
     */
    private static final Pattern QUOTED_OR_COMMENT =
            Pattern.compile("(?m)\"[^\"\\n]*\"|'[^'\\n]*'|(?<![^\\s])#.*$");

    private InvisibleCharacters() {}

    /** Returns the first invisible character in the text, or an empty string. */
    static String findFirst(String text) {
        var matcher = INVISIBLE.matcher(text);
        return matcher.find() ? matcher.group() : "";
    }

    /** Returns an error message for the first invisible character outside quotes and comments. */
    static Optional<String> describeFirstInYaml(String yaml) {
        var masked =
                QUOTED_OR_COMMENT
                        .matcher(yaml)
                        .replaceAll(match -> " ".repeat(match.group().length()));
        var matcher = INVISIBLE.matcher(masked);
        return matcher.find()
                ? Optional.of(
                        errorMessage(
                                TextDecoder.lineNumberAt(masked, matcher.start()), matcher.group()))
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

    /** Replaces each invisible character with its name. */
    static String makeVisible(String text) {
        return INVISIBLE.matcher(text).replaceAll(match -> "<" + describe(match.group()) + ">");
    }

    private static String describe(String character) {
        return character.equals("\u00A0") || character.equals("\u202F")
                ? "a non-breaking space"
                : "the invisible character U+%04X".formatted(character.codePointAt(0));
    }
}
