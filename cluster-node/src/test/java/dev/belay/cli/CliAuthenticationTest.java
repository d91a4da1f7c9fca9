package dev.belay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.belay.http.MockResponse;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.TestCertificate;
import dev.belay.http.TestNode;
import dev.belay.tls.ServerCertificate;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how CLI commands connect to nodes that require a token or use HTTPS. */
@Timeout(300)
class CliAuthenticationTest {
    private static final String TOKEN = "0123456789abcdef";

    @TempDir private Path directory;
    private final Map<String, String> environment = new HashMap<>();
    private final StringWriter output = new StringWriter();

    private int runCli(String args) {
        output.getBuffer().setLength(0);
        var words = args.split(" ");
        return TestCli.parser(environment, words)
                .setOut(new PrintWriter(output))
                .setErr(new PrintWriter(output))
                .execute(words);
    }

    /**
     * A fake node that records the Authorization header of each request ("null" if there is none),
     * and responds with an empty VM list.
     */
    private static final class RecordingNode implements AutoCloseable {
        private final HttpServer server;
        private final Set<String> authHeaders = ConcurrentHashMap.newKeySet();

        RecordingNode() throws IOException {
            server =
                    HttpServer.create(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            server.createContext(
                    "/",
                    exchange -> {
                        authHeaders.add(
                                String.valueOf(
                                        exchange.getRequestHeaders().getFirst("Authorization")));
                        MockResponse.sendJson(exchange, 200, "[]");
                    });
            server.start();
        }

        URI uri() {
            return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
        }

        Set<String> drainAuthHeaders() {
            var snapshot = new HashSet<>(authHeaders);
            authHeaders.clear();
            return snapshot;
        }

        @Override
        public void close() {
            server.stop(0);
        }
    }

    @Test
    void readsTokenFromOptionOrEnvironment() throws IOException {
        var tokenFile = Files.writeString(directory.resolve("token"), TOKEN + "\n");
        try (var node = new RecordingNode()) {
            var listCommand = "vm list --api " + node.uri();
            assertThat(runCli(listCommand + " --token-file " + tokenFile)).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("Bearer " + TOKEN);
            assertThat(output.toString())
                    .contains(
                            "belay vm --api "
                                    + node.uri()
                                    + " --token-file "
                                    + tokenFile
                                    + " create")
                    .doesNotContain(TOKEN);

            environment.put("BELAY_TOKEN_FILE", tokenFile.toString());
            assertThat(runCli(listCommand)).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("Bearer " + TOKEN);

            environment.put("BELAY_TOKEN", "another");
            assertThat(runCli(listCommand)).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("Bearer another");
            assertThat(runCli(listCommand + " --token-file " + tokenFile)).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("Bearer " + TOKEN);
        }
    }

    /**
     * The token must not be sent to a lab (a local test cluster), whose addresses come from {@code
     * lab.json}.
     */
    @Test
    void sendsTokenOnlyToExplicitlyConfiguredNode() throws IOException {
        environment.put("BELAY_TOKEN", TOKEN);
        environment.put("BELAY_LAB_HOME", directory.toString());
        try (var node = new RecordingNode()) {
            Files.createDirectories(directory.resolve("small"));
            Files.writeString(
                    directory.resolve("small/lab.json"),
                    "{\"nodes\": [{\"api\": \"%s\"}]}".formatted(node.uri()));

            assertThat(runCli("vm list --lab small")).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("null");
            environment.put("BELAY_API", node.uri().toString());
            assertThat(runCli("vm list")).isZero();
            assertThat(node.drainAuthHeaders()).containsExactly("Bearer " + TOKEN);
        }
    }

    @Test
    void reportsInvalidTokenWithoutSendingOrPrintingIt() throws IOException {
        try (var node = new RecordingNode()) {
            var listCommand = "vm list --api " + node.uri();
            assertThat(runCli(listCommand + " --token-file " + directory.resolve("none")))
                    .isEqualTo(1);
            assertThat(output.toString()).contains("Cannot read", "--token-file");

            environment.put("BELAY_TOKEN", TOKEN + "\n" + TOKEN);
            assertThat(runCli(listCommand)).isEqualTo(1);
            assertThat(output.toString()).contains("BELAY_TOKEN").doesNotContain(TOKEN);
            assertThat(node.drainAuthHeaders()).isEmpty();
        }
    }

    @Test
    void connectsOverHttpsOnlyIfCertificateIsTrusted() throws IOException {
        var selfSigned = TestCertificate.generate(directory);
        var tls = ServerCertificate.loadSslContext(selfSigned.certificate(), selfSigned.key());
        try (var node = new TestNode(new SharedTokenAuth(Optional.empty()), Optional.of(tls))) {
            var listCommand = "server list --api " + node.uri();
            assertThat(node.uri()).hasScheme("https");
            assertThat(runCli(listCommand + " --ca-file " + selfSigned.certificate()))
                    .as("%s", output)
                    .isZero();
            assertThat(output.toString()).contains("alpha");

            assertThat(runCli(listCommand)).isEqualTo(1);
            assertThat(output.toString()).contains("certificate", "--ca-file");
            // The TLS handshake failed before the request was sent, so the error must not suggest
            // that the VM may have started.
            assertThat(runCli("vm start web --api " + node.uri())).isEqualTo(1);
            assertThat(output.toString()).contains("--ca-file").doesNotContain("may or may not");

            assertThat(runCli(listCommand + " --ca-file " + selfSigned.key())).isEqualTo(1);
            assertThat(output.toString()).contains("trusted certificates", "node.key");

            environment.put("BELAY_CA_FILE", selfSigned.certificate().toString());
            assertThat(runCli(listCommand)).isZero();
            assertThat(runCli(listCommand.replace("https", "http"))).isEqualTo(1);
            assertThat(output.toString()).contains("https");
        }
    }
}
