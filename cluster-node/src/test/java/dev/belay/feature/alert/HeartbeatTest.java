package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class HeartbeatTest {

    @Test
    void itIsGivenAgainAndAgainWhileTheNodeLeads() throws Exception {
        var calls = new AtomicInteger();
        var leads = new AtomicBoolean();

        var server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    // The first one fails, which keeps nobody from the next.
                    exchange.sendResponseHeaders(calls.getAndIncrement() == 0 ? 500 : 204, -1);
                    exchange.close();
                });
        server.start();
        try {
            var sign =
                    new Heartbeat(
                            "heartbeat",
                            () ->
                                    WebhookClient.Payload.get(
                                            "http://127.0.0.1:%d/ping"
                                                    .formatted(server.getAddress().getPort())),
                            leads::get,
                            Duration.ZERO);
            sign.work();
            assertThat(calls).as("by a node that does not lead").hasValue(0);
            leads.set(true);
            assertThat(sign.isUntried()).isTrue();
            sign.work();
            assertThat(sign.isUntried()).isFalse();
            assertThat(sign.failure().orElseThrow().fault()).contains("500");
            sign.work();
            assertThat(sign.failure()).isEmpty();
            assertThat(calls).hasValue(2);
        } finally {
            server.stop(0);
        }
    }
}
