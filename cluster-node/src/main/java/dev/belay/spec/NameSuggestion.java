package dev.belay.spec;

import java.text.Normalizer;
import java.util.Locale;

/** A name that is allowed, and like the one that was not. */
final class NameSuggestion {
    private static final int MAX_LENGTH = 31;

    private NameSuggestion() {}

    /**
     * @param prefix stands in front of a name that begins with a digit
     * @return like {@code ; 'rhel65' would do}, or nothing
     */
    static String of(String name, String prefix) {
        var normalized =
                Normalizer.normalize(name.replace("ß", "ss"), Normalizer.Form.NFD)
                        .replaceAll("\\p{M}", "")
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^a-z0-9]+", "-")
                        .replaceAll("^-|-$", "");
        if (normalized.isEmpty()) {
            return "";
        }
        var prefixed = Character.isDigit(normalized.charAt(0)) ? prefix + "-" + normalized : normalized;
        var truncated = prefixed.substring(0, Math.min(MAX_LENGTH, prefixed.length())).replaceAll("-$", "");
        return "; '" + truncated + "' would be valid";
    }
}
