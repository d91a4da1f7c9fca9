package dev.belay.lab;

import static java.util.stream.Collectors.joining;

import dev.belay.lab.Lab.Direction;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses the argument values of {@code belay lab}, such as lowercase enum names and durations. */
final class LabConverters {
    private static final Pattern DURATION_PATTERN = Pattern.compile("([+-]?)(\\d{1,9})(ms|s|m|h)");
    private static final Pattern BYTE_COUNT_PATTERN =
            Pattern.compile("(\\d{1,15})|(\\d{1,9})([KMG])");

    private LabConverters() {}

    static <E extends Enum<E>> E parseEnum(Class<E> type, String text) {
        for (var value : type.getEnumConstants()) {
            if (label(value).equalsIgnoreCase(text)) {
                return value;
            }
        }
        throw new TypeConversionException(
                "'"
                        + text
                        + "' is not one of "
                        + Arrays.stream(type.getEnumConstants())
                                .map(LabConverters::label)
                                .collect(joining(", ")));
    }

    private static String label(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    static Duration parseDuration(String text) {
        if (text.equals("0")) {
            return Duration.ZERO;
        }
        var matcher = DURATION_PATTERN.matcher(text);
        if (!matcher.matches()) {
            throw new TypeConversionException(
                    "'"
                            + text
                            + "' is not a valid duration: use a number followed by ms, s, m or h, such as 90s");
        }
        var number = Long.parseLong(matcher.group(2));
        var magnitude =
                switch (matcher.group(3)) {
                    case "ms" -> Duration.ofMillis(number);
                    case "s" -> Duration.ofSeconds(number);
                    case "m" -> Duration.ofMinutes(number);
                    default -> Duration.ofHours(number);
                };
        return matcher.group(1).equals("-") ? magnitude.negated() : magnitude;
    }

    static final class PositiveIntConverter implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            if (!text.matches("[0-9]{1,9}") || Integer.parseInt(text) == 0) {
                throw new TypeConversionException("must be a positive integer, not '" + text + "'");
            }
            return Integer.valueOf(text);
        }
    }

    static final class ByteCountConverter implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            var matcher = BYTE_COUNT_PATTERN.matcher(text.toUpperCase(Locale.ROOT));
            if (!matcher.matches()) {
                throw new TypeConversionException(
                        "'" + text + "' is not a number of bytes, such as 512, 4K, 8M or 1G");
            }
            return matcher.group(1) != null
                    ? Long.parseLong(text)
                    : Long.parseLong(matcher.group(2))
                            << (10 * (1 + "KMG".indexOf(matcher.group(3))));
        }
    }

    static final class DiskDamageConverter implements ITypeConverter<DiskDamage> {
        @Override
        public DiskDamage convert(String text) {
            return parseEnum(DiskDamage.class, text);
        }
    }

    static final class LevelConverter implements ITypeConverter<String> {
        @Override
        public String convert(String text) {
            if (!List.of("restart", "component", "system")
                    .contains(text.toLowerCase(Locale.ROOT))) {
                throw new TypeConversionException(
                        "must be restart, component or system, not '" + text + "'");
            }
            return text;
        }
    }

    static final class DirectionConverter implements ITypeConverter<Direction> {
        @Override
        public Direction convert(String text) {
            return parseEnum(Direction.class, text);
        }
    }

    static final class ComponentConverter implements ITypeConverter<ComponentFault.Component> {
        @Override
        public ComponentFault.Component convert(String text) {
            return parseEnum(ComponentFault.Component.class, text);
        }
    }

    static final class PowerConverter implements ITypeConverter<FaultCommands.Switch.Power> {
        @Override
        public FaultCommands.Switch.Power convert(String text) {
            return parseEnum(FaultCommands.Switch.Power.class, text);
        }
    }

    static final class LinkFaultConverter implements ITypeConverter<LinkFault> {
        @Override
        public LinkFault convert(String text) {
            return parseEnum(LinkFault.class, text);
        }
    }

    static final class DurationConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return parseDuration(text);
        }
    }

    static final class DiskConverter implements ITypeConverter<TestVm.Disk> {
        @Override
        public TestVm.Disk convert(String text) {
            return parseEnum(TestVm.Disk.class, text);
        }
    }

    static final class FenceBehaviorConverter implements ITypeConverter<FenceBehavior> {
        @Override
        public FenceBehavior convert(String text) {
            return parseEnum(FenceBehavior.class, text);
        }
    }
}
