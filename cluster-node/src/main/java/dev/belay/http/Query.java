package dev.belay.http;

import dev.belay.http.Problem.Code;
import dev.belay.input.Choice;
import dev.belay.input.PlainText;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * A request's query parameters. Unknown ones are refused: a misspelt {@code kill} must not stop
 * gently.
 */
public record Query(Map<String, List<String>> values) {
    public static Query of(HttpRequest request, String... allowed) {
        var values = request.getUri().query().toMultiMap();
        for (var entry : values.entrySet()) {
            if (!List.of(allowed).contains(entry.getKey())) {
                throw refusal(
                        "Unknown parameter '%s'".formatted(shown(entry.getKey())),
                        allowed.length == 0
                                ? "Remove it; this endpoint takes no parameters."
                                : "Valid parameters: " + String.join(", ", allowed) + ".");
            }
            if (entry.getValue().size() > 1) {
                throw refusal(
                        "Parameter '%s' appears %d times"
                                .formatted(entry.getKey(), entry.getValue().size()),
                        "Specify it only once.");
            }
        }
        return new Query(values);
    }

    public boolean flag(String name, boolean otherwise) {
        var value = text(name);
        return switch (value.orElse(Boolean.toString(otherwise))) {
            // "?kill" alone means true, as in "?kill=true".
            case "true", "" -> true;
            case "false" -> false;
            case String other ->
                    throw refusal(
                            "Parameter '%s' must be true or false, not '%s'"
                                    .formatted(name, shown(other)),
                            "Use %s=true or %s=false.".formatted(name, name));
        };
    }

    /** Reads a parameter that has to be there. */
    public <E extends Enum<E>> E choice(String name, Choice<E> choice) {
        var example = "For example: ?%s=%s".formatted(name, choice.example());
        var given =
                text(name)
                        .orElseThrow(() ->
                                refusal(
                                        "The query parameter '%s' is missing; expected %s"
                                                .formatted(name, choice.expected()),
                                        example));
        return choice.of(given)
                .orElseThrow(() ->
                        refusal(
                                "Parameter '%s' must be %s, not '%s'"
                                        .formatted(name, choice.expected(), shown(given)),
                                example));
    }

    public OptionalLong number(String name, long least, long most) {
        return text(name)
                .map(value -> OptionalLong.of(number(name, value, least, most)))
                .orElse(OptionalLong.empty());
    }

    public static long number(String name, String value, long least, long most) {
        try {
            var number = Long.parseLong(value.strip());
            if (number >= least && number <= most) {
                return number;
            }
        } catch (NumberFormatException e) {
            // Refused below, like a number out of range.
        }
        var range =
                most == Long.MAX_VALUE
                        ? "a whole number of at least " + least
                        : "a whole number from %d to %d".formatted(least, most);
        throw refusal(
                "Parameter '%s' must be %s, not '%s'".formatted(name, range, shown(value)),
                "Specify " + range + ".");
    }

    public Optional<String> text(String name) {
        return Optional.ofNullable(values.get(name)).map(List::getFirst);
    }

    private static ProblemException refusal(String detail, String hint) {
        return new ProblemException(
                Code.INVALID_PARAMETER, detail + ". Nothing was changed.", hint);
    }

    public static String shown(String value) {
        var clean = PlainText.marked(value);
        return clean.length() <= 60 ? clean : clean.substring(0, 60) + "…";
    }
}
