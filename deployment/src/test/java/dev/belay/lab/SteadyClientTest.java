package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class SteadyClientTest {
    @Test
    void longestWaitIncludesPendingRequest() throws IOException {
        var minWait = Duration.ofMillis(100);
        try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                var client =
                        new SteadyClient(
                                new InetSocketAddress(
                                        server.getInetAddress(), server.getLocalPort()),
                                Duration.ZERO);
                var serverSideSocket = server.accept()) {
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> client.stats().longestWait().compareTo(minWait) > 0);
            assertThat(client.stats().replyCount()).isZero();

            Thread.ofVirtual().start(() -> echoWithSequenceNumbers(serverSideSocket));
            var stats = client.awaitMoreReplies();

            assertThat(stats.isErrorFree()).isTrue();
            assertThat(stats.replyCount()).isPositive();
            assertThat(stats.longestWait()).isGreaterThan(minWait);
        }
    }

    private static void echoWithSequenceNumbers(Socket serverSideSocket) {
        try (var in =
                new BufferedReader(
                        new InputStreamReader(
                                serverSideSocket.getInputStream(), StandardCharsets.US_ASCII))) {
            var sequence = 0;
            for (var line = in.readLine(); line != null; line = in.readLine()) {
                serverSideSocket
                        .getOutputStream()
                        .write(
                                (++sequence + " " + line + "\n")
                                        .getBytes(StandardCharsets.US_ASCII));
            }
        } catch (IOException e) {
            if (!serverSideSocket.isClosed()) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
