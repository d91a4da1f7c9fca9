package dev.belay.lab;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The little of a node's HTTP API that the lab itself needs. */
final class LabApi {
    private static final int CONNECT_MILLIS = 500;
    private static final int SHOWN = 160;

    /**
     * @param toConnect how long one node may take to accept a connection
     * @param limit how long it may take to answer
     */
    private record Asker(Duration toConnect, Duration limit) {
        /**
         * Each request has a client of its own. A connection that was kept for the next one would
         * outlive a server that is cut from power, and even the whole lab: the next lab has the
         * same addresses, and would get an order through a connection that it knows nothing of.
         */
        HttpResponse<String> send(HttpRequest request) throws IOException, InterruptedException {
            var client =
                    HttpClient.newBuilder()
                            .version(HttpClient.Version.HTTP_1_1)
                            .connectTimeout(toConnect)
                            .build();
            try {
                return client.send(request, HttpResponse.BodyHandlers.ofString());
            } finally {
                client.shutdownNow();
            }
        }
    }

    private static final Asker QUICK =
            new Asker(Duration.ofMillis(CONNECT_MILLIS), Duration.ofSeconds(1));

    private static final Asker PATIENT = new Asker(Duration.ofSeconds(5), Duration.ofSeconds(10));

    private LabApi() {}

    /** Why a node is not ready, in few words; empty: it has joined and its journal is ready. */
    static Optional<String> whyNotReady(URI api) {
        try {
            var answer = send(QUICK, request(QUICK, api, "/api/v1/health/ready").GET().build());
            return answer.statusCode() == 200 ? Optional.empty() : Optional.of(why(answer));
        } catch (ConnectException e) {
            return Optional.of("not responding yet");
        } catch (HttpTimeoutException e) {
            return Optional.of("not responding");
        } catch (IOException e) {
            return Optional.of("health check failed: " + e.getMessage());
        }
    }

    /** Whether the cluster version has yet to rise. False for a node that requires a token. */
    static boolean isVersionPending(URI api) {
        try {
            var answer = send(QUICK, request(QUICK, api, "/api/v1/cluster/version").GET().build());
            return answer.statusCode() == 200
                    ? body(answer).hasNonNull("next")
                    : !Set.of(401, 404).contains(answer.statusCode());
        } catch (IOException _) {
            return true;
        }
    }

    /** Whether somebody takes connections there, asked in the cheapest way. */
    static boolean isListening(URI api) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(api.getHost(), api.getPort()), CONNECT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static String why(HttpResponse<String> answer) {
        var why = body(answer).path("why").asText("");
        return why.isEmpty()
                ? "HTTP %d: %s".formatted(answer.statusCode(), problem(answer))
                : "not ready: " + why;
    }

    /**
     * What a node says that is not cut off, or else what any other node says; empty: "not found".
     */
    static Optional<JsonNode> get(List<URI> apis, String path) {
        // On a busy machine the one that knows may be late.
        var answer =
                ask(QUICK, apis, path, Method.GET, "", new ArrayList<>())
                        .orElseGet(() -> patiently(apis, path, Method.GET, ""));
        return answer.statusCode() == 404
                ? Optional.empty()
                : Optional.of(parsed(accepted(answer)));
    }

    /** Hands the same request to one node after the other until one takes it up. */
    static JsonNode post(List<URI> apis, String path, JsonNode body) {
        return parsed(accepted(patiently(apis, path, Method.POST, body.toString())));
    }

    /** Like {@link #post}; what is not there counts as deleted. */
    static void delete(List<URI> apis, String path) {
        var answer = patiently(apis, path, Method.DELETE, "");
        if (answer.statusCode() != 404) {
            accepted(answer);
        }
    }

    private enum Method {
        GET,
        POST,
        DELETE
    }

