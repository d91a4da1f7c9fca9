package dev.belay.model;

/** How a refused name is quoted in an error: short and without what a terminal would obey. */
final class NameSanitizer {
    private static final int MAX_LENGTH = 60;

    private NameSanitizer() {}

    static String sanitize(String name) {
        var printable = name.replaceAll("[\\p{Cc}\\x{202a}-\\x{202e}\\x{2066}-\\x{2069}]", "?");
        return printable.length() <= MAX_LENGTH ? printable : printable.substring(0, MAX_LENGTH) + "…";
    }
}
