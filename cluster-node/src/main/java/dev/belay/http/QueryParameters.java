package dev.belay.http;

import dev.belay.input.EnumChoice;
import dev.belay.input.PlainText;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * A request's query parameters. {@link #parseAndValidate} rejects unknown parameters, so that a
 * typo is not silently ignored. Handlers that take no parameters call {@link #parseAndValidate}
 * only for this check.
 */
public record QueryParameters(Map<String, List<String>> values) {
    public static QueryParameters parseAndValidate(HttpRequest request, String... allowed) {
        var values = request.getUri().query().toMultiMap();
        for (var entry : values.entrySet()) {
            if (!List.of(allowed).contains(entry.getKey())) {
                throw invalidParameter(
                        "Unknown parameter '%s'".formatted(toDisplayText(entry.getKey())),
                        allowed.length == 0
                                ? "Remove it; this endpoint takes no parameters."
                                : "Valid parameters: " + String.join(", ", allowed) + ".");
            }
            if (entry.getValue().size() > 1) {
                throw invalidParameter(
                        "Parameter '%s' appears %d times"
                                .formatted(entry.getKey(), entry.getValue().size()),
                        "Specify it only once.");
            }
        }
        return new QueryParameters(values);
    }

    public boolean flag(String name, boolean defaultValue) {
        var value = text(name);
        return switch (value.orElse(Boolean.toString(defaultValue))) {
            // A parameter without a value is true: "?kill" means "?kill=true".
            case "true", "" -> true;
            case "false" -> false;
            case String other ->
                    throw invalidParameter(
                            "Parameter '%s' must be true or false, not '%s'"
                                    .formatted(name, toDisplayText(other)),
                            "Use %s=true or %s=false.".formatted(name, name));
        };
    }

    public <E extends Enum<E>> E requiredChoice(String name, EnumChoice<E> options) {
        var example = "For example: ?%s=%s".formatted(name, options.example());
        var value =
                text(name)
                        .orElseThrow(() ->
                                invalidParameter(
                                        "The query parameter '%s' is missing; expected %s"
                                                .formatted(name, options.describeOptions()),
                                        example));
        return options.parse(value)
                .orElseThrow(() ->
                        invalidParameter(
                                "Parameter '%s' must be %s, not '%s'"
                                        .formatted(
                                                name,
                                                options.describeOptions(),
                                                toDisplayText(value)),
                                example));
    }

    public OptionalLong number(String name, long min, long max) {
        return text(name)
                .map(value -> OptionalLong.of(parseNumber(name, value, min, max)))
                .orElse(OptionalLong.empty());
    }

    public static long parseNumber(String name, String value, long min, long max) {
        try {
            var number = Long.parseLong(value.strip());
            if (number >= min && number <= max) {
                return number;
            }
        } catch (NumberFormatException e) {
            // The exception below also covers this case.
        }
        var range =
                max == Long.MAX_VALUE
                        ? "a whole number of at least " + min
                        : "a whole number from %d to %d".formatted(min, max);
        throw invalidParameter(
                "Parameter '%s' must be %s, not '%s'".formatted(name, range, toDisplayText(value)),
                "Specify " + range + ".");
    }

    public Optional<String> text(String name) {
        return Optional.ofNullable(values.get(name)).map(List::getFirst);
    }

    private static ProblemException invalidParameter(String detail, String hint) {
        return ProblemException.invalidParameter(detail + ". Nothing was changed.", hint);
    }

    public static String toDisplayText(String value) {
        var sanitized = PlainText.maskControlCharacters(value);
        return sanitized.length() <= 60 ? sanitized : sanitized.substring(0, 60) + "…";
    }
}
