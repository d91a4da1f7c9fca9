package dev.belay.job;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.model.ByteCount;
import java.util.List;
import java.util.Optional;

/**
 * One line of the progress stream of a backup or an image import.
 *
 * @param text the line as it came
 * @param bytes the progress of the current phase
 * @param name the imported image
 * @param folder the new backup's directory
 * @param removed the older backups that were removed
 */
public record Progress(
        String text,
        boolean done,
        int percent,
        Optional<ByteCount> bytes,
        Optional<String> waitingFor,
        Optional<String> error,
        Optional<String> warning,
        String server,
        String name,
        String folder,
        String mountPoint,
        String fileSystem,
        List<String> removed) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Describes the progress to a user. */
    public String summary() {
        return waitingFor
                .map(what -> "waiting for " + what)
                .orElseGet(() ->
                        percent
                                + "%"
                                + bytes.filter(count -> count.total() > 0)
                                        .map(count -> " (this step: " + count.text() + ")")
                                        .orElse(""));
    }

    public static Progress parse(String text) throws JsonProcessingException {
        var line = JSON.readTree(text);
        return new Progress(
                text,
                line.path("done").asBoolean(),
                line.path("percent").asInt(),
                Optional.ofNullable(line.get("bytes"))
                        .map(done ->
                                new ByteCount(done.asLong(), line.path("totalBytes").asLong())),
                Optional.ofNullable(line.get("waitingFor")).map(JsonNode::asText),
                Optional.ofNullable(line.get("error")).map(JsonNode::asText),
                Optional.ofNullable(line.get("warning")).map(JsonNode::asText),
                line.path("server").asText(),
                line.path("name").asText(),
                line.path("folder").asText(),
                line.path("mountPoint").asText(),
                line.path("fileSystem").asText(),
                line.path("removed").valueStream().map(JsonNode::asText).toList());
    }
}
