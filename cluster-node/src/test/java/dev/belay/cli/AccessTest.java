package dev.belay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.belay.http.Gate;
import dev.belay.http.SelfSigned;
import dev.belay.http.TestNode;
import dev.belay.tls.ServerCertificate;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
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
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** How commands are let in by nodes that ask for a token or speak HTTPS. */
@Timeout(300)
class AccessTest {
    private static final String SECRET = "0123456789abcdef";

    @TempDir private Path folder;
    private final Map<String, String> variables = new HashMap<>();
    private final StringWriter said = new StringWriter();

    @Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
    private static final class Root {}

    private int belay(String words) {
        said.getBuffer().setLength(0);
        var line = new CommandLine(new Root());
        CliCommands.all(name -> Optional.ofNullable(variables.get(name)))
                .forEach(line::addSubcommand);
        line.setOut(new PrintWriter(said)).setErr(new PrintWriter(said));
        return line.execute(words.split(" "));
    }

    /** Notes what it is sent, and has no VMs. */
    private static final class Listener implements AutoCloseable {
        private final HttpServer server;
        private final Set<String> heard = ConcurrentHashMap.newKeySet();

        Listener() throws IOException {
            server =
                    HttpServer.create(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            server.createContext(
                    "/",
                    exchange -> {
                        heard.add(
                                String.valueOf(
                                        exchange.getRequestHeaders().getFirst("Authorization")));
                        var none = "[]".getBytes(StandardCharsets.US_ASCII);
                        exchange.sendResponseHeaders(200, none.length);
                        exchange.getResponseBody().write(none);
                        exchange.close();
                    });
            server.start();
        }

        URI uri() {
            return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
        }

        Set<String> heard() {
            var now = new HashSet<>(heard);
            heard.clear();
            return now;
        }

        @Override
        public void close() {
            server.stop(0);
        }
    }

    @Test
    void theTokenComesFromTheOptionOrTheEnvironment() throws IOException {
        var file = Files.writeString(folder.resolve("token"), SECRET + "\n");
        try (var node = new Listener()) {
            var list = "vm list --api " + node.uri();
            assertThat(belay(list + " --token-file " + file)).isZero();
            assertThat(node.heard()).containsExactly("Bearer " + SECRET);
            assertThat(said.toString())
                    .contains("belay vm --api " + node.uri() + " --token-file " + file + " create")
                    .doesNotContain(SECRET);

            variables.put("BELAY_TOKEN_FILE", file.toString());
            assertThat(belay(list)).isZero();
            assertThat(node.heard()).containsExactly("Bearer " + SECRET);

            variables.put("BELAY_TOKEN", "another");
            assertThat(belay(list)).isZero();
            assertThat(node.heard()).containsExactly("Bearer another");
            assertThat(belay(list + " --token-file " + file)).isZero();
            assertThat(node.heard()).containsExactly("Bearer " + SECRET);
        }
    }

    @Test
    void nobodyIsSentATokenWhomTheUserDidNotName() throws IOException {
        variables.put("BELAY_TOKEN", SECRET);
        variables.put("BELAY_LAB_HOME", folder.toString());
        try (var node = new Listener()) {
            Files.createDirectories(folder.resolve("small"));
            Files.writeString(
                    folder.resolve("small/lab.json"),
                    "{\"nodes\": [{\"api\": \"%s\"}]}".formatted(node.uri()));

            assertThat(belay("vm list --lab small")).isZero();
            assertThat(node.heard()).containsExactly("null");
            variables.put("BELAY_API", node.uri().toString());
            assertThat(belay("vm list")).isZero();
            assertThat(node.heard()).containsExactly("Bearer " + SECRET);
        }
    }

    @Test
    void aBadTokenIsToldBeforeAnythingIsSentAndNeverShown() throws IOException {
        try (var node = new Listener()) {
            var list = "vm list --api " + node.uri();
            assertThat(belay(list + " --token-file " + folder.resolve("none"))).isEqualTo(1);
            assertThat(said.toString()).contains("Cannot read", "--token-file");

            variables.put("BELAY_TOKEN", SECRET + "\n" + SECRET);
            assertThat(belay(list)).isEqualTo(1);
            assertThat(said.toString()).contains("BELAY_TOKEN").doesNotContain(SECRET);
            assertThat(node.heard()).isEmpty();
        }
    }

    @Test
    void anHttpsAddressIsAskedIfItsCertificateIsTrusted() throws IOException {
        var own = SelfSigned.in(folder);
        var tls = ServerCertificate.read(own.certificate(), own.key());
        try (var node = new TestNode(new Gate(Optional.empty()), Optional.of(tls))) {
            var list = "server list --api " + node.uri();
            assertThat(node.uri()).hasScheme("https");
            assertThat(belay(list + " --ca-file " + own.certificate())).as("%s", said).isZero();
            assertThat(said.toString()).contains("alpha");

            assertThat(belay(list)).isEqualTo(1);
            assertThat(said.toString()).contains("certificate", "--ca-file");
            // Nothing was sent: that is certain, and told so.
            assertThat(belay("vm start web --api " + node.uri())).isEqualTo(1);
            assertThat(said.toString()).contains("--ca-file").doesNotContain("may or may not");

            assertThat(belay(list + " --ca-file " + own.key())).isEqualTo(1);
            assertThat(said.toString()).contains("trusted certificates", "node.key");

            variables.put("BELAY_CA_FILE", own.certificate().toString());
            assertThat(belay(list)).isZero();
            assertThat(belay(list.replace("https", "http"))).isEqualTo(1);
            assertThat(said.toString()).contains("https");
        }
    }
}
