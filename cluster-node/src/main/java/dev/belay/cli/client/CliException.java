package dev.belay.cli.client;

import dev.belay.model.FieldError;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** Thrown when a command fails. The user sees the message, followed by a hint on what to do. */
public final class CliException extends RuntimeException {
    private final String hint;
    private final transient JsonNode problemDetails;

    public CliException(String message, String hint) {
        this(message, hint, MissingNode.getInstance());
    }

    /**
     * Creates an exception from an API error.
     *
     * @param problemDetails the response body, in RFC 9457 format
     */
    public CliException(String message, String hint, JsonNode problemDetails) {
        super(message);
        this.hint = hint;
        this.problemDetails = problemDetails;
    }

    /**
     * Returns the API's error code, such as {@code name-taken}, or "" if this is not an API error.
     */
    public String code() {
        return problemDetails.path("type").asString("").replace("urn:belay:problem:", "");
    }

    public List<String> invalidFields() {
        return problemDetails.path("faults").findValuesAsString("field");
    }

    public List<FieldError> faults() {
        return problemDetails
                .path("faults")
                .valueStream()
                .map(fault ->
                        new FieldError(
                                fault.path("field").asString(""), fault.path("why").asString("")))
                .toList();
    }

    /** Returns the same error in other words. */
    public CliException withText(String newMessage, String newHint) {
        return new CliException(newMessage, newHint, problemDetails);
    }

    public String hint() {
        return hint;
    }
}
