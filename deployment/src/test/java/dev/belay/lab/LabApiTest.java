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

/** Orders to a node that ends while it hears them, with another one beside it. */
class LabApiTest {
    private static final InetAddress HERE = InetAddress.getLoopbackAddress();

    private final List<String> heard = new CopyOnWriteArrayList<>();

    @SuppressWarnings("NullAway.Init")
    private ServerSocket ending;

    @SuppressWarnings("NullAway.Init")
    private HttpServer other;

    @BeforeEach
    void listen() throws IOException {
        ending = new ServerSocket(0, 1, HERE);
        Thread.ofVirtual().start(this::endEach);
        other = HttpServer.create(new InetSocketAddress(HERE, 0), 1);
        other.createContext(
                "/",
                exchange -> {
                    heard.add(exchange.getRequestMethod());
                    exchange.sendResponseHeaders(204, -1);
                    exchange.close();
                });
        other.start();
    }

    private void endEach() {
        while (!ending.isClosed()) {
            try (var connection = ending.accept()) {
                int _ = connection.getInputStream().read();
            } catch (IOException _) {
                // The test is over.
            }
        }
    }

    @AfterEach
    void close() throws IOException {
        ending.close();
        other.stop(0);
    }

    private List<URI> apis() {
        return List.of(api(ending.getLocalPort()), api(other.getAddress().getPort()));
    }

    private static URI api(int port) {
        return URI.create("http://%s:%d".formatted(HERE.getHostAddress(), port));
    }

    @Test
    void whatMayHaveBeenDeletedIsDeletedAgain() {
        LabApi.delete(apis(), "/vms/web");

        assertThat(heard).containsExactly("DELETE");
    }

    @Test
    void whatMayHaveBeenDoneIsNotDoneTwice() {
        assertThatThrownBy(() -> LabApi.post(apis(), "/vms", LabStore.JSON.createObjectNode()))
                .isInstanceOf(LabException.class)
                .hasMessageContaining("no node accepted the request for /vms");
        assertThat(heard).isEmpty();
    }

    /** As a server's address does that was cut from power and is on again. */
    @Test
    void anOrderTakesNoConnectionThatAnEarlierQuestionLeft() throws IOException {
        try (var forgetful = new ServerSocket(0, 50, HERE)) {
            Thread.ofVirtual().start(() -> answerEachConnectionOnce(forgetful));
            var apis = List.of(api(forgetful.getLocalPort()));

            assertThat(LabApi.get(apis, "/vms")).isPresent();
            assertThat(LabApi.post(apis, "/vms", LabStore.JSON.createObjectNode())).isEmpty();
            assertThat(LabApi.post(apis, "/vms", LabStore.JSON.createObjectNode())).isEmpty();
        }
    }

    /** It offers to keep each connection, and hangs up when a second request comes by it. */
    private static void answerEachConnectionOnce(ServerSocket server) {
        while (!server.isClosed()) {
            try {
                var connection = server.accept();
                Thread.ofVirtual().start(() -> answerOnce(connection));
            } catch (IOException _) {
                // The test is over.
            }
        }
    }

    private static void answerOnce(Socket connection) {
        try (connection) {
            var in = new BufferedReader(new InputStreamReader(connection.getInputStream(), UTF_8));
            int length = 0;
            for (var line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
                if (line.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
                    length = Integer.parseInt(line.substring(line.indexOf(':') + 1).strip());
                }
            }
            long _ = in.skip(length);
            connection
                    .getOutputStream()
                    .write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".getBytes(UTF_8));
            int _ = in.read();
        } catch (IOException _) {
            // The client is gone.
        }
    }
}
