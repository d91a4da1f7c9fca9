package dev.belay.cli.common;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import java.time.Duration;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;

/** Parses durations on the command line. */
public final class Durations {
    private Durations() {}

    /** Parses the value of {@code --for}. */
    public static Duration parse(CommandSpec spec, String time) {
        try {
            return ConfigFactory.empty()
                    .withValue("for", ConfigValueFactory.fromAnyRef(time))
                    .getDuration("for");
        } catch (ConfigException e) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--for must be a duration such as 90s, 30m or 2h, not '%s'".formatted(time));
        }
    }

    /** Converts the value of {@code --timeout}. */
    public static final class Seconds implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String word) {
            // Nine digits: any number of seconds that somebody may mean.
            if (!word.matches("[0-9]{1,9}") || Integer.parseInt(word) == 0) {
                throw new TypeConversionException(
                        "must be a number of seconds, 1 or more, not '%s'".formatted(word));
            }
            return Integer.parseInt(word);
        }
    }
}
