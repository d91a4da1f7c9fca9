package dev.belay.config;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Validates a duration setting. HOCON reads a number without a unit as milliseconds. For
 * compatibility with earlier Belay versions, such a number is accepted if it is plausible as
 * milliseconds.
 *
 * @param minUnitlessMillis the smallest positive number that is accepted without a unit
 * @param requiresWholeSeconds whether a number without a unit must also be a multiple of 1000. This
 *     rejects 3600, which was probably meant as seconds.
 */
record DurationSetting(long minUnitlessMillis, boolean requiresWholeSeconds)
        implements SettingType {
    private static final Pattern NUMBER_AND_UNIT =
            Pattern.compile("([0-9]{1,12}(?:\\.[0-9]{1,9})?)\\s*(\\p{L}*)");
    private static final String DUMMY_KEY = "span";

    static DurationSetting typicallySeconds() {
        return new DurationSetting(1000, false);
    }

    static DurationSetting typicallyMinutesOrHours() {
        return new DurationSetting(1000, true);
    }

    /** Returns a setting type for durations that may be shorter than a second. */
    static DurationSetting withMinUnitlessMillis(long minUnitlessMillis) {
        return new DurationSetting(minUnitlessMillis, false);
    }

    /** Returns a setting type that also accepts "off". */
    SettingType orOff() {
        return text -> isOff(text) ? Optional.empty() : findError(text);
    }

    static boolean isOff(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "off", "no", "false" -> true;
            default -> false;
        };
    }

    @Override
    public Optional<String> findError(String text) {
        var matcher = NUMBER_AND_UNIT.matcher(text.strip());
        if (!matcher.matches()) {
            return Optional.of("must be a duration such as 30s, not " + ConfigErrors.quote(text));
        }
        var number = matcher.group(1);
        var unit = matcher.group(2);
        if (unit.isEmpty()) {
            return isPlausibleAsMillis(Double.parseDouble(number))
                    ? Optional.empty()
                    : Optional.of(
                            "%s without a unit means milliseconds; use %1$ss".formatted(number));
        }
        return isParsable(text)
                ? Optional.empty()
                : Optional.of(
                        "unknown unit '%s'; use %s%s"
                                .formatted(
                                        unit, number, suggestUnit(unit.toLowerCase(Locale.ROOT))));
    }

    private boolean isPlausibleAsMillis(double number) {
        return number == 0
                || (number >= minUnitlessMillis
                        && !(requiresWholeSeconds
                                && number % Duration.ofSeconds(1).toMillis() != 0));
    }

    private static boolean isParsable(String text) {
        try {
            return !ConfigFactory.parseMap(Map.of(DUMMY_KEY, text))
                    .getDuration(DUMMY_KEY)
                    .isNegative();
        } catch (ConfigException | ArithmeticException _) {
            return false;
        }
    }

    private static String suggestUnit(String unit) {
        if (unit.startsWith("ms") || unit.startsWith("mil")) {
            return "ms";
        }
        return unit.matches("[mhd].*") ? unit.substring(0, 1) : "s";
    }
}
