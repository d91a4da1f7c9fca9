package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.List;

/** Why a command failed, and what to do about it; both for people. */
final class CliException extends RuntimeException {
    private final String hint;
    private final transient JsonNode problem;

    CliException(String message, String hint) {
        this(message, hint, MissingNode.getInstance());
    }

    /**
     * @param problem the API's answer
     */
    CliException(String message, String hint, JsonNode problem) {
        super(message);
        this.hint = hint;
        this.problem = problem;
    }

    /** Returns the API's problem code, like {@code name-taken}; empty for other failures. */
    String code() {
        return problem.path("type").asText().replace("urn:belay:problem:", "");
    }

    /** Returns the fields that the API refused. */
    List<String> fields() {
        return problem.path("faults").findValuesAsText("field");
    }

    String hint() {
        return hint;
    }
}
