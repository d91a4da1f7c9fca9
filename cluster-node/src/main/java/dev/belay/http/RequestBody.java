package dev.belay.http;

import dev.belay.http.Problem.Code;
import dev.belay.input.Documents;
import dev.belay.input.Documents.Syntax;
import dev.belay.input.Fields;
import dev.belay.input.FileText;
import dev.belay.model.Fault;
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

    private RequestBody() {}

    /**
     * Reads an object's fields; others than those that {@code reader} asks for are refused.
     *
     * @param expected the fields, for people
     */
    public static <T> T read(HttpEntity.Strict body, String expected, Function<Fields, T> reader) {
        var what = "an object with " + expected;
        var syntax = syntax(body.getContentType());
        var faults = new ArrayList<Fault>();
        Fields fields;
        try {
            fields = new Fields(Documents.object(text(body, what), syntax, expected), "", faults);
        } catch (FileText.Unreadable e) {
            throw malformed(what, e.why());
        }
        var value = reader.apply(fields);
        fields.refuseOthers();
        if (!faults.isEmpty()) {
            throw invalid(Code.INVALID_BODY, faults);
        }
        return value;
    }

    public static ProblemException invalid(Code code, List<Fault> faults) {
        return new ProblemException(
                new Problem(
                        code,
                        faults.stream()
                                .map(fault -> fault.field() + ": " + fault.why())
                                .collect(Collectors.joining("; ", "", ". Nothing was changed.")),
                        "Correct these fields and try again. For all fields, see GET /api/v1/openapi.yaml.",
                        Map.of("faults", faults)));
    }

    public static Syntax syntax(ContentType type) {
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

    public static String text(HttpEntity.Strict body, String what) {
        try {
            return FileText.of(body.getData().toArray());
        } catch (FileText.Unreadable e) {
            throw malformed(what, e.why());
        }
    }

    public static ProblemException malformed(String what, String why) {
        return new ProblemException(
                Code.MALFORMED_BODY,
                "Cannot parse the input as %s: %s. Nothing was changed.".formatted(what, why),
                "For the expected format, see GET /api/v1/openapi.yaml.");
    }
}
