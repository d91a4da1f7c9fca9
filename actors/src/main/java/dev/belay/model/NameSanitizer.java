package dev.belay.model;

/**
 * Makes an invalid name safe to quote in an error message, by truncating it and replacing control
 * characters.
 */
final class NameSanitizer {
    private static final int MAX_LENGTH = 60;

    private NameSanitizer() {}

    static String sanitize(String name) {
        var printable = name.replaceAll("[\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}]", "?");
        return printable.length() <= MAX_LENGTH
                ? printable
                : printable.substring(0, MAX_LENGTH) + "…";
    }
}
