package dev.belay.setup;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;

/** This machine's node, which has just been started: asked until it answers as it should. */
final class LocalNodeClient {
    /** A first start takes some seconds, and on a busy machine more. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(200);

    private final ApiClient.SingleRequestClient client = new ApiClient.SingleRequestClient(REQUEST_TIMEOUT, REQUEST_TIMEOUT);
    private final String baseUrl;

    /**
     * @param apiPort of its API on loopback
     */
    LocalNodeClient(int apiPort) {
        baseUrl = "http://127.0.0.1:%d/api/v1".formatted(apiPort);
    }

    /** Repeats a request until it succeeds; empty: it did not in time. */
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
                // It is not up yet.
            }
            Thread.sleep(RETRY_INTERVAL);
        }
        return Optional.empty();
    }
}
