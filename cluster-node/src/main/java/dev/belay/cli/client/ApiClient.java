package dev.belay.cli.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.belay.input.Mappers;
import dev.belay.os.TimeMark;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.net.http.WebSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;

/**
 * Asks the nodes in turn until one answers. A change is never sent to a second node unless the
 * first one certainly did not get it: it could be carried out twice.
 */
public final class ApiClient implements AutoCloseable {
    public static final ObjectMapper MAPPER = Mappers.PLAIN;

    /** The statuses of a node that cannot answer now, or not so many requests; another node may. */
    private static final Set<Integer> BUSY = Set.of(429, 503);

    /** As long as there are other nodes to ask. */
    private static final Duration HASTE = Duration.ofSeconds(1);

    /** Of HTTPS the handshake is part of it, and the first one keeps a busy server calculating. */
    private static final Duration PATIENCE = Duration.ofSeconds(5);

    /** The pause before a node that is starting is asked again. */
    private static final Duration STARTING = Duration.ofMillis(300);

    /** Longer than the longest answer that the API allows itself. */
    private static final Duration ANSWER = Duration.ofSeconds(40);

    /**
     * No time limit, for answers that never end: from JDK 26 on, a request's time-out ends its
     * answer, too, however much still comes.
     */
    static final Duration ENDLESS = Duration.ZERO;

    private final HttpClient http;
    private final Optional<String> token;

    /**
     * The node that answered last comes first, so that one that is off costs its time only once.
     */
    private final List<URI> nodes;

    /**
     * @param token the one that all these nodes ask for
     * @param trust whose certificates are trusted, for nodes with an https address
     */
    public ApiClient(List<URI> nodes, Optional<String> token, Optional<SSLContext> trust) {
        this.nodes = new CopyOnWriteArrayList<>(nodes);
        this.token = token;
        this.http = http(connecting(nodes.size() > 1, trust.isPresent()), trust);
    }

    private static HttpClient http(Duration connectTimeout, Optional<SSLContext> trust) {
        var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
        trust.ifPresent(builder::sslContext);
        return builder.connectTimeout(connectTimeout).build();
    }

    /**
     * Sends a request to one address, without a token, and leaves retries and errors to the caller.
     * Each request has its own connection: a kept one could outlive the node, and reach its
     * successor.
     */
    public record Direct(Duration connectTimeout, Duration timeout, Optional<SSLContext> trust) {
        public Direct(Duration connectTimeout, Duration timeout) {
            this(connectTimeout, timeout, Optional.empty());
        }

        public Answer get(URI uri) throws IOException, InterruptedException {
            return send("GET", uri, Optional.empty());
        }

        public Answer send(String method, URI uri, Optional<Content> content)
                throws IOException, InterruptedException {
            var request = request(uri, method, content, timeout, Optional.empty());
            var client = http(connectTimeout, trust);
            try {
                var response = client.send(request, BodyHandlers.ofString());
                return Answer.of(response.statusCode(), response.body(), isCurrent(response));
            } finally {
                client.shutdownNow();
            }
        }
    }

    static Duration connecting(boolean hasOthers, boolean isSecure) {
        return hasOthers && !isSecure ? HASTE : PATIENCE;
    }

    /**
     * @param text the answer as it came
     * @param body the same, parsed; missing if it is empty or not JSON
     * @param current false: only what the node last knew; it may be cut off from those that decide
     */
    public record Answer(int status, String text, JsonNode body, boolean current) {
        private static Answer of(int status, String text, boolean current) {
            try {
                return new Answer(status, text, MAPPER.readTree(text), current);
            } catch (JsonProcessingException _) {
                return new Answer(status, text, MissingNode.getInstance(), current);
            }
        }

        public boolean isMalformed() {
            return body.isMissingNode() && !text.isBlank();
        }
    }

    public Answer get(String path) throws InterruptedException {
        var answer = answer(send("GET", path, Optional.empty(), ANSWER, BodyHandlers.ofString()));
        return good(answer);
    }

    /** Like {@link #get}, but empty when there is no such thing. */
    public Optional<Answer> find(String path) throws InterruptedException {
        var answer = answer(send("GET", path, Optional.empty(), ANSWER, BodyHandlers.ofString()));
        return answer.status() == 404 ? Optional.empty() : Optional.of(good(answer));
    }

    /** Asks once, and waits for nobody who is starting; empty: no node answers. */
    public Optional<Answer> look(String path) throws InterruptedException {
        var tried = new ArrayList<String>();
        var response = ask("GET", path, Optional.empty(), ANSWER, BodyHandlers.ofString(), tried);
        return response.map(ApiClient::answer);
    }

    /** From now on asks another node first. False: there is no other. */
    public boolean askAnother() {
        if (nodes.size() < 2) {
            return false;
        }
        nodes.add(nodes.removeFirst());
        return true;
    }

    public Answer change(String method, String path) throws InterruptedException {
        return good(answer(send(method, path, Optional.empty(), ANSWER, BodyHandlers.ofString())));
    }

