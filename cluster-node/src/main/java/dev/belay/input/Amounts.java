package dev.belay.input;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Parses numbers and sizes from user input. Locale-specific thousands separators are rejected,
 * because they are ambiguous.
 */
public final class Amounts {
    public static final int MAX_DISK_MIB = 64 * 1024 * 1024;

    /**
     * Leading zeros are allowed and do not mean octal. A trailing {@code .0} is allowed because
     * spreadsheets append it.
     */
    private static final Pattern INTEGER = Pattern.compile("([+-]?[0-9]+(?:_[0-9]+)*)(?:\\.0)?");

    private static final Pattern SIZE =
            Pattern.compile("([0-9]+(?:\\.[0-9]{1,2})?) ?([KMGT])(?:I?B?)?");
    private static final String UNITS = "KMGT";

    private static final int MAX_NUMBER_LENGTH = 40;

    public static final String TIME_OF_DAY_REGEX = "([01]?[0-9]|2[0-3]):[0-5][0-9]";

    public static final int MAX_TIME_ZONE_LENGTH = 60;

    private Amounts() {}

    static Optional<BigDecimal> parseInteger(String text) {
        var matcher = INTEGER.matcher(text.strip());
        return text.length() <= MAX_NUMBER_LENGTH && matcher.matches()
                ? Optional.of(new BigDecimal(matcher.group(1).replace("_", "")))
                : Optional.empty();
    }

    /**
     * Parses a size and returns it in MiB, or empty if it is not a whole number of MiB. A number
     * without a unit is in MiB. As in QEMU, units are binary, so {@code 2G}, {@code 2GB} and {@code
     * 2GiB} are equal.
     */
    public static Optional<BigDecimal> parseMebibytes(String text) {
        var matcher = SIZE.matcher(text.strip().toUpperCase(Locale.ROOT));
        if (text.length() > MAX_NUMBER_LENGTH || !matcher.matches()) {
            return parseInteger(text);
        }
        var exponent = UNITS.indexOf(matcher.group(2)) - UNITS.indexOf('M');
        var size = new BigDecimal(matcher.group(1));
        var unitFactor = new BigDecimal(1024);
        var mebibytes =
                exponent < 0 ? size.divide(unitFactor) : size.multiply(unitFactor.pow(exponent));
        return Optional.of(mebibytes).filter(value -> value.stripTrailingZeros().scale() <= 0);
    }
}
