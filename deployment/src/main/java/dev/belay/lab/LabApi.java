package dev.belay.lab;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiClient.SingleRequestClient;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/**
 * A minimal client for the HTTP API of the nodes in a {@link Lab}.
 *
 * <p>The client prefers up-to-date responses to stale responses. A response is stale if its node
 * may have missed recent changes to the cluster's state.
 */
final class LabApi {
    private static final int CONNECT_TIMEOUT_MILLIS = 500;
    private static final int MAX_EXCERPT_LENGTH = 160;

    private static final SingleRequestClient SHORT_TIMEOUT_CLIENT =
            new SingleRequestClient(
                    Duration.ofMillis(CONNECT_TIMEOUT_MILLIS), Duration.ofSeconds(1));

    private static final SingleRequestClient LONG_TIMEOUT_CLIENT =
            new SingleRequestClient(Duration.ofSeconds(5), Duration.ofSeconds(10));

    private LabApi() {}

    static Optional<String> notReadyReason(URI apiUri) {
        try {
            var response =
                    send(SHORT_TIMEOUT_CLIENT, "GET", apiUri.resolve("/api/v1/health/ready"), "");
            return response.status() == 200
                    ? Optional.empty()
                    : Optional.of(describeNotReady(response));
        } catch (ConnectException e) {
            return Optional.of("not responding yet");
        } catch (HttpTimeoutException e) {
            return Optional.of("not responding");
        } catch (IOException e) {
            return Optional.of("health check failed: " + e.getMessage());
        }
    }

    /**
     * Returns whether the cluster version has yet to be upgraded. Returns true if the node is
     * unreachable, and false if it requires authentication.
     */
    static boolean isUpgradePending(URI apiUri) {
        try {
            var response =
                    send(
                            SHORT_TIMEOUT_CLIENT,
                            "GET",
                            apiUri.resolve("/api/v1/cluster/version"),
                            "");
            return response.status() == 200
                    ? response.body().hasNonNull("next")
                    : !Set.of(401, 404).contains(response.status());
        } catch (IOException _) {
            return true;
        }
    }

    /** Checks only that the port accepts connections. This is cheaper than an HTTP request. */
    static boolean isListening(URI apiUri) {
        try (var socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(apiUri.getHost(), apiUri.getPort()),
                    CONNECT_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static String describeNotReady(Response response) {
        var reason = response.body().path("why").asString("");
        return reason.isEmpty()
                ? "HTTP %d: %s".formatted(response.status(), problemText(response))
                : "not ready: " + reason;
    }

    /**
     * Returns the resource, or empty if it is not found. Uses a stale response only as a last
     * resort.
     */
    static Optional<JsonNode> get(List<URI> apiUris, String path) {
        // On a busy machine, the short timeout may expire, so retry with the long timeout.
        var exchange =
                tryEachNode(SHORT_TIMEOUT_CLIENT, apiUris, path, "GET", "", new ArrayList<>())
                        .orElseGet(() -> requestOrThrow(apiUris, path, "GET", ""));
        return exchange.response().status() == 404
                ? Optional.empty()
                : Optional.of(jsonBody(exchange));
    }

    /**
     * Sends the request to each node in turn until a node gives an up-to-date response. Stops early
     * if the outcome of an attempt is unknown.
     */
    static JsonNode post(List<URI> apiUris, String path, JsonNode body) {
        return jsonBody(requestOrThrow(apiUris, path, "POST", body.toString()));
    }

    static JsonNode put(List<URI> apiUris, String path, JsonNode body) {
        return jsonBody(requestOrThrow(apiUris, path, "PUT", body.toString()));
    }

    /** Deletes a resource through any node. A missing resource counts as success. */
    static void delete(List<URI> apiUris, String path) {
        var exchange = requestOrThrow(apiUris, path, "DELETE", "");
        if (exchange.response().status() != 404) {
            requireSuccess(exchange);
        }
    }

    private record Exchange(String method, URI uri, Response response) {}

    private static Exchange requestOrThrow(
            List<URI> apiUris, String path, String method, String body) {
        var failures = new ArrayList<String>();
        return tryEachNode(LONG_TIMEOUT_CLIENT, apiUris, path, method, body, failures)
                .orElseThrow(() ->
                        new LabException(
                                "no node accepted the request for "
                                        + path
                                        + ":\n  "
                                        + String.join("\n  ", failures)));
    }

    /**
     * Sends a request to each node in turn, and returns the first up-to-date response.
     *
     * <p>If there is no such response and a node exceeded the short timeout, returns empty, so that
     * the caller retries with the long timeout. Otherwise, falls back to a stale response.
     *
     * @param failures collects the error of each failed attempt
     */
    private static Optional<Exchange> tryEachNode(
            SingleRequestClient client,
            List<URI> apiUris,
            String path,
            String method,
            String body,
            List<String> failures) {
        var staleExchange = Optional.<Exchange>empty();
        boolean timedOut = false;
        for (var apiUri : apiUris) {
            try {
                var uri = apiUri.resolve(path);
                var response = send(client, method, uri, body);
                var exchange = Optional.of(new Exchange(method, uri, response));
                if (response.status() == 503) {
                    failures.add(apiUri + ": " + excerpt(response));
                    if (method.equals("POST") && excerpt(response).contains("outcome-unknown")) {
                        // This node may have accepted the request too.
                        break;
                    }
                } else if (response.isUpToDate()) {
                    return exchange;
                } else {
                    staleExchange = staleExchange.or(() -> exchange);
                }
            } catch (ConnectException | HttpConnectTimeoutException e) {
                failures.add(apiUri + ": not responding");
            } catch (IOException e) {
                failures.add(apiUri + ": " + e.getMessage());
                timedOut = e instanceof HttpTimeoutException || timedOut;
                if (method.equals("POST")) {
                    // Do not try another node: this node may have accepted the request, and POST is
                    // not idempotent.
                    break;
                }
            }
        }
        return timedOut && client.equals(SHORT_TIMEOUT_CLIENT) ? Optional.empty() : staleExchange;
    }

    private static Response send(SingleRequestClient client, String method, URI uri, String body)
            throws IOException {
        try {
            return client.send(
                    method,
                    uri,
                    Optional.of(new Content("application/json", body.getBytes(UTF_8))));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private static Response requireSuccess(Exchange exchange) {
        int status = exchange.response().status();
        if (status / 100 == 2) {
            return exchange.response();
        }
        var hint =
                status == 401
                        ? " Lab commands cannot log in. Use belay login and belay vm, or start a new lab."
                        : "";
        throw new LabException(
                "%s %s was rejected (%d): %s%s"
                        .formatted(
                                exchange.method(),
                                exchange.uri(),
                                status,
                                problemText(exchange.response()),
                                hint));
    }

    /** Returns the title and detail of an RFC 9457 problem, or else an excerpt of the body. */
    private static String problemText(Response response) {
        var title = response.body().path("title").asString("");
        var detail = response.body().path("detail").asString("");
        var text = title + (title.isEmpty() || detail.isEmpty() ? "" : ": ") + detail;
        return text.isEmpty() ? excerpt(response) : text;
    }

    private static String excerpt(Response response) {
        var text = response.text().strip().replaceAll("\\s+", " ");
        return text.length() <= MAX_EXCERPT_LENGTH
                ? text
                : text.substring(0, MAX_EXCERPT_LENGTH) + "…";
    }

    private static JsonNode jsonBody(Exchange exchange) {
        var response = requireSuccess(exchange);
        if (response.isMalformed()) {
            throw new LabException(exchange.uri() + " did not return JSON: " + excerpt(response));
        }
        return response.body();
    }
}
