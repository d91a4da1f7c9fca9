package dev.belay.http;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.feature.access.Secrets;
import dev.belay.input.Mappers;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Runs the real HTTP API with a node's settings on a free loopback port, backed by a fake cluster.
 * {@link #send} validates every response against the OpenAPI document.
 */
public final class TestNode implements AutoCloseable {
    private static final ObjectMapper MAPPER = Mappers.PLAIN;
    static final ApiLimits LIMITS =
            new ApiLimits(
                    Duration.ofMillis(500),
                    Duration.ofMillis(200),
                    ApiLimits.DEFAULT.maxVms(),
                    ApiLimits.DEFAULT.rate());

    private static final Config HTTP_SETTINGS =
            ConfigFactory.parseResources("belay-defaults.conf")
                    .resolve()
                    .withOnlyPath("pekko.http")
                    .withFallback(ConfigFactory.load());

    public final FakeCluster cluster = new FakeCluster();
    public final HttpClient client = HttpClient.newHttpClient();
    private final ActorSystem<Void> system;
    private final HttpServer httpServer;

    public TestNode() {
        this(LIMITS);
    }

    public TestNode(SharedTokenAuth authenticator, Optional<SSLContext> tls) {
        this(
                new Endpoint("127.0.0.1", 0, authenticator, tls.map(context -> () -> context)),
                LIMITS);
    }

    TestNode(ApiLimits limits) {
        this(openEndpoint(), limits);
    }

    /** Also sets how long the HTTP server waits for a handler. */
    TestNode(ApiLimits limits, Duration serverTimeout) {
        this(
                openEndpoint(),
                limits,
                _ -> {},
                ConfigFactory.parseString(
                                "pekko.http.server { request-timeout = %dms, idle-timeout = infinite }"
                                        .formatted(serverTimeout.toMillis()))
                        .withFallback(HTTP_SETTINGS));
    }

    /** Starts the endpoint for remote clients, with a self-signed certificate. */
    public TestNode(SelfSignedCertificate certificate) {
        this(
                openEndpoint()
                        .withRemoteAccess(new Endpoint.RemoteAccess("127.0.0.1", certificate))
                        .remoteEndpoint()
                        .orElseThrow(),
                LIMITS);
    }

    /** Applies {@code setup} to the fake cluster before the API is created. */
    public TestNode(Consumer<FakeCluster> setup) {
        this(openEndpoint(), LIMITS, setup, HTTP_SETTINGS);
    }

    private TestNode(Endpoint endpoint, ApiLimits limits) {
        this(endpoint, limits, _ -> {}, HTTP_SETTINGS);
    }

    private TestNode(
            Endpoint endpoint, ApiLimits limits, Consumer<FakeCluster> setup, Config settings) {
        system = ActorSystem.create(Behaviors.empty(), "http-test", settings);
        setup.accept(cluster);
        httpServer =
                HttpServer.start(system, endpoint, cluster.api(limits, endpoint))
                        .toCompletableFuture()
                        .join();
    }

    private static Endpoint openEndpoint() {
        return new Endpoint(
                "127.0.0.1", 0, new SharedTokenAuth(Optional.empty()), Optional.empty());
    }

    /** Returns the new user's invitation code. */
    public String inviteViewer(String name) {
        var invitationCode = Secrets.newInvitationCode();
        var request =
                new AccessInput.AddUser(
                        name,
                        new Permissions(Role.VIEWER, List.of()),
                        Secrets.hashInvitation(invitationCode));
        cluster.request(request, Caller.ROOT.auditRecord(request));
        return invitationCode;
    }

    public record Response(
            int status, String contentType, JsonNode body, HttpResponse<String> raw) {}

    public URI uri() {
        return httpServer.uri();
    }

    public int port() {
        return httpServer.address().getPort();
    }

    public Response get(String path) {
        return send("GET", path, "", "");
    }

    public Response post(String path) {
        return send("POST", path, "", "");
    }

    public Response send(String method, String path, String contentType, String body) {
        var request =
                HttpRequest.newBuilder(uri().resolve(path))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .timeout(Duration.ofSeconds(20));
        if (!contentType.isEmpty()) {
            request.header("Content-Type", contentType);
        }
        try {
            var response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
            var responseType = response.headers().firstValue("Content-Type").orElse("");
            OpenApiDocument.INSTANCE.assertResponseConforms(method, response);
            return new Response(
                    response.statusCode(),
                    responseType,
                    responseType.contains("json")
                            ? MAPPER.readTree(response.body())
                            : MAPPER.nullNode(),
                    response);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    public static String validVmSpec(String name) {
        return """
        {"name": "%s", "memoryMiB": 128, "kernel": "/boot/vmlinuz", "initrd": "/boot/initrd",
         "nics": [{"bridge": "br0", "address": "192.0.2.7"}]}\
        """
                .formatted(name);
    }

    public Response createVm(String name) {
        return send("POST", "/api/v1/vms", "application/json", validVmSpec(name));
    }

    @Override
    public void close() {
        httpServer.stop().toCompletableFuture().join();
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        client.close();
    }
}
