package dev.belay.lab;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the retries of {@link LabApi}. The first node drops every connection in mid-request, and
 * the second node is healthy.
 */
class LabApiTest {
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    private final List<String> receivedMethods = new CopyOnWriteArrayList<>();

    @SuppressWarnings("NullAway.Init")
    private ServerSocket failingNode;

    @SuppressWarnings("NullAway.Init")
    private HttpServer healthyNode;

    @BeforeEach
    void startNodes() throws IOException {
        failingNode = new ServerSocket(0, 1, LOOPBACK);
        Thread.ofVirtual().start(this::dropEachConnection);
        healthyNode = HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 1);
        healthyNode.createContext(
                "/",
                exchange -> {
                    receivedMethods.add(exchange.getRequestMethod());
                    exchange.sendResponseHeaders(204, -1);
                    exchange.close();
                });
        healthyNode.start();
    }

    private void dropEachConnection() {
        while (!failingNode.isClosed()) {
            try (var connection = failingNode.accept()) {
                int _ = connection.getInputStream().read();
            } catch (IOException _) {
                // The test is over.
            }
        }
    }

    @AfterEach
    void stopNodes() throws IOException {
        failingNode.close();
        healthyNode.stop(0);
    }

    private List<URI> apiUris() {
        return List.of(
                apiUri(failingNode.getLocalPort()), apiUri(healthyNode.getAddress().getPort()));
    }

    private static URI apiUri(int port) {
        return URI.create("http://%s:%d".formatted(LOOPBACK.getHostAddress(), port));
    }

    @Test
    void retriesDeleteOnNextNodeWhenOutcomeIsUnknown() {
        LabApi.delete(apiUris(), "/vms/web");

        assertThat(receivedMethods).containsExactly("DELETE");
    }

    @Test
    void doesNotRetryPostWhenOutcomeIsUnknown() {
        assertThatThrownBy(() -> LabApi.post(apiUris(), "/vms", LabStore.JSON.createObjectNode()))
                .isInstanceOf(LabException.class)
                .hasMessageContaining("no node accepted the request for /vms");
        assertThat(receivedMethods).isEmpty();
    }

    /**
     * A pooled connection breaks silently when the server is power-cycled. A POST must use a new
     * connection, because a failed POST is not retried.
     */
    @Test
    void postDoesNotReuseEarlierConnection() throws IOException {
        try (var server = new ServerSocket(0, 50, LOOPBACK)) {
            Thread.ofVirtual().start(() -> serveOneRequestPerConnection(server));
            var apiUris = List.of(apiUri(server.getLocalPort()));

            assertThat(LabApi.get(apiUris, "/vms")).isPresent();
            assertThat(LabApi.post(apiUris, "/vms", LabStore.JSON.createObjectNode())).isEmpty();
            assertThat(LabApi.post(apiUris, "/vms", LabStore.JSON.createObjectNode())).isEmpty();
        }
    }

    /** Keeps each connection open after the first response, but closes it on the second request. */
    private static void serveOneRequestPerConnection(ServerSocket server) {
        while (!server.isClosed()) {
            try {
                var connection = server.accept();
                Thread.ofVirtual().start(() -> respondOnce(connection));
            } catch (IOException _) {
                // The test is over.
            }
        }
    }

    private static void respondOnce(Socket connection) {
        try (connection) {
            var in = new BufferedReader(new InputStreamReader(connection.getInputStream(), UTF_8));
            int contentLength = 0;
            for (var line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
                if (line.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
                    contentLength = Integer.parseInt(line.substring(line.indexOf(':') + 1).strip());
                }
            }
            long _ = in.skip(contentLength);
            connection
                    .getOutputStream()
                    .write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".getBytes(UTF_8));
            int _ = in.read();
        } catch (IOException _) {
            // The client disconnected.
        }
    }
}