    public Answer post(String path, JsonNode body) throws InterruptedException {
        return send("POST", path, Content.json(body));
    }

    public Answer send(String method, String path, Content content) throws InterruptedException {
        return good(
                answer(send(method, path, Optional.of(content), ANSWER, BodyHandlers.ofString())));
    }

    /**
     * Who has logged in.
     *
     * @param word lets them in from now on
     */
    public record Arrival(JsonNode body, String word) {}

    /** Shows a password once. The word comes as a cookie, as browsers get it. */
    public Arrival logIn(Content content) throws InterruptedException {
        var response =
                send("POST", "/session", Optional.of(content), ANSWER, BodyHandlers.ofString());
        var body = good(answer(response)).body();
        var word =
                response.headers()
                        .firstValue("Set-Cookie")
                        .map(cookie -> cookie.replaceFirst("^[^=]*=", "").replaceFirst(";.*", ""))
                        .orElse("");
        return new Arrival(body, word);
    }

    /** The body of a request. */
    public record Content(String type, byte[] bytes) {
        public static Content json(JsonNode body) {
            return new Content(
                    "application/json", body.toString().getBytes(StandardCharsets.UTF_8));
        }
    }

    /** A text, and the server that it comes from. */
    public record Text(String text, Optional<String> server) {}

    public Text text(String path) throws InterruptedException {
        var response = send("GET", path, Optional.empty(), ANSWER, BodyHandlers.ofString());
        if (response.statusCode() >= 400) {
            good(answer(response));
        }
        return new Text(response.body(), response.headers().firstValue("Belay-Server"));
    }

    /** An answer that is no text. */
    public byte[] bytes(String path) throws InterruptedException {
        var response = send("GET", path, Optional.empty(), ANSWER, BodyHandlers.ofByteArray());
        if (response.statusCode() >= 400) {
            check(response.statusCode(), response.body());
        }
        return response.body();
    }

    /** Opens a WebSocket at the first node that lets us. */
    public WebSocket talk(String path, WebSocket.Listener listener) throws InterruptedException {
        for (var node : nodes) {
            var builder = http.newWebSocketBuilder().connectTimeout(ANSWER);
            token.ifPresent(word -> builder.header("Authorization", "Bearer " + word));
            // ws for http, wss for https
            var uri = URI.create(url(node, path).replaceFirst("^http", "ws"));
            try {
                return builder.buildAsync(uri, listener).get();
            } catch (ExecutionException e) {
                // The next node may do better; if none does, a plain question tells why.
            }
        }
        get(path);
        throw new CliException(
                "Cannot open a WebSocket connection to any node.",
                "Check whether a proxy is blocking WebSockets.");
    }

    /** Opens an endless answer; the caller closes it. */
    public BufferedReader lines(String method, String path)
            throws IOException, InterruptedException {
        return lines(method, path, Optional.empty());
    }

    public BufferedReader lines(String method, String path, Optional<Content> content)
            throws IOException, InterruptedException {
        return lines(send(method, path, content, ENDLESS, BodyHandlers.ofInputStream()));
    }

    private static BufferedReader lines(HttpResponse<InputStream> response) throws IOException {
        if (response.statusCode() != 200) {
            try (var body = response.body()) {
                check(response.statusCode(), body.readAllBytes());
            }
        }
        return new BufferedReader(new InputStreamReader(response.body(), StandardCharsets.UTF_8));
    }

    /** Starts long work that continues without this client. The answer is its task. */
    public Answer startTask(String path) throws IOException, InterruptedException {
        var request = post(path, ANSWER).header("Prefer", "respond-async");
        return good(answer(http.send(request.build(), BodyHandlers.ofString())));
    }

    /** Streams a request body of any size, and opens the answer; the caller closes it. */
    public BufferedReader upload(String path, InputStream body, long length)
            throws IOException, InterruptedException {
        var request =
                post(path, ENDLESS)
                        .header("Content-Type", "application/octet-stream")
                        .POST(
                                BodyPublishers.fromPublisher(
                                        BodyPublishers.ofInputStream(() -> body), length));
        return lines(http.send(request.build(), BodyHandlers.ofInputStream()));
    }

    /** Finds a node that responds first, because these requests cannot be repeated. */
    private HttpRequest.Builder post(String path, Duration time) throws InterruptedException {
        get("/session");
        var uri = URI.create(url(nodes.getFirst(), path));
        return HttpRequest.newBuilder(
                request(uri, "POST", Optional.empty(), time, token), (_, _) -> true);
    }

    private <T> HttpResponse<T> send(
            String method,
            String path,
            Optional<Content> content,
            Duration time,
            BodyHandler<T> handler)
            throws InterruptedException {
        // Where one ends at once, systemd always has another that has just begun.
        var last = TimeMark.after(StartingNode.USUAL);
        for (boolean told = false; ; told = true) {
            var tried = new ArrayList<String>();
            var answer = ask(method, path, content, time, handler, tried);
            if (answer.isPresent()) {
                return answer.get();
            }
            if (last.hasPassed() || nodes.stream().noneMatch(StartingNode::mayBeAt)) {
                throw new CliException(
                        "No node is reachable. Tried: " + String.join(", ", tried),
                        "Start a node, or select a running one with --api <url>, $BELAY_API or --lab <name>.");
            }
            if (!told) {
                System.err.println("Waiting for the local node to start.");
            }
            Thread.sleep(STARTING);
        }
    }

