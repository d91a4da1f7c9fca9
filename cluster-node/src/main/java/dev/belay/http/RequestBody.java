package dev.belay.http;

import static java.util.stream.Collectors.joining;

import dev.belay.http.Problem.Code;
import dev.belay.input.DocumentParser;
import dev.belay.input.DocumentParser.Syntax;
import dev.belay.input.FieldReader;
import dev.belay.input.TextDecoder;
import dev.belay.model.FieldError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/** Parses JSON and YAML request bodies. Invalid input causes a {@link ProblemException}. */
public final class RequestBody {
    private static final List<String> YAML_MEDIA_TYPES =
            List.of("application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml");

    private RequestBody() {}

    /**
     * Parses the body as an object, and rejects any field that {@code parser} does not read.
     *
     * @param expectedFields a description of the fields, for error messages
     */
    public static <T> T read(
            HttpEntity.Strict body, String expectedFields, Function<FieldReader, T> parser) {
        var expectedContent = "an object with " + expectedFields;
        var syntax = syntaxOf(body.getContentType());
        var errors = new ArrayList<FieldError>();
        FieldReader fields;
        try {
            fields =
                    new FieldReader(
                            DocumentParser.readObject(
                                    decodeText(body, expectedContent), syntax, expectedFields),
                            "",
                            errors);
        } catch (TextDecoder.UnreadableInputException e) {
            throw malformedBodyError(expectedContent, e.reason());
        }
        var value = parser.apply(fields);
        fields.rejectUnknownFields();
        if (!errors.isEmpty()) {
            throw invalidFieldsError(Code.INVALID_BODY, errors);
        }
        return value;
    }

    public static ProblemException invalidFieldsError(Code code, List<FieldError> errors) {
        return new ProblemException(
                new Problem(
                        code,
                        errors.stream()
                                .map(error -> error.field() + ": " + error.reason())
                                .collect(joining("; ", "", ". Nothing was changed.")),
                        "Correct these fields and try again. For all fields, see GET /api/v1/openapi.yaml.",
                        Map.of("faults", errors)));
    }

    public static Syntax syntaxOf(ContentType type) {
        var mediaType = type.mediaType().mainType() + "/" + type.mediaType().subType();
        if (mediaType.equals("application/json")) {
            return Syntax.JSON;
        }
        if (YAML_MEDIA_TYPES.contains(mediaType)) {
            return Syntax.YAML;
        }
        throw new ProblemException(
                Code.UNSUPPORTED_MEDIA_TYPE,
                "Content-Type must be application/json or application/yaml (got %s). Nothing was changed."
                        .formatted(mediaType.equals("none/none") ? "none" : mediaType),
                "With curl: -H 'Content-Type: application/yaml' --data-binary @spec.yaml");
    }

    public static String decodeText(HttpEntity.Strict body, String expectedContent) {
        try {
            return TextDecoder.decode(body.getData().toArray());
        } catch (TextDecoder.UnreadableInputException e) {
            throw malformedBodyError(expectedContent, e.reason());
        }
    }

    public static ProblemException malformedBodyError(String expectedContent, String reason) {
        return new ProblemException(
                Code.MALFORMED_BODY,
                "Cannot parse the input as %s: %s. Nothing was changed."
                        .formatted(expectedContent, reason),
                "For the expected format, see GET /api/v1/openapi.yaml.");
    }
}
