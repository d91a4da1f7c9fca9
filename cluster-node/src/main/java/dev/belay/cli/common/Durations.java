package dev.belay.cli.common;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;

/** Parses durations in command-line arguments. */
public final class Durations {
    private Durations() {}

    /** Parses the value of {@code --for}. */
    public static Duration parse(CommandSpec spec, String text) {
        return parse(spec, "--for", text);
    }

    public static Duration parse(CommandSpec spec, String option, String text) {
        try {
            return parseDuration(text);
        } catch (ConfigException e) {
            throw new ParameterException(
                    spec.commandLine(),
                    "%s must be a duration such as 90s, 30m or 2h, not '%s'"
                            .formatted(option, text));
        }
    }

    /** Converts the value of {@code --timeout}. */
    public static final class SecondsConverter implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            // Nine digits always fit in an int and cover any realistic timeout.
            if (!text.matches("[0-9]{1,9}") || Integer.parseInt(text) == 0) {
                throw new TypeConversionException(
                        "must be a number of seconds, 1 or more, not '%s'".formatted(text));
            }
            return Integer.parseInt(text);
        }
    }

    /** Converts a duration before now, a date, or a date and time. */
    public static final class PastTimeConverter implements ITypeConverter<Instant> {
        private static final DateTimeFormatter FORMAT =
                new DateTimeFormatterBuilder()
                        .appendPattern("uuuu-MM-dd['T'HH:mm[:ss][XXX]]")
                        .parseDefaulting(ChronoField.HOUR_OF_DAY, 0)
                        .toFormatter(Locale.ROOT)
                        .withZone(ZoneId.systemDefault());

        @Override
        public Instant convert(String text) {
            try {
                return text.matches("[0-9]{1,6} ?[a-z]+")
                        ? Instant.now().minus(parseDuration(text))
                        : Instant.from(FORMAT.parse(text.replace(' ', 'T')));
            } catch (ConfigException | DateTimeException _) {
                throw new TypeConversionException(
                        "must be a duration such as 2h, or a time such as 2027-01-31T08:00, not '%s'"
                                .formatted(text));
            }
        }
    }

    private static Duration parseDuration(String text) {
        return ConfigFactory.empty()
                .withValue("for", ConfigValueFactory.fromAnyRef(text))
                .getDuration("for");
    }
}