    /**
     * Asks the nodes in turn.
     *
     * @param tried gets those that do not answer, and why
     * @return empty: none answers
     */
    private <T> Optional<HttpResponse<T>> ask(
            String method,
            String path,
            Optional<Content> content,
            Duration time,
            BodyHandler<T> handler,
            List<String> tried)
            throws InterruptedException {
        var last = Optional.<HttpResponse<T>>empty();
        for (var node : nodes) {
            try {
                var uri = URI.create(url(node, path));
                var response = exchange(request(uri, method, content, time, token), handler);
                // A node without a quorum cannot answer, or only with what it last knew; another
                // one may. Only questions are asked again.
                boolean knows = !BUSY.contains(response.statusCode()) && isCurrent(response);
                if (knows || !method.equals("GET")) {
                    if (!nodes.getFirst().equals(node)) {
                        nodes.remove(node);
                        nodes.addFirst(node);
                    }
                    return Optional.of(response);
                }
                last = last.filter(earlier -> !isCurrent(earlier)).or(() -> Optional.of(response));
            } catch (IOException e) {
                boolean sent =
                        !(e instanceof ConnectException
                                || e instanceof HttpConnectTimeoutException
                                || e instanceof SSLHandshakeException);
                if (sent && !method.equals("GET")) {
                    throw new CliException(
                            "The request was sent to %s, but no response arrived (%s). It may or may not have taken effect."
                                    .formatted(node, reason(e)),
                            "Check before you retry: belay vm list");
                }
                tried.add("%s (%s)".formatted(node, reason(e)));
            }
        }
        return last;
    }

    /** Sends a request. If the answer has no time limit, it must at least begin in time. */
    private <T> HttpResponse<T> exchange(HttpRequest request, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        if (request.timeout().isPresent()) {
            return http.send(request, handler);
        }
        var answer = http.sendAsync(request, handler);
        try {
            return answer.get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (TimeoutException e) {
            answer.cancel(true);
            throw new HttpTimeoutException("no response within " + ANSWER.toSeconds() + " s");
        }
    }

    private static String url(URI node, String path) {
        return node.toString().replaceAll("/+$", "") + "/api/v1" + path;
    }

    static HttpRequest request(
            URI uri,
            String method,
            Optional<Content> content,
            Duration time,
            Optional<String> token) {
        var publisher =
                content.map(c -> BodyPublishers.ofByteArray(c.bytes()))
                        .orElseGet(BodyPublishers::noBody);
        var request = HttpRequest.newBuilder(uri).method(method, publisher);
        if (!time.equals(ENDLESS)) {
            request.timeout(time);
        }
        content.ifPresent(c -> request.header("Content-Type", c.type()));
        token.ifPresent(word -> request.header("Authorization", "Bearer " + word));
        return request.build();
    }

    private static Answer answer(HttpResponse<String> response) {
        return answer(response.statusCode(), response.body(), isCurrent(response));
    }

    private static boolean isCurrent(HttpResponse<?> response) {
        return response.headers().firstValue("Belay-Current").filter("false"::equals).isEmpty();
    }

    private static Answer answer(int status, String text, boolean current) {
        var answer = Answer.of(status, text, current);
        if (answer.isMalformed()) {
            throw new CliException(
                    "The response is not JSON (HTTP status %d).".formatted(status),
                    "Check the address. Another program may be listening on that port.");
        }
        return answer;
    }

    private static void check(int status, byte[] body) {
        good(answer(status, new String(body, StandardCharsets.UTF_8), true));
    }

    private static Answer good(Answer answer) {
        if (answer.status() < 400) {
            return answer;
        }
        var detail = answer.body().path("detail").asText();
        throw new CliException(
                detail.isEmpty()
                        ? "The node returned HTTP status " + answer.status() + "."
                        : detail,
                answer.body().path("hint").asText(),
                answer.body());
    }

    private static String reason(IOException e) {
        var message = e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
        return switch (e) {
            case HttpConnectTimeoutException _ -> "connection timed out";
            case ConnectException _ -> "connection refused";
            case SSLHandshakeException _ when message.contains("PKIX path building") ->
                    "certificate is not trusted; pass the certificate or its CA with --ca-file";
            case SSLHandshakeException _ -> "certificate rejected: " + message;
            // An HTTPS port does this, too, to a client that speaks HTTP.
            case IOException _ when message.contains("received no bytes") ->
                    "connection closed; if the node has a certificate, use https://";
            case IOException _ -> message;
        };
    }

    @Override
    public void close() {
        // Waits for no request that still runs: an event stream never ends by itself.
        http.shutdownNow();
    }
}
