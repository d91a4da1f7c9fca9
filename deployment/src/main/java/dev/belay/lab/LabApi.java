package dev.belay.lab;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiClient.Direct;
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

/** The little of a node's HTTP API that the lab itself needs. */
final class LabApi {
    private static final int CONNECT_MILLIS = 500;
    private static final int SHOWN = 160;

    private static final Direct QUICK =
            new Direct(Duration.ofMillis(CONNECT_MILLIS), Duration.ofSeconds(1));

    private static final Direct PATIENT = new Direct(Duration.ofSeconds(5), Duration.ofSeconds(10));

    private LabApi() {}

    /** Why a node is not ready, in few words; empty: it has joined and its journal is ready. */
    static Optional<String> whyNotReady(URI api) {
        try {
            var answer = send(QUICK, "GET", api.resolve("/api/v1/health/ready"), "");
            return answer.status() == 200 ? Optional.empty() : Optional.of(why(answer));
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
            var answer = send(QUICK, "GET", api.resolve("/api/v1/cluster/version"), "");
            return answer.status() == 200
                    ? answer.body().hasNonNull("next")
                    : !Set.of(401, 404).contains(answer.status());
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

    private static String why(Answer answer) {
        var why = answer.body().path("why").asText("");
        return why.isEmpty()
                ? "HTTP %d: %s".formatted(answer.status(), problem(answer))
                : "not ready: " + why;
    }

    /**
     * What a node says that is not cut off, or else what any other node says; empty: "not found".
     */
    static Optional<JsonNode> get(List<URI> apis, String path) {
        // On a busy machine the one that knows may be late.
        var reply =
                ask(QUICK, apis, path, "GET", "", new ArrayList<>())
                        .orElseGet(() -> patiently(apis, path, "GET", ""));
        return reply.answer().status() == 404 ? Optional.empty() : Optional.of(parsed(reply));
    }

    /** Hands the same request to one node after the other until one takes it up. */
    static JsonNode post(List<URI> apis, String path, JsonNode body) {
        return parsed(patiently(apis, path, "POST", body.toString()));
    }

    /** Like {@link #post}; what is not there counts as deleted. */
    static void delete(List<URI> apis, String path) {
        var reply = patiently(apis, path, "DELETE", "");
        if (reply.answer().status() != 404) {
            accepted(reply);
        }
    }

    /** An answer, and the request that it belongs to. */
    private record Reply(String method, URI uri, Answer answer) {}

    private static Reply patiently(List<URI> apis, String path, String method, String body) {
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
    private static Optional<Reply> ask(
            Direct client,
            List<URI> apis,
            String path,
            String method,
            String body,
            List<String> failures) {
        var old = Optional.<Reply>empty();
        boolean isLate = false;
        for (var api : apis) {
            try {
                var uri = api.resolve(path);
                var answer = send(client, method, uri, body);
                var reply = Optional.of(new Reply(method, uri, answer));
                if (answer.status() == 503) {
                    failures.add(api + ": " + shortened(answer));
                } else if (answer.current()) {
                    return reply;
                } else {
                    old = old.or(() -> reply);
                }
            } catch (ConnectException | HttpConnectTimeoutException e) {
                failures.add(api + ": not responding");
            } catch (IOException e) {
                failures.add(api + ": " + e.getMessage());
                isLate = e instanceof HttpTimeoutException || isLate;
                if (method.equals("POST")) {
                    // The request may have been taken up, and another try could carry it out twice.
                    // To delete twice does no harm.
                    break;
                }
            }
        }
        return isLate && client.equals(QUICK) ? Optional.empty() : old;
    }

    private static Answer send(Direct client, String method, URI uri, String body)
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

    private static Answer accepted(Reply reply) {
        int status = reply.answer().status();
        if (status / 100 == 2) {
            return reply.answer();
        }
        var hint =
                status == 401
                        ? " Lab commands cannot log in. Use belay login and belay vm, or start a new lab."
                        : "";
        throw new LabException(
                "%s %s was rejected (%d): %s%s"
                        .formatted(
                                reply.method(),
                                reply.uri(),
                                status,
                                problem(reply.answer()),
                                hint));
    }

    /** What an RFC 9457 problem says, or the body as it is. */
    private static String problem(Answer answer) {
        var title = answer.body().path("title").asText("");
        var detail = answer.body().path("detail").asText("");
        var text = title + (title.isEmpty() || detail.isEmpty() ? "" : ": ") + detail;
        return text.isEmpty() ? shortened(answer) : text;
    }

    private static String shortened(Answer answer) {
        var text = answer.text().strip().replaceAll("\\s+", " ");
        return text.length() <= SHOWN ? text : text.substring(0, SHOWN) + "…";
    }

    private static JsonNode parsed(Reply reply) {
        var answer = accepted(reply);
        if (answer.isMalformed()) {
            throw new LabException(reply.uri() + " did not return JSON: " + shortened(answer));
        }
        return answer.body();
    }
}
