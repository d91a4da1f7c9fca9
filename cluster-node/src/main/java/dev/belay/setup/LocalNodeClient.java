package dev.belay.setup;

import dev.belay.cli.client.ApiClient;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/** Calls the API of a local node that has just been started and may not be responding yet. */
final class LocalNodeClient {
    /** The first start takes several seconds, and longer on a busy machine. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(200);

    private final ApiClient.SingleRequestClient client =
            new ApiClient.SingleRequestClient(REQUEST_TIMEOUT, REQUEST_TIMEOUT);
    private final String baseUrl;

    LocalNodeClient(int apiPort) {
        baseUrl = "http://127.0.0.1:%d/api/v1".formatted(apiPort);
    }

    /** Repeats a request until it succeeds. Returns the response body, or empty on timeout. */
    Optional<JsonNode> requestWithRetry(String method, String path) throws InterruptedException {
        return requestWithRetry(method, path, STARTUP_TIMEOUT);
    }

    Optional<JsonNode> requestWithRetry(String method, String path, Duration timeout)
            throws InterruptedException {
        var deadline = TimeMark.after(timeout);
        while (!deadline.hasPassed()) {
            try {
                var response = client.send(method, URI.create(baseUrl + path), Optional.empty());
                if (response.status() / 100 == 2 && !response.isMalformed()) {
                    return Optional.of(response.body());
                }
            } catch (IOException _) {
                // The node is not listening yet.
            }
            Thread.sleep(RETRY_INTERVAL);
        }
        return Optional.empty();
    }
}
