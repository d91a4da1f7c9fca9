package dev.belay.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.belay.cli.TestCli;
import dev.belay.http.MockResponse;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ShutdownCommandTest {
    private static final String NOT_ANSWERING =
            """
            {"type": "urn:belay:problem:not-answering", "detail": "No response"}\
            """;
    private static final String POWERING_OFF =
            """
            {"phase": "POWERING_OFF", "withinSeconds": 300, "remaining": [], "nodes": ["alpha"]}\
            """;

    @Test
    void retriesWhenClusterDoesNotRespond() throws IOException {
        var requests = new AtomicInteger();
        var node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        node.createContext(
                "/api/v1/cluster/shutdown",
                exchange -> {
                    if (requests.incrementAndGet() == 1) {
                        MockResponse.sendJson(exchange, 503, NOT_ANSWERING);
                    } else {
                        MockResponse.sendJson(exchange, 200, POWERING_OFF);
                    }
                });
        node.start();
        try {
            String[] args = {"cluster", "shutdown", "--yes"};
            var api = "http://127.0.0.1:" + node.getAddress().getPort();
            var output = new StringWriter();

            int exitCode =
                    TestCli.parser(Map.of("BELAY_API", api), args)
                            .setOut(new PrintWriter(output))
                            .setErr(new PrintWriter(output))
                            .execute(args);

            assertThat(output.toString()).contains("retrying", "Powering off: alpha");
            assertThat(exitCode).isZero();
            assertThat(requests).hasValue(2);
        } finally {
            node.stop(0);
        }
    }
}
