package dev.belay.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;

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
import javax.net.ssl.SSLParameters;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.MissingNode;

/**
 * An HTTP client for the Belay API that tries the nodes in order until one responds. A modifying
 * request is retried only if it is certain that the previous node did not receive it. Otherwise the
 * request could run twice.
 */
public final class ApiClient implements AutoCloseable {
    public static final ObjectMapper MAPPER = Mappers.PLAIN;

    /**
     * These statuses mean that a node is overloaded or unavailable, so another node may succeed.
     */
    private static final Set<Integer> BUSY_STATUSES = Set.of(429, 503);

    /** Used for plain HTTP if there are other nodes to try. */
    private static final Duration SHORT_CONNECT_TIMEOUT = Duration.ofSeconds(1);

    /** Includes the TLS handshake. The first handshake can be slow on a busy server. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

    private static final Duration STARTUP_RETRY_INTERVAL = Duration.ofMillis(300);

    /** Longer than any server-side timeout of the API. */
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(40);

    /**
     * Used for streaming responses, because since JDK 26 the request timeout also covers the body
     * and would cut them off.
     */
    static final Duration NO_TIMEOUT = Duration.ZERO;

    private final HttpClient http;
    private final Optional<String> token;

    /**
     * The node that last responded is moved to the front, so an unreachable node delays only one
     * request.
     */
    private final List<URI> nodes;

    public ApiClient(List<URI> nodes, Optional<String> token, Optional<SSLContext> sslContext) {
        this.nodes = new CopyOnWriteArrayList<>(nodes);
        this.token = token;
        this.http =
                newHttpClient(
                        chooseConnectTimeout(nodes.size() > 1, sslContext.isPresent()),
                        sslContext,
                        nodes);
    }

    /** Initializes the JSON library, which can overlap with parsing the arguments. */
    public static void warmUp() {
        MAPPER.readerFor(JsonNode.class);
    }

    private static HttpClient newHttpClient(
            Duration connectTimeout, Optional<SSLContext> sslContext, List<URI> targets) {
        var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
        if (targets.stream().allMatch(uri -> "http".equals(uri.getScheme()))) {
            // The client would otherwise load all ciphers and CA certificates, and never use them.
            builder.sslContext(new SSLContext(null, null, "none") {})
                    .sslParameters(new SSLParameters());
        } else {
            sslContext.ifPresent(builder::sslContext);
        }
        return builder.connectTimeout(connectTimeout).build();
    }

    /**
     * Sends a request to one address, without a token, and leaves retries and errors to the caller.
     * Each request opens a new connection, because a pooled connection would break when the node
     * restarts.
     */
    public record SingleRequestClient(
            Duration connectTimeout, Duration timeout, Optional<SSLContext> sslContext) {
        public SingleRequestClient(Duration connectTimeout, Duration timeout) {
            this(connectTimeout, timeout, Optional.empty());
        }

        public Response get(URI uri) throws IOException, InterruptedException {
            return send("GET", uri, Optional.empty());
        }

        public Response send(String method, URI uri, Optional<Content> content)
                throws IOException, InterruptedException {
            var request = buildRequest(uri, method, content, timeout, Optional.empty());
            var client = newHttpClient(connectTimeout, sslContext, List.of(uri));
            try {
                var response = client.send(request, BodyHandlers.ofString());
                return Response.of(response.statusCode(), response.body(), isUpToDate(response));
            } finally {
                client.shutdownNow();
            }
        }
    }

    static Duration chooseConnectTimeout(boolean hasOtherNodes, boolean usesTls) {
        return hasOtherNodes && !usesTls ? SHORT_CONNECT_TIMEOUT : CONNECT_TIMEOUT;
    }

    /**
     * An API response.
     *
     * @param text the raw body
     * @param body the parsed body, or a {@link MissingNode} if the body is empty or not JSON
     * @param isUpToDate false if the node marked the data as possibly stale, for example because it
     *     has lost contact with the quorum
     */
    public record Response(int status, String text, JsonNode body, boolean isUpToDate) {
        private static Response of(int status, String text, boolean isUpToDate) {
            try {
                return new Response(status, text, MAPPER.readTree(text), isUpToDate);
            } catch (JacksonException _) {
                return new Response(status, text, MissingNode.getInstance(), isUpToDate);
            }
        }

        public boolean isMalformed() {
            return body.isMissingNode() && !text.isBlank();
        }
    }

