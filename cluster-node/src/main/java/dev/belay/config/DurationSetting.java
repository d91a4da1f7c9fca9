package dev.belay.config;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A length of time. HOCON's reader takes a number without a unit for milliseconds, and so did
 * Belay, so such a number is refused only where nobody can have meant that.
 *
 * @param plainFrom from how much on a number without a unit may be one of milliseconds
 * @param wholeSeconds whether it then has to be a number of whole seconds: 3600 is an hour to who
 *     writes it
 */
record DurationSetting(long plainFrom, boolean wholeSeconds) implements SettingType {
    private static final Pattern NUMBER_AND_UNIT =
            Pattern.compile("([0-9]{1,12}(?:\\.[0-9]{1,9})?)\\s*(\\p{L}*)");
    private static final String KEY = "span";

    /** For what takes seconds or longer. */
    static DurationSetting ofSeconds() {
        return new DurationSetting(1000, false);
    }

    /** For what takes minutes or hours. */
    static DurationSetting ofHours() {
        return new DurationSetting(1000, true);
    }

    /** For what may be a part of a second. */
    static DurationSetting ofMillis(long plainFrom) {
        return new DurationSetting(plainFrom, false);
    }

    /** The same for a setting that may also be switched off. */
    SettingType orOff() {
        return text -> isOff(text) ? Optional.empty() : fault(text);
    }

    static boolean isOff(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "off", "no", "false" -> true;
            default -> false;
        };
    }

    @Override
    public Optional<String> fault(String text) {
        var parts = NUMBER_AND_UNIT.matcher(text.strip());
        if (!parts.matches()) {
            return Optional.of("must be a duration such as 30s, not " + ConfigErrors.shown(text));
        }
        var number = parts.group(1);
        var unit = parts.group(2);
        if (unit.isEmpty()) {
            return isOfMillis(Double.parseDouble(number))
                    ? Optional.empty()
                    : Optional.of(
                            "%s without a unit means milliseconds; use %1$ss".formatted(number));
        }
        return isKnown(text)
                ? Optional.empty()
                : Optional.of(
                        "unknown unit '%s'; use %s%s"
                                .formatted(unit, number, meant(unit.toLowerCase(Locale.ROOT))));
    }

    private boolean isOfMillis(double number) {
        return number == 0
                || (number >= plainFrom
                        && !(wholeSeconds && number % Duration.ofSeconds(1).toMillis() != 0));
    }

    private static boolean isKnown(String text) {
        try {
            return !ConfigFactory.parseMap(Map.of(KEY, text)).getDuration(KEY).isNegative();
        } catch (ConfigException | ArithmeticException _) {
            return false;
        }
    }

    private static String meant(String unit) {
        if (unit.startsWith("ms") || unit.startsWith("mil")) {
            return "ms";
        }
        return unit.matches("[mhd].*") ? unit.substring(0, 1) : "s";
    }
}
