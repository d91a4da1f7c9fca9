package dev.belay.http;

import dev.belay.http.Problem.Code;
import dev.belay.input.Fields;
import dev.belay.input.FileText;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecParser;
import dev.belay.spec.SpecParser.Syntax;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/** What a request's body says, or the problem that says what is wrong with it. */
public final class RequestBody {
    private static final List<String> YAML =
            List.of("application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml");

    private static final String A_SPEC = "a VM specification";

    private RequestBody() {}

    /**
     * @param several whether they came as several documents or as a list; the answer is a list then
     */
    public record Specs(List<VmSpec> all, boolean several) {}

    public static Specs specs(HttpEntity.Strict body) {
        var syntax = syntax(body.getContentType());
        return switch (SpecParser.parse(text(body, A_SPEC), syntax)) {
            case SpecParser.Parsed(var spec) -> new Specs(List.of(spec), false);
            case SpecParser.Several(var specs) -> new Specs(specs, true);
            case SpecParser.Malformed(var why) -> throw malformed(A_SPEC, why);
            case SpecParser.Invalid(var faults) -> throw invalid(Code.INVALID_SPEC, faults);
        };
    }

    /** Whether one of the specifications in the body has a value for that field. */
    public static boolean names(HttpEntity.Strict body, String field) {
        return SpecParser.objects(text(body, A_SPEC), syntax(body.getContentType()))
                .anyMatch(node -> node.hasNonNull(field));
    }

    /**
     * Reads an object's fields; others than those that {@code reader} asks for are refused.
     *
     * @param expected the fields, for people
     */
    public static <T> T read(HttpEntity.Strict body, String expected, Function<Fields, T> reader) {
        var what = "an object with " + expected;
        var syntax = syntax(body.getContentType());
        return switch (SpecParser.tree(text(body, what), syntax, expected)) {
            case SpecParser.Tree(var node) -> {
                var faults = new ArrayList<SpecParser.Fault>();
                var fields = new Fields(node, "", faults);
                var value = reader.apply(fields);
                fields.refuseOthers();
                if (!faults.isEmpty()) {
                    throw invalid(Code.INVALID_BODY, faults);
                }
                yield value;
            }
            case SpecParser.Malformed(var why) -> throw malformed(what, why);
        };
    }

    public static ProblemException invalid(Code code, List<SpecParser.Fault> faults) {
        return new ProblemException(
                new Problem(
                        code,
                        faults.stream()
                                .map(fault -> fault.field() + ": " + fault.why())
                                .collect(Collectors.joining("; ", "", ". Nothing was changed.")),
                        "Correct these fields and try again. For all fields, see GET /api/v1/openapi.yaml.",
                        Map.of("faults", faults)));
    }

    private static Syntax syntax(ContentType type) {
        var media = type.mediaType().mainType() + "/" + type.mediaType().subType();
        if (media.equals("application/json")) {
            return Syntax.JSON;
        }
        if (YAML.contains(media)) {
            return Syntax.YAML;
        }
        throw new ProblemException(
                Code.UNSUPPORTED_MEDIA_TYPE,
                "Content-Type must be application/json or application/yaml (got %s). Nothing was changed."
                        .formatted(media.equals("none/none") ? "none" : media),
                "With curl: -H 'Content-Type: application/yaml' --data-binary @spec.yaml");
    }

    private static String text(HttpEntity.Strict body, String what) {
        try {
            return FileText.of(body.getData().toArray());
        } catch (FileText.Unreadable e) {
            throw malformed(what, e.why());
        }
    }

    private static ProblemException malformed(String what, String why) {
        return new ProblemException(
                Code.MALFORMED_BODY,
                "Cannot parse the input as %s: %s. Nothing was changed.".formatted(what, why),
                "For the expected format, see GET /api/v1/openapi.yaml.");
    }
}
