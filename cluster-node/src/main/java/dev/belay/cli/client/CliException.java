package dev.belay.cli.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.List;

/** Why a command failed, and what to do about it; both for people. */
public final class CliException extends RuntimeException {
    private final String hint;
    private final transient JsonNode problem;

    public CliException(String message, String hint) {
        this(message, hint, MissingNode.getInstance());
    }

    /**
     * @param problem the API's answer
     */
    public CliException(String message, String hint, JsonNode problem) {
        super(message);
        this.hint = hint;
        this.problem = problem;
    }

    /** Returns the API's problem code, like {@code name-taken}; empty for other failures. */
    public String code() {
        return problem.path("type").asText().replace("urn:belay:problem:", "");
    }

    /** Returns the fields that the API refused. */
    public List<String> invalidFields() {
        return problem.path("faults").findValuesAsText("field");
    }

    public String hint() {
        return hint;
    }
}
