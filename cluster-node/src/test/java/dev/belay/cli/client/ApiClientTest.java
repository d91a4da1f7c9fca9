package dev.belay.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.belay.http.MockResponse;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class ApiClientTest {
    private static Optional<Duration> requestTimeout(Duration timeout) {
        return ApiClient.buildRequest(
                        URI.create("http://127.0.0.1:7350/api/v1/events/stream"),
                        "GET",
                        Optional.empty(),
                        timeout,
                        Optional.empty())
                .timeout();
    }

    /** With a request timeout, JDK 26 would close the stream when the timeout expires. */
    @Test
    void streamingRequestHasNoTimeout() {
        assertThat(requestTimeout(ApiClient.NO_TIMEOUT)).isEmpty();
        assertThat(requestTimeout(Duration.ofSeconds(40))).hasValue(Duration.ofSeconds(40));
    }

    /**
     * The arguments of {@code chooseConnectTimeout} are whether another node can be tried, and
     * whether HTTPS is used. HTTPS always gets the long timeout, because the first TLS handshake of
     * a newly started node can be slow on a busy server.
     */
    @Test
    void usesShortConnectTimeoutOnlyWithFallbackNodeAndPlainHttp() {
        assertThat(ApiClient.chooseConnectTimeout(true, false)).isEqualTo(Duration.ofSeconds(1));
        assertThat(ApiClient.chooseConnectTimeout(false, false)).isEqualTo(Duration.ofSeconds(5));
        assertThat(ApiClient.chooseConnectTimeout(true, true)).isEqualTo(Duration.ofSeconds(5));
    }

    @Test
    void waitsForNodeThatIsStarting() throws Exception {
        // Reserve a port without listening on it.
        var reservation = new Socket();
        reservation.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        var address = (InetSocketAddress) reservation.getLocalSocketAddress();
        var url = URI.create("http://127.0.0.1:" + address.getPort());
        // The client waits only if it finds a node process, which it recognizes by the command
        // line. This dummy process poses as a node that is not listening yet.
        var process =
                new ProcessBuilder("sh", "-c", "read end", "dev.belay.Main", "node", "x").start();
        try (var client = new ApiClient(List.of(url), Optional.empty(), Optional.empty())) {
            var response =
                    Executors.newVirtualThreadPerTaskExecutor().submit(() -> client.get("/vms"));
            assertThatThrownBy(() -> response.get(1, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            reservation.close();
            var node = HttpServer.create(address, 0);
            node.createContext("/", exchange -> MockResponse.sendJson(exchange, 200, "[]"));
            node.start();
            try {
                assertThat(response.get(60, TimeUnit.SECONDS).status()).isEqualTo(200);
            } finally {
                node.stop(0);
            }
        } finally {
            process.destroyForcibly().waitFor();
        }
    }
}
