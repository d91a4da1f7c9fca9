package dev.belay.config;

import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** What may be the value of a setting. */
@FunctionalInterface
interface SettingType {
    int MOST_PORTS = 65535;

    /**
     * What is wrong with a value, and what to write instead, in a sentence without its beginning.
     *
     * @param text as in the file, without quotes
     * @return empty: nothing
     */
    Optional<String> fault(String text);

    static SettingType any() {
        return _ -> Optional.empty();
    }

    static SettingType port() {
        return new WholeNumber(1, MOST_PORTS);
    }

    /** Where port 0 means any that is free. */
    static SettingType portOrAny() {
        return new WholeNumber(0, MOST_PORTS);
    }

    static SettingType oneOf(String... words) {
        var all = Set.of(words);
        return text ->
                all.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be %s, not %s"
                                        .formatted(
                                                String.join(" or ", words),
                                                ConfigErrors.shown(text)));
    }

    static SettingType webAddress() {
        return text ->
                text.isEmpty() || text.matches("https?://[^\\s/?#]+([/?#]\\S*)?")
                        ? Optional.empty()
                        : Optional.of(
                                "must be a URL such as \"https://example.org/hook\", not "
                                        + ConfigErrors.shown(text));
    }

    /** Mail addresses, with commas between them. */
    static SettingType mailAddresses() {
        return text ->
                text.isEmpty()
                                || MailAccount.addresses(text).stream()
                                        .allMatch(one ->
                                                one.matches(
                                                        "[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]+@[A-Za-z0-9.-]+"))
                        ? Optional.empty()
                        : Optional.of(
                                "must be email addresses such as \"ops@example.org, boss@example.org\", not "
                                        + ConfigErrors.shown(text));
    }

    static SettingType onOrOff() {
        var all = Set.of("on", "yes", "true", "off", "no", "false");
        return text ->
                all.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be on or off, not %s".formatted(ConfigErrors.shown(text)));
    }

    /** What QEMU takes in small letters only. */
    static SettingType small(String words) {
        var known = Pattern.compile(words, Pattern.CASE_INSENSITIVE);
        return text -> {
            var small = text.toLowerCase(Locale.ROOT);
            return known.matcher(text).matches() && !text.equals(small)
                    ? Optional.of("QEMU does not recognize %s; use %s".formatted(text, small))
                    : Optional.empty();
        };
    }
}
