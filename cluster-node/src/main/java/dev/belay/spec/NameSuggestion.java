package dev.belay.spec;

import java.text.Normalizer;
import java.util.Locale;

/** Derives a valid name from an invalid one, to suggest it in an error message. */
final class NameSuggestion {
    private static final int MAX_LENGTH = 31;

    private NameSuggestion() {}

    /**
     * Returns a suffix for an error message, such as {@code "; 'web-1' would be valid"}, or "" if
     * there is no suggestion.
     *
     * @param prefix the text to prepend if the name starts with a digit
     */
    static String messageSuffix(String name, String prefix) {
        var normalized =
                Normalizer.normalize(name.replace("ß", "ss"), Normalizer.Form.NFD)
                        .replaceAll("\\p{M}", "")
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^a-z0-9]+", "-")
                        .replaceAll("^-|-$", "");
        if (normalized.isEmpty()) {
            return "";
        }
        var prefixed =
                Character.isDigit(normalized.charAt(0)) ? prefix + "-" + normalized : normalized;
        var truncated =
                prefixed.substring(0, Math.min(MAX_LENGTH, prefixed.length())).replaceAll("-$", "");
        return "; '" + truncated + "' would be valid";
    }
}
