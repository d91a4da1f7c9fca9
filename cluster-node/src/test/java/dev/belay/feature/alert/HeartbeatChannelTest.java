package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests the periodic HTTP requests that signal the cluster's liveness to an external monitor. */
class HeartbeatChannelTest {

    @Test
    void sendsHeartbeatsOnlyWhileNodeIsLeader() throws Exception {
        var requestCount = new AtomicInteger();
        var isLeader = new AtomicBoolean();

        var server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    // The first request fails, which must not prevent later heartbeats.
                    exchange.sendResponseHeaders(
                            requestCount.getAndIncrement() == 0 ? 500 : 204, -1);
                    exchange.close();
                });
        server.start();
        try {
            var channel =
                    new HeartbeatChannel(
                            "heartbeat",
                            () ->
                                    WebhookClient.Payload.httpGet(
                                            "http://127.0.0.1:%d/ping"
                                                    .formatted(server.getAddress().getPort())),
                            isLeader::get,
                            Duration.ZERO);
            channel.sendDueMessages();
            assertThat(requestCount).as("requests from a node that is not the leader").hasValue(0);
            isLeader.set(true);
            assertThat(channel.isFirstAttemptPending()).isTrue();
            channel.sendDueMessages();
            assertThat(channel.isFirstAttemptPending()).isFalse();
            assertThat(channel.lastFailure().orElseThrow().error()).contains("500");
            channel.sendDueMessages();
            assertThat(channel.lastFailure()).isEmpty();
            assertThat(requestCount).hasValue(2);
        } finally {
            server.stop(0);
        }
    }
}
