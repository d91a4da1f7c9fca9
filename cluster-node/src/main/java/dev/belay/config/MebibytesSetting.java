package dev.belay.config;

import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Validates a memory size, which must be a plain number of MiB. Operators might write {@code 16G}
 * by mistake, because VM definitions allow units. The error message then suggests the equivalent
 * number.
 */
final class MebibytesSetting implements SettingType {
    private static final Pattern WITH_UNIT =
            Pattern.compile("([0-9]{1,6})\\s*([MGT])(i?B)?", Pattern.CASE_INSENSITIVE);
    private static final SettingType PLAIN_NUMBER =
            new IntegerSetting(Integer.MIN_VALUE, Integer.MAX_VALUE);

    @Override
    public Optional<String> findError(String text) {
        var matcher = WITH_UNIT.matcher(text.strip());
        return matcher.matches()
                ? Optional.of(
                        "the value is in MiB and takes no unit; use %d instead of %s"
                                .formatted(
                                        Long.parseLong(matcher.group(1))
                                                << shiftToMiB(matcher.group(2)),
                                        text.strip()))
                : PLAIN_NUMBER.findError(text);
    }

    private static int shiftToMiB(String unit) {
        return "MGT".indexOf(unit.toUpperCase(Locale.ROOT)) * 10;
    }
}
