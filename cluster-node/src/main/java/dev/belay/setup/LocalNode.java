package dev.belay.setup;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;

/** This machine's node, which has just been started: asked until it answers as it should. */
final class LocalNode {
    /** A first start takes some seconds, and on a busy machine more. */
    private static final Duration LIMIT = Duration.ofSeconds(60);

    private static final Duration ANSWER = Duration.ofSeconds(3);
    private static final Duration PAUSE = Duration.ofMillis(200);

    private final ApiClient.Direct client = new ApiClient.Direct(ANSWER, ANSWER);
    private final String api;

    /**
     * @param port of its API on loopback
     */
    LocalNode(int port) {
        api = "http://127.0.0.1:%d/api/v1".formatted(port);
    }

    /** Repeats a request until it succeeds; empty: it did not in time. */
    Optional<JsonNode> answer(String method, String path) throws InterruptedException {
        return answer(method, path, LIMIT);
    }

    Optional<JsonNode> answer(String method, String path, Duration limit)
            throws InterruptedException {
        var end = TimeMark.after(limit);
        while (!end.hasPassed()) {
            try {
                var answer = client.send(method, URI.create(api + path), Optional.empty());
                if (answer.status() / 100 == 2 && !answer.isMalformed()) {
                    return Optional.of(answer.body());
                }
            } catch (IOException _) {
                // It is not up yet.
            }
            Thread.sleep(PAUSE);
        }
        return Optional.empty();
    }
}