    public Response get(String path) throws InterruptedException {
        var response =
                parse(
                        send(
                                "GET",
                                path,
                                Optional.empty(),
                                RESPONSE_TIMEOUT,
                                BodyHandlers.ofString()));
        return requireSuccess(response);
    }

    /** Behaves like {@link #get}, but returns empty for status 404. */
    public Optional<Response> getIfExists(String path) throws InterruptedException {
        var response =
                parse(
                        send(
                                "GET",
                                path,
                                Optional.empty(),
                                RESPONSE_TIMEOUT,
                                BodyHandlers.ofString()));
        return response.status() == 404 ? Optional.empty() : Optional.of(requireSuccess(response));
    }

    /**
     * Tries each node once, without waiting for a node that is starting. Returns empty if no node
     * responds. Error statuses are returned, not thrown.
     */
    public Optional<Response> tryGet(String path) throws InterruptedException {
        var failures = new ArrayList<String>();
        var response =
                tryEachNode(
                        "GET",
                        path,
                        Optional.empty(),
                        RESPONSE_TIMEOUT,
                        BodyHandlers.ofString(),
                        failures);
        return response.map(ApiClient::parse);
    }

    /** Moves the first node to the end of the list. Returns false if there is no other node. */
    public boolean switchToNextNode() {
        if (nodes.size() < 2) {
            return false;
        }
        nodes.add(nodes.removeFirst());
        return true;
    }

    public Response sendWithoutBody(String method, String path) throws InterruptedException {
        return requireSuccess(
                parse(
                        send(
                                method,
                                path,
                                Optional.empty(),
                                RESPONSE_TIMEOUT,
                                BodyHandlers.ofString())));
    }

    public Response post(String path, JsonNode body) throws InterruptedException {
        return send("POST", path, Content.json(body));
    }

    public Response send(String method, String path, Content content) throws InterruptedException {
        return requireSuccess(
                parse(
                        send(
                                method,
                                path,
                                Optional.of(content),
                                RESPONSE_TIMEOUT,
                                BodyHandlers.ofString())));
    }

    public record LoginResult(JsonNode body, String sessionToken) {}

    /** Exchanges credentials for a session token, which the API returns as a cookie. */
    public LoginResult logIn(Content content) throws InterruptedException {
        return logIn("POST", "/session", content);
    }

    /** The result has an empty token if the node has not opened a session. */
    public LoginResult logIn(String method, String path, Content content)
            throws InterruptedException {
        var response =
                send(method, path, Optional.of(content), RESPONSE_TIMEOUT, BodyHandlers.ofString());
        var body = requireSuccess(parse(response)).body();
        var sessionToken =
                response.headers()
                        .firstValue("Set-Cookie")
                        .map(cookie -> cookie.replaceFirst("^[^=]*=", "").replaceFirst(";.*", ""))
                        .orElse("");
        return new LoginResult(body, sessionToken);
    }

    /** A request body. With {@code ifMatch}, it applies only to that version of the resource. */
    public record Content(String type, byte[] bytes, Optional<String> ifMatch) {
        public Content(String type, byte[] bytes) {
            this(type, bytes, Optional.empty());
        }

        public Content onlyIfMatching(String etag) {
            return new Content(type, bytes, Optional.of(etag));
        }

        public static Content json(JsonNode body) {
            return new Content("application/json", body.toString().getBytes(UTF_8));
        }
    }

    /** A plain-text response and the server that produced it. */
    public record TextResponse(String text, Optional<String> server) {}

    public TextResponse getText(String path) throws InterruptedException {
        var response =
                send("GET", path, Optional.empty(), RESPONSE_TIMEOUT, BodyHandlers.ofString());
        if (response.statusCode() >= 400) {
            requireSuccess(parse(response));
        }
        return new TextResponse(response.body(), response.headers().firstValue("Belay-Server"));
    }

    public byte[] getBytes(String path) throws InterruptedException {
        var response =
                send("GET", path, Optional.empty(), RESPONSE_TIMEOUT, BodyHandlers.ofByteArray());
        if (response.statusCode() >= 400) {
            throwIfError(response.statusCode(), response.body());
        }
        return response.body();
    }

    /** Opens a WebSocket to the first node that accepts it. */
    public WebSocket openWebSocket(String path, WebSocket.Listener listener)
            throws InterruptedException {
        for (var node : nodes) {
            var builder = http.newWebSocketBuilder().connectTimeout(RESPONSE_TIMEOUT);
            token.ifPresent(secret -> builder.header("Authorization", "Bearer " + secret));
            var uri = URI.create(url(node, path).replaceFirst("^http", "ws"));
            try {
                return builder.buildAsync(uri, listener).get();
            } catch (ExecutionException e) {
                // Try the next node. If all fail, the plain GET below reports the reason.
            }
        }
        get(path);
        throw new CliException(
                "Cannot open a WebSocket connection to any node.",
                "Check whether a proxy is blocking WebSockets.");
    }

