package dev.belay.input;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Numbers and sizes as people write them. Separators of thousands differ too much to be guessed.
 */
public final class Amounts {
    public static final int MAX_DISK_MIB = 64 * 1024 * 1024;

    /** Zeros in front mean nothing; spreadsheets add {@code .0}. */
    private static final Pattern INTEGER = Pattern.compile("([+-]?[0-9]+(?:_[0-9]+)*)(?:\\.0)?");

    private static final Pattern SIZE =
            Pattern.compile("([0-9]+(?:\\.[0-9]{1,2})?) ?([KMGT])(?:I?B?)?");
    private static final String UNITS = "KMGT";

    /** A longer text is no number that anybody means. */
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
     * A size in MiB, written with a unit or without. As for QEMU, {@code 2G}, {@code 2GB} and
     * {@code 2GiB} are one.
     */
    static Optional<BigDecimal> parseMebibytes(String text) {
        var matcher = SIZE.matcher(text.strip().toUpperCase(Locale.ROOT));
        if (text.length() > MAX_NUMBER_LENGTH || !matcher.matches()) {
            return parseInteger(text);
        }
        var power = UNITS.indexOf(matcher.group(2)) - UNITS.indexOf('M');
        var size = new BigDecimal(matcher.group(1));
        var unit = new BigDecimal(1024);
        var mebibytes = power < 0 ? size.divide(unit) : size.multiply(unit.pow(power));
        return Optional.of(mebibytes).filter(value -> value.stripTrailingZeros().scale() <= 0);
    }
}
