package dev.belay.config;

import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** What may be the value of a setting. */
@FunctionalInterface
interface SettingType {
    int MAX_PORT = 65535;

    /**
     * What is wrong with a value, and what to write instead, in a sentence without its beginning.
     *
     * @param text as in the file, without quotes
     * @return empty: nothing
     */
    Optional<String> validate(String text);

    static SettingType any() {
        return _ -> Optional.empty();
    }

    static SettingType port() {
        return new IntegerSetting(1, MAX_PORT);
    }

    /** Where port 0 means any that is free. */
    static SettingType portOrAuto() {
        return new IntegerSetting(0, MAX_PORT);
    }

    static SettingType oneOf(String... choices) {
        var allowed = Set.of(choices);
        return text ->
                allowed.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be %s, not %s"
                                        .formatted(
                                                String.join(" or ", choices),
                                                ConfigErrors.quote(text)));
    }

    static SettingType httpUrl() {
        return text ->
                text.isEmpty() || text.matches("https?://[^\\s/?#]+([/?#]\\S*)?")
                        ? Optional.empty()
                        : Optional.of(
                                "must be a URL such as \"https://example.org/hook\", not "
                                        + ConfigErrors.quote(text));
    }

    /** Mail addresses, with commas between them. */
    static SettingType mailAddresses() {
        return text ->
                text.isEmpty()
                                || MailAccount.splitAddresses(text).stream()
                                        .allMatch(address ->
                                                address.matches(
                                                        "[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]+@[A-Za-z0-9.-]+"))
                        ? Optional.empty()
                        : Optional.of(
                                "must be email addresses such as \"ops@example.org, boss@example.org\", not "
                                        + ConfigErrors.quote(text));
    }

    static SettingType onOrOff() {
        var allowed = Set.of("on", "yes", "true", "off", "no", "false");
        return text ->
                allowed.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be on or off, not %s".formatted(ConfigErrors.quote(text)));
    }

    /** What QEMU takes in small letters only. */
    static SettingType lowerCaseIfMatches(String regex) {
        var knownValues = Pattern.compile(regex, Pattern.CASE_INSENSITIVE);
        return text -> {
            var lowerCase = text.toLowerCase(Locale.ROOT);
            return knownValues.matcher(text).matches() && !text.equals(lowerCase)
                    ? Optional.of("QEMU does not recognize %s; use %s".formatted(text, lowerCase))
                    : Optional.empty();
        };
    }
}
