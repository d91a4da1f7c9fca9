package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.http.TestNode;
import dev.belay.input.DocumentParser;
import dev.belay.spec.SpecParser;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the API for a guest's screen, serial console and backups. */
class GuestApiTest {
    private static final String VM_PATH = "/api/v1/vms/web";

    private TestNode node;
    private HttpClient client;

    @BeforeEach
    void start() {
        node = new TestNode();
        node.cluster.streamOutput = Optional.of("login: ");
        var spec = "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}";
        assertThat(node.send("POST", "/api/v1/vms", "application/yaml", spec).status())
                .isEqualTo(201);
        client = HttpClient.newHttpClient();
    }

    @AfterEach
    void stop() {
        client.shutdownNow();
        node.close();
    }

    private static final class RecordingListener implements WebSocket.Listener {
        private final CompletableFuture<String> firstMessage = new CompletableFuture<>();

        @Override
        public @Nullable CompletionStage<?> onBinary(
                WebSocket socket, ByteBuffer data, boolean last) {
            firstMessage.complete(StandardCharsets.UTF_8.decode(data).toString());
            socket.request(1);
            return null;
        }
    }

    private WebSocket openWebSocket(
            String path, RecordingListener listener, String... headerNameAndValue)
            throws Exception {
        var builder = client.newWebSocketBuilder();
        if (headerNameAndValue.length > 0) {
            builder.header(headerNameAndValue[0], headerNameAndValue[1]);
        }
        var webSocketUri =
                URI.create(
                        node.uri().resolve(VM_PATH + path).toString().replaceFirst("^http", "ws"));
        return builder.buildAsync(webSocketUri, listener).get();
    }

    @Test
    void streamsConsoleOutputAndAcceptsInput() throws Exception {
        var listener = new RecordingListener();
        var socket = openWebSocket("/console/stream", listener);

        assertThat(listener.firstMessage.get()).isEqualTo("login: ");
        socket.sendBinary(ByteBuffer.wrap("root".getBytes(StandardCharsets.UTF_8)), true).get();
        socket.sendText("\n", true).get();

        await().atMost(Duration.ofSeconds(60))
                .until(() -> String.join("", node.cluster.guestInput).equals("root\n"));
        socket.abort();
    }

    /** Browsers let any page open a WebSocket to any address, so the node must check the origin. */
    @Test
    void rejectsScreenWebSocketFromForeignOrigin() {
        assertThatThrownBy(() ->
                        openWebSocket(
                                "/screen",
                                new RecordingListener(),
                                "Origin",
                                "https://example.org"))
                .isInstanceOf(ExecutionException.class)
                .cause()
                .isInstanceOfSatisfying(
                        WebSocketHandshakeException.class,
                        e -> assertThat(e.getResponse().statusCode()).isEqualTo(403));
    }

    @Test
    void screenshotIsPng() {
        var response = node.get(VM_PATH + "/screenshot");

        assertThat(response.status()).isEqualTo(200);
        assertThat(response.contentType()).isEqualTo("image/png");
    }

    /** The specification in the backup directory must be sufficient to recreate the VM. */
    @Test
    void streamsBackupProgressAndStoresValidSpec() {
        node.cluster.streamOutput = Optional.of("{\"done\":true}\n");

        var response = node.post(VM_PATH + "/backup?to=/backup&keep=7");

        assertThat(response.status()).isEqualTo(200);
        assertThat(response.raw().body()).isEqualTo("{\"done\":true}\n");
        var parameters = node.cluster.lastBackupParameters.orElseThrow();
        assertThat(parameters.keepCount()).isEqualTo(7);
        assertThat(parameters.directory()).matches("/backup/web-\\d{8}-\\d{6}");
        assertThat(SpecParser.parse(parameters.specification(), DocumentParser.Syntax.JSON))
                .isInstanceOfSatisfying(
                        SpecParser.Parsed.class,
                        parsed ->
                                assertThat(parsed.spec().disks().getFirst().path())
                                        .contains(parameters.directory() + "/root.qcow2"));
    }

    @Test
    void screenEndpointRejectsPlainHttpAndSuggestsCommand() {
        var response = node.get(VM_PATH + "/screen");

        assertThat(response.status()).isEqualTo(426);
        assertThat(response.body().path("hint").asString()).contains("belay vm screen");
    }

    @Test
    void reportsWhyGuestIsUnavailable() {
        node.cluster.streamOutput = Optional.empty();

        var response = node.get(VM_PATH + "/screenshot");

        assertThat(response.status()).isEqualTo(409);
        assertThat(response.body().path("detail").asString()).isEqualTo("The VM has no screen.");
    }
}
