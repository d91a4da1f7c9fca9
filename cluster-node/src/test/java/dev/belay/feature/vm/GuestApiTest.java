package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.http.TestNode;
import dev.belay.input.Documents;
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

/** A guest's screen and console over HTTP. */
class GuestApiTest {
    private static final String VM = "/api/v1/vms/web";

    private TestNode node;
    private HttpClient client;

    @BeforeEach
    void start() {
        node = new TestNode();
        node.admin.says = Optional.of("login: ");
        var web = "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}";
        assertThat(node.send("POST", "/api/v1/vms", "application/yaml", web).status())
                .isEqualTo(201);
        client = HttpClient.newHttpClient();
    }

    @AfterEach
    void stop() {
        client.shutdownNow();
        node.close();
    }

    private static final class Heard implements WebSocket.Listener {
        private final CompletableFuture<String> first = new CompletableFuture<>();

        @Override
        public @Nullable CompletionStage<?> onBinary(
                WebSocket socket, ByteBuffer data, boolean last) {
            first.complete(StandardCharsets.UTF_8.decode(data).toString());
            socket.request(1);
            return null;
        }
    }

    private WebSocket open(String path, Heard heard, String... header) throws Exception {
        var builder = client.newWebSocketBuilder();
        if (header.length > 0) {
            builder.header(header[0], header[1]);
        }
        var address =
                URI.create(node.uri().resolve(VM + path).toString().replaceFirst("^http", "ws"));
        return builder.buildAsync(address, heard).get();
    }

    @Test
    void whatTheGuestSaysIsHeardAndWhatIsTypedReachesIt() throws Exception {
        var heard = new Heard();
        var socket = open("/console/stream", heard);

        assertThat(heard.first.get()).isEqualTo("login: ");
        socket.sendBinary(ByteBuffer.wrap("root".getBytes(StandardCharsets.UTF_8)), true).get();
        socket.sendText("\n", true).get();

        await().atMost(Duration.ofSeconds(60))
                .until(() -> String.join("", node.admin.typed).equals("root\n"));
        socket.abort();
    }

    /** Browsers let any page open a WebSocket to any address. */
    @Test
    void noPageOfAnotherSiteSeesAScreen() {
        assertThatThrownBy(() -> open("/screen", new Heard(), "Origin", "https://example.org"))
                .isInstanceOf(ExecutionException.class)
                .cause()
                .isInstanceOfSatisfying(
                        WebSocketHandshakeException.class,
                        refused -> assertThat(refused.getResponse().statusCode()).isEqualTo(403));
    }

    @Test
    void aScreenshotIsAPicture() {
        var answer = node.get(VM + "/screenshot");

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.type()).isEqualTo("image/png");
    }

    /** Whoever has the folder can make the VM again from the specification in it. */
    @Test
    void aBackupTellsHowFarItIsAndKeepsASpecificationThatIsTaken() {
        node.admin.says = Optional.of("{\"done\":true}\n");

        var answer = node.post(VM + "/backup?to=/backup&keep=7");

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.raw().body()).isEqualTo("{\"done\":true}\n");
        var order = node.admin.backup.orElseThrow();
        assertThat(order.keep()).isEqualTo(7);
        assertThat(order.folder()).matches("/backup/web-\\d{8}-\\d{6}");
        assertThat(SpecParser.parse(order.specification(), Documents.Syntax.JSON))
                .isInstanceOfSatisfying(
                        SpecParser.Parsed.class,
                        parsed ->
                                assertThat(parsed.spec().disks().getFirst().path())
                                        .contains(order.folder() + "/root.qcow2"));
    }

    @Test
    void whoAsksWithoutAWebSocketHearsWhatToUse() {
        var answer = node.get(VM + "/screen");

        assertThat(answer.status()).isEqualTo(426);
        assertThat(answer.body().path("hint").asText()).contains("belay vm screen");
    }

    @Test
    void aGuestThatCannotBeReachedSaysWhy() {
        node.admin.says = Optional.empty();

        var answer = node.get(VM + "/screenshot");

        assertThat(answer.status()).isEqualTo(409);
        assertThat(answer.body().path("detail").asText()).isEqualTo("It has no screen.");
    }
}
