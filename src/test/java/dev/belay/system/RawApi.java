package dev.belay.system;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Sends raw HTTP requests to a node of a test cluster, for cases that {@link Lab} does not support.
 */
final class RawApi {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    record Response(int status, JsonNode body) {
        String errorText() {
            return body.path("detail").asString() + " " + body.path("errors");
        }
    }

    private RawApi() {}

    static Response call(Lab lab, String method, String path, String jsonBody) {
        return call(lab.apiUris().getFirst(), method, path, jsonBody);
    }

    static Response call(URI apiUri, String method, String path, String jsonBody) {
        var response = send(apiUri, method, path, jsonBody);
        return new Response(
                response.statusCode(),
                response.body().isEmpty() ? JSON.nullNode() : JSON.readTree(response.body()));
    }

    static String getText(Lab lab, String path) {
        return send(lab.apiUris().getFirst(), "GET", path, "").body();
    }

    /** Returns the time on the node's own clock, with a resolution of one second. */
    static Instant nodeTime(URI apiUri) {
        var date =
                send(apiUri, "GET", "/health/live", "").headers().firstValue("Date").orElseThrow();
        return DateTimeFormatter.RFC_1123_DATE_TIME.parse(date, Instant::from);
    }

    private static HttpResponse<String> send(
            URI apiUri, String method, String path, String jsonBody) {
        // Each request uses a new client, because a pooled connection breaks silently when the node
        // loses power.
        try (var client = HttpClient.newBuilder().connectTimeout(Duration.ofSeconds(5)).build()) {
            var request =
                    HttpRequest.newBuilder(apiUri.resolve(path))
                            .timeout(Duration.ofSeconds(20))
                            .header("Content-Type", "application/json")
                            .method(
                                    method,
                                    jsonBody.isEmpty()
                                            ? BodyPublishers.noBody()
                                            : BodyPublishers.ofString(jsonBody))
                            .build();
            return client.send(request, BodyHandlers.ofString());
        } catch (IOException e) {
            throw new IllegalStateException(method + " " + path + " failed: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }
}
