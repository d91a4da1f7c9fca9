package dev.belay.job;

import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.model.ByteProgress;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * One update from a long-running job: its progress, a warning, or its outcome. Each update is sent
 * as one line of JSON.
 *
 * @param done whether the job has succeeded
 * @param bytes the progress of the current phase
 * @param result the job-specific fields, such as a backup's directory. Unknown fields are
 *     preserved, so that a newer node's result reaches the client intact.
 */
public record ProgressLine(
        boolean done,
        int percent,
        Optional<ByteProgress> bytes,
        Optional<String> waitingFor,
        Optional<String> error,
        Optional<String> warning,
        ObjectNode result) {
    private static final ObjectMapper JSON = Mappers.PLAIN;
    private static final Optional<String> NONE = Optional.empty();
    private static final List<String> COMMON_FIELDS =
            List.of("done", "percent", "bytes", "totalBytes", "waitingFor", "error", "warning");

    static ProgressLine running(
            int percent, Optional<ByteProgress> bytes, Optional<String> waitingFor) {
        return new ProgressLine(
                false, percent, bytes, waitingFor, NONE, NONE, JSON.createObjectNode());
    }

    public static ProgressLine succeeded(Map<String, ?> result) {
        return new ProgressLine(
                true, 0, Optional.empty(), NONE, NONE, NONE, JSON.valueToTree(result));
    }

    public static ProgressLine failed(String reason) {
        return new ProgressLine(
                false,
                0,
                Optional.empty(),
                NONE,
                Optional.of(reason),
                NONE,
                JSON.createObjectNode());
    }

    public static ProgressLine waiting(String activity) {
        return running(0, Optional.empty(), Optional.of(activity));
    }

    public static ProgressLine ofWarning(String text) {
        return running(0, Optional.empty(), NONE).withWarning(Optional.of(text));
    }

    public ProgressLine withWarning(Optional<String> text) {
        return new ProgressLine(done, percent, bytes, waitingFor, error, text, result);
    }

    public ProgressLine withResult(String field, String value) {
        return new ProgressLine(
                done,
                percent,
                bytes,
                waitingFor,
                error,
                warning,
                result.deepCopy().put(field, value));
    }

    public String server() {
        return result.path("server").asString("");
    }

    public String backupDirectory() {
        return result.path("folder").asString("");
    }

    public List<String> removedBackups() {
        return result.path("removed").valueStream().map(item -> item.asString("")).toList();
    }

    public String summary() {
        return waitingFor
                .map(activity -> "waiting for " + activity)
                .orElseGet(() ->
                        percent
                                + "%"
                                + bytes.filter(progress -> progress.totalBytes() > 0)
                                        .map(progress -> " (this step: " + progress.text() + ")")
                                        .orElse(""));
    }

    public String toJson() {
        var line = JSON.createObjectNode().put("done", done);
        if (!done && error.isEmpty() && warning.isEmpty()) {
            line.put("percent", percent);
        }
        bytes.ifPresent(progress ->
                line.put("bytes", progress.doneBytes()).put("totalBytes", progress.totalBytes()));
        waitingFor.ifPresent(activity -> line.put("waitingFor", activity));
        error.ifPresent(reason -> line.put("error", reason));
        warning.ifPresent(text -> line.put("warning", text));
        return line.setAll(result).toString();
    }

    public static ProgressLine parse(String json) throws IOException {
        var line =
                CheckedJson.read(() -> JSON.readTree(json)) instanceof ObjectNode object
                        ? object
                        : JSON.createObjectNode();
        return new ProgressLine(
                line.path("done").asBoolean(false),
                line.path("percent").asInt(0),
                Optional.ofNullable(line.get("bytes"))
                        .map(bytesDone ->
                                new ByteProgress(
                                        bytesDone.asLong(0), line.path("totalBytes").asLong(0))),
                Optional.ofNullable(line.get("waitingFor")).map(item -> item.asString("")),
                Optional.ofNullable(line.get("error")).map(item -> item.asString("")),
                Optional.ofNullable(line.get("warning")).map(item -> item.asString("")),
                line.deepCopy().remove(COMMON_FIELDS));
    }
}
