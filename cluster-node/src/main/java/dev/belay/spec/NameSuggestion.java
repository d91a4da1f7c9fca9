package dev.belay.spec;

import java.text.Normalizer;
import java.util.Locale;

/** A name that is allowed, and like the one that was not. */
final class NameSuggestion {
    private static final int LONGEST = 31;

    private NameSuggestion() {}

    /**
     * @param prefix stands in front of a name that begins with a digit
     * @return like {@code ; 'rhel65' would do}, or nothing
     */
    static String of(String name, String prefix) {
        var plain =
                Normalizer.normalize(name.replace("ß", "ss"), Normalizer.Form.NFD)
                        .replaceAll("\\p{M}", "")
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^a-z0-9]+", "-")
                        .replaceAll("^-|-$", "");
        if (plain.isEmpty()) {
            return "";
        }
        var whole = Character.isDigit(plain.charAt(0)) ? prefix + "-" + plain : plain;
        var cut = whole.substring(0, Math.min(LONGEST, whole.length())).replaceAll("-$", "");
        return "; '" + cut + "' would be valid";
    }
}