    private static HttpResponse<String> patiently(
            List<URI> apis, String path, Method method, String body) {
        var failures = new ArrayList<String>();
        return ask(PATIENT, apis, path, method, body, failures)
                .orElseThrow(() ->
                        new LabException(
                                "no node accepted the request for "
                                        + path
                                        + ":\n  "
                                        + String.join("\n  ", failures)));
    }

    /**
     * Asks one node after the other.
     *
     * @param failures gets why those that were asked in vain did not answer
     * @return what a node says that is not cut off; else, unless one was late, what another one
     *     last knew
     */
    private static Optional<HttpResponse<String>> ask(
            Asker asker,
            List<URI> apis,
            String path,
            Method method,
            String body,
            List<String> failures) {
        var old = Optional.<HttpResponse<String>>empty();
        boolean isLate = false;
        for (var api : apis) {
            try {
                var answer =
                        send(
                                asker,
                                request(asker, api, path)
                                        .header("Content-Type", "application/json")
                                        .method(
                                                method.name(),
                                                HttpRequest.BodyPublishers.ofString(body))
                                        .build());
                if (answer.statusCode() == 503) {
                    failures.add(api + ": " + shortened(answer));
                } else if (isCurrent(answer)) {
                    return Optional.of(answer);
                } else {
                    old = old.or(() -> Optional.of(answer));
                }
            } catch (ConnectException | HttpConnectTimeoutException e) {
                failures.add(api + ": not responding");
            } catch (IOException e) {
                failures.add(api + ": " + e.getMessage());
                isLate = e instanceof HttpTimeoutException || isLate;
                if (method == Method.POST) {
                    // The request may have been taken up, and another try could carry it out twice.
                    // To delete twice does no harm.
                    break;
                }
            }
        }
        return isLate && asker == QUICK ? Optional.empty() : old;
    }

    /** Whether this is more than what a node that is cut off last knew. */
    private static boolean isCurrent(HttpResponse<String> answer) {
        return answer.headers().firstValue("Belay-Current").filter("false"::equals).isEmpty();
    }

    private static HttpRequest.Builder request(Asker asker, URI api, String path) {
        return HttpRequest.newBuilder(api.resolve(path)).timeout(asker.limit());
    }

    private static HttpResponse<String> send(Asker asker, HttpRequest request) throws IOException {
        try {
            return asker.send(request);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private static HttpResponse<String> accepted(HttpResponse<String> answer) {
        if (answer.statusCode() / 100 == 2) {
            return answer;
        }
        throw new LabException(
                answer.request().method()
                        + " "
                        + answer.uri()
                        + " was rejected ("
                        + answer.statusCode()
                        + "): "
                        + problem(answer)
                        + (answer.statusCode() == 401
                                ? " Lab commands cannot log in. Use belay login and belay vm, or start a new lab."
                                : ""));
    }

    /** What an RFC 9457 problem says, or the body as it is. */
    private static String problem(HttpResponse<String> answer) {
        var body = body(answer);
        var title = body.path("title").asText("");
        var detail = body.path("detail").asText("");
        var text = title + (title.isEmpty() || detail.isEmpty() ? "" : ": ") + detail;
        return text.isEmpty() ? shortened(answer) : text;
    }

    /** The body as JSON; missing when it is none. */
    private static JsonNode body(HttpResponse<String> answer) {
        try {
            return LabStore.JSON.readTree(answer.body());
        } catch (JsonProcessingException e) {
            return MissingNode.getInstance();
        }
    }

    private static String shortened(HttpResponse<String> answer) {
        var text = answer.body().strip().replaceAll("\\s+", " ");
        return text.length() <= SHOWN ? text : text.substring(0, SHOWN) + "…";
    }

    private static JsonNode parsed(HttpResponse<String> answer) {
        try {
            return LabStore.JSON.readTree(answer.body());
        } catch (JsonProcessingException e) {
            throw new LabException(answer.uri() + " did not return JSON: " + shortened(answer), e);
        }
    }
}