    /** Opens a streaming response, which the caller must close. */
    public BufferedReader openStream(String method, String path)
            throws IOException, InterruptedException {
        return openStream(method, path, Optional.empty());
    }

    public BufferedReader openStream(String method, String path, Optional<Content> content)
            throws IOException, InterruptedException {
        return openStream(send(method, path, content, NO_TIMEOUT, BodyHandlers.ofInputStream()));
    }

    private static BufferedReader openStream(HttpResponse<InputStream> response)
            throws IOException {
        return new BufferedReader(new InputStreamReader(requireOpen(response).body(), UTF_8));
    }

    private static HttpResponse<InputStream> requireOpen(HttpResponse<InputStream> response)
            throws IOException {
        if (response.statusCode() != 200) {
            try (var body = response.body()) {
                throwIfError(response.statusCode(), body.readAllBytes());
            }
        }
        return response;
    }

    /** Opens a response of any size. The caller must close its body. */
    public HttpResponse<InputStream> download(String path)
            throws IOException, InterruptedException {
        return requireOpen(
                send("GET", path, Optional.empty(), NO_TIMEOUT, BodyHandlers.ofInputStream()));
    }

    /** Starts a background task on the cluster. The response describes the task. */
    public Response startTask(String path) throws IOException, InterruptedException {
        var request = preparePost(path, RESPONSE_TIMEOUT).header("Prefer", "respond-async");
        return requireSuccess(parse(http.send(request.build(), BodyHandlers.ofString())));
    }

    /** Streams a request body of any size, and opens the response, which the caller must close. */
    public BufferedReader upload(String path, InputStream body, long length)
            throws IOException, InterruptedException {
        var request =
                preparePost(path, NO_TIMEOUT)
                        .header("Content-Type", "application/octet-stream")
                        .POST(
                                BodyPublishers.fromPublisher(
                                        BodyPublishers.ofInputStream(() -> body), length));
        return openStream(http.send(request.build(), BodyHandlers.ofInputStream()));
    }

    /**
     * Returns a builder for a POST that cannot be retried. This method first sends a GET, which
     * moves a responsive node to the front of the list.
     */
    private HttpRequest.Builder preparePost(String path, Duration timeout)
            throws InterruptedException {
        get("/session");
        var uri = URI.create(url(nodes.getFirst(), path));
        return HttpRequest.newBuilder(
                buildRequest(uri, "POST", Optional.empty(), timeout, token), (_, _) -> true);
    }

    private <T> HttpResponse<T> send(
            String method,
            String path,
            Optional<Content> content,
            Duration timeout,
            BodyHandler<T> handler)
            throws InterruptedException {
        // Limit the wait, because a node in a restart loop always appears to be starting.
        var deadline = TimeMark.after(StartingNodeDetector.MAX_STARTUP_TIME);
        for (boolean hasPrintedNotice = false; ; hasPrintedNotice = true) {
            var failures = new ArrayList<String>();
            var response = tryEachNode(method, path, content, timeout, handler, failures);
            if (response.isPresent()) {
                return response.get();
            }
            if (deadline.hasPassed()
                    || nodes.stream().noneMatch(StartingNodeDetector::mayBeStartingAt)) {
                throw new CliException(
                        "No node is reachable. Tried: " + String.join(", ", failures),
                        "Start a node, or select a running one with --api <url>, $BELAY_API or --lab <name>.");
            }
            if (!hasPrintedNotice) {
                System.err.println("Waiting for the local node to start.");
            }
            Thread.sleep(STARTUP_RETRY_INTERVAL);
        }
    }

