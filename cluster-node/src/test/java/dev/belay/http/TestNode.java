package dev.belay.http;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Role;
import dev.belay.feature.access.Secrets;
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

/** The real endpoint on a free port of the loopback, in front of a fake cluster. */
public final class TestNode implements AutoCloseable {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    static final Limits LIMITS =
            new Limits(
                    Duration.ofMillis(500),
                    Duration.ofMillis(200),
                    Limits.DEFAULT.vms(),
                    Limits.DEFAULT.rate());

    public final FakeAdmin admin = new FakeAdmin();
    public final HttpClient client = HttpClient.newHttpClient();
    private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "http-test");
    private final HttpServer server;

    public TestNode() {
        this(new Gate(Optional.empty()), Optional.empty());
    }

    public TestNode(Gate gate, Optional<SSLContext> tls) {
        this(gate, tls, LIMITS);
    }

    TestNode(Limits limits) {
        this(new Gate(Optional.empty()), Optional.empty(), limits);
    }

    private TestNode(Gate gate, Optional<SSLContext> tls, Limits limits) {
        this(new Endpoint("127.0.0.1", 0, gate, tls), limits);
    }

    /** One that people on other machines reach, with a certificate of its own. */
    public TestNode(SelfSignedCertificate certificate) {
        this(
                new Endpoint("127.0.0.1", 0, new Gate(Optional.empty()), Optional.empty())
                        .with(new Endpoint.Outer("127.0.0.1", certificate))
                        .outside()
                        .orElseThrow(),
                LIMITS);
    }

    /**
     * @param setup changes the fake cluster before the API is created
     */
    public TestNode(Consumer<FakeAdmin> setup) {
        this(
                new Endpoint("127.0.0.1", 0, new Gate(Optional.empty()), Optional.empty()),
                LIMITS,
                setup);
    }

    private TestNode(Endpoint endpoint, Limits limits) {
        this(endpoint, limits, _ -> {});
    }

    private TestNode(Endpoint endpoint, Limits limits, Consumer<FakeAdmin> setup) {
        setup.accept(admin);
        server =
                HttpServer.start(system, endpoint, admin.api(limits, endpoint))
                        .toCompletableFuture()
                        .join();
    }

    /** Lets somebody in, and tells the word with which they choose a password. */
    public String invite(String name) {
        var word = Secrets.invitation();
        var wish =
                new AccessInput.AddUser(
                        name, new Allowance(Role.VIEWER, List.of()), Secrets.ofInvitation(word));
        admin.request(wish, Caller.ROOT.asks(wish));
        return word;
    }

    public record Answer(int status, String type, JsonNode body, HttpResponse<String> raw) {}

    public URI uri() {
        return server.uri();
    }

    public int port() {
        return server.address().getPort();
    }

    public Answer get(String path) {
        return send("GET", path, "", "");
    }

    public Answer post(String path) {
        return send("POST", path, "", "");
    }

    public Answer send(String method, String path, String type, String body) {
        var request =
                HttpRequest.newBuilder(uri().resolve(path))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .timeout(Duration.ofSeconds(20));
        if (!type.isEmpty()) {
            request.header("Content-Type", type);
        }
        try {
            var response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
            var kind = response.headers().firstValue("Content-Type").orElse("");
            OpenApiDocument.READ.assertDescribes(method, response);
            return new Answer(
                    response.statusCode(),
                    kind,
                    kind.contains("json") ? MAPPER.readTree(response.body()) : MAPPER.nullNode(),
                    response);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** A specification that is right, for a VM of this name. */
    public static String spec(String name) {
        return """
        {"name": "%s", "memoryMiB": 128, "kernel": "/boot/vmlinuz", "initrd": "/boot/initrd",
         "nics": [{"bridge": "br0", "address": "192.0.2.7"}]}\
        """
                .formatted(name);
    }

    public Answer create(String name) {
        return send("POST", "/api/v1/vms", "application/json", spec(name));
    }

    @Override
    public void close() {
        server.stop().toCompletableFuture().join();
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        client.close();
    }
}
