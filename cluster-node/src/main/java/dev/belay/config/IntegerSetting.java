package dev.belay.config;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Checks that a setting is an integer within a range. Without this check, HOCON would silently
 * truncate a fraction.
 */
record IntegerSetting(long min, long max) implements SettingType {
    private static final Pattern INTEGER = Pattern.compile("-?[0-9]{1,18}");
    private static final Pattern WITH_THOUSANDS_SEPARATORS =
            Pattern.compile("([0-9]{1,3})((?:[.,_' ][0-9]{3})+)");

    @Override
    public Optional<String> findError(String text) {
        if (INTEGER.matcher(text.strip()).matches()) {
            long number = Long.parseLong(text.strip());
            return number >= min && number <= max
                    ? Optional.empty()
                    : Optional.of("must be between %d and %d, not %d".formatted(min, max, number));
        }
        var separatorMatcher = WITH_THOUSANDS_SEPARATORS.matcher(text.strip());
        return Optional.of(
                "must be an integer, not %s%s"
                        .formatted(
                                ConfigErrors.quote(text),
                                separatorMatcher.matches()
                                        ? "; use " + text.strip().replaceAll("[^0-9]", "")
                                        : ""));
    }
}