    /**
     * Tries the nodes in order until one responds. For a GET, also tries the next node if a node is
     * busy or returns stale data. If no node does better, stale data is preferred to a "busy"
     * error.
     *
     * @param failures collects the nodes that did not respond, with the reason
     */
    private <T> Optional<HttpResponse<T>> tryEachNode(
            String method,
            String path,
            Optional<Content> content,
            Duration timeout,
            BodyHandler<T> handler,
            List<String> failures)
            throws InterruptedException {
        var fallback = Optional.<HttpResponse<T>>empty();
        for (var node : nodes) {
            try {
                var uri = URI.create(url(node, path));
                var response =
                        exchange(buildRequest(uri, method, content, timeout, token), handler);
                // A node without a quorum returns an error or stale data.
                boolean isAuthoritative =
                        !BUSY_STATUSES.contains(response.statusCode()) && isUpToDate(response);
                if (isAuthoritative || !method.equals("GET")) {
                    if (!nodes.getFirst().equals(node)) {
                        nodes.remove(node);
                        nodes.addFirst(node);
                    }
                    return Optional.of(response);
                }
                fallback =
                        fallback.filter(earlier -> !isUpToDate(earlier))
                                .or(() -> Optional.of(response));
            } catch (IOException e) {
                boolean mayHaveBeenSent =
                        !(e instanceof ConnectException
                                || e instanceof HttpConnectTimeoutException
                                || e instanceof SSLHandshakeException);
                if (mayHaveBeenSent && !method.equals("GET")) {
                    throw new CliException(
                            "The request was sent to %s, but no response arrived (%s). It may or may not have taken effect."
                                    .formatted(node, describeFailure(e)),
                            "Check before you retry: belay vm list");
                }
                failures.add("%s (%s)".formatted(node, describeFailure(e)));
            }
        }
        return fallback;
    }

    /**
     * Sends a request. Even if the request has no timeout, the response headers must arrive within
     * {@link #RESPONSE_TIMEOUT}.
     */
    private <T> HttpResponse<T> exchange(HttpRequest request, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        if (request.timeout().isPresent()) {
            return http.send(request, handler);
        }
        var future = http.sendAsync(request, handler);
        try {
            return future.get(RESPONSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (TimeoutException e) {
            future.cancel(true);
            throw new HttpTimeoutException(
                    "no response within " + RESPONSE_TIMEOUT.toSeconds() + " s");
        }
    }

    private static String url(URI node, String path) {
        return node.toString().replaceAll("/+$", "") + "/api/v1" + path;
    }

    static HttpRequest buildRequest(
            URI uri,
            String method,
            Optional<Content> content,
            Duration timeout,
            Optional<String> token) {
        var publisher =
                content.map(body -> BodyPublishers.ofByteArray(body.bytes()))
                        .orElseGet(BodyPublishers::noBody);
        var request = HttpRequest.newBuilder(uri).method(method, publisher);
        if (!timeout.equals(NO_TIMEOUT)) {
            request.timeout(timeout);
        }
        content.ifPresent(body -> request.header("Content-Type", body.type()));
        content.flatMap(Content::ifMatch).ifPresent(etag -> request.header("If-Match", etag));
        token.ifPresent(secret -> request.header("Authorization", "Bearer " + secret));
        return request.build();
    }

    private static Response parse(HttpResponse<String> response) {
        return parse(response.statusCode(), response.body(), isUpToDate(response));
    }

    private static boolean isUpToDate(HttpResponse<?> response) {
        return response.headers().firstValue("Belay-Current").filter("false"::equals).isEmpty();
    }

    private static Response parse(int status, String text, boolean isUpToDate) {
        var response = Response.of(status, text, isUpToDate);
        if (response.isMalformed()) {
            throw new CliException(
                    "The response is not JSON (HTTP status %d).".formatted(status),
                    "Check the address. Another program may be listening on that port.");
        }
        return response;
    }

    private static void throwIfError(int status, byte[] body) {
        requireSuccess(parse(status, new String(body, UTF_8), true));
    }

    private static Response requireSuccess(Response response) {
        if (response.status() < 400) {
            return response;
        }
        var detail = response.body().path("detail").asString("");
        throw new CliException(
                detail.isEmpty()
                        ? "The node returned HTTP status " + response.status() + "."
                        : detail,
                response.body().path("hint").asString(""),
                response.body());
    }

    private static String describeFailure(IOException e) {
        var message = e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
        return switch (e) {
            case HttpConnectTimeoutException _ -> "connection timed out";
            case ConnectException _ -> "connection refused";
            case SSLHandshakeException _ when message.contains("PKIX path building") ->
                    "certificate is not trusted; pass the certificate or its CA with --ca-file";
            case SSLHandshakeException _ -> "certificate rejected: " + message;
            // This also happens when a plain HTTP request is sent to an HTTPS port.
            case IOException _ when message.contains("received no bytes") ->
                    "connection closed; if the node has a certificate, use https://";
            case IOException _ -> message;
        };
    }

    @Override
    public void close() {
        // Do not wait for pending requests, because an event stream never ends by itself.
        http.shutdownNow();
    }
}
