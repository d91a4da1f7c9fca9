package dev.belay.feature.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.model.ServerName;
import dev.belay.tls.ClientTls;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.Materializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A fake resolver maps every host name to loopback, so the tests contact only their own web
 * servers.
 */
@Timeout(300)
class ImageDownloadTest {
    private static final ActorSystem<Void> SYSTEM =
            ActorSystem.create(Behaviors.empty(), "download");
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private final List<String> resolvedHosts = new ArrayList<>();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final List<HttpServer> servers = new ArrayList<>();
    private final Path directory;
    private final ImageDownload download;
    private volatile String redirectTarget = "";

    ImageDownloadTest(@TempDir Path directory) {
        this.directory = directory;
        download =
                new ImageDownload(
                        new PinnedHttpClient(
                                Materializer.matFromSystem(SYSTEM),
                                () ->
                                        ClientTls.fromCaFile(
                                                Optional.of(directory.resolve("endpoint.pem")))),
                        host -> {
                            resolvedHosts.add(host);
                            return new InetAddress[] {LOOPBACK};
                        },
                        List.of());
    }

    @AfterEach
    void stopServers() {
        servers.forEach(server -> server.stop(0));
    }

    @AfterAll
    static void terminateActorSystem() {
        SYSTEM.terminate();
    }

    /** Starts the server and returns its address as {@code host:port}. */
    private String startServer(HttpServer server) throws IOException {
        server.bind(new InetSocketAddress(LOOPBACK, 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    try (exchange) {
                        requests.add(
                                exchange.getRequestHeaders().getFirst("Host")
                                        + exchange.getRequestURI());
                        exchange.getResponseHeaders().add("Location", redirectTarget);
                        exchange.sendResponseHeaders(
                                exchange.getRequestURI().getPath().equals("/moved") ? 302 : 200, 0);
                        exchange.getResponseBody().write("image".getBytes(StandardCharsets.UTF_8));
                    }
                });
        server.start();
        servers.add(server);
        return "images.test:" + server.getAddress().getPort();
    }

    private String fetch(String url, boolean allowLocal) throws Exception {
        try (var response = download.open(URI.create(url), allowLocal)) {
            return new String(response.body().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void sendsNoRequestToHostThatResolvesToLoopback() throws IOException {
        var host = startServer(HttpServer.create());

        assertThatThrownBy(() -> fetch("http://" + host, false))
                .hasMessageContainingAll("resolves to 127.0.0.1", "loopback", "--allow-local");
        assertThat(requests).isEmpty();
    }

    @Test
    void connectsToCheckedAddressWithoutSecondLookup() throws Exception {
        var host = startServer(HttpServer.create());

        assertThat(fetch("http://" + host, true)).isEqualTo("image");
        assertThat(resolvedHosts).containsExactly("images.test");
        assertThat(requests).containsExactly(host + "/");
    }

    @Test
    void refusesRedirectToOtherLocalPortDespiteAllowLocal() throws IOException {
        var host = startServer(HttpServer.create());
        redirectTarget = "http://" + startServer(HttpServer.create());

        assertThatThrownBy(() -> fetch("http://" + host + "/moved", true))
                .hasMessageContainingAll("redirects to 127.0.0.1", "loopback");
        assertThat(requests).containsExactly(host + "/moved");
    }

    @Test
    void preservesEncodingOfSignedUrl() throws Exception {
        var host = startServer(HttpServer.create());
        redirectTarget = "/a%2Bb%7e%3D?signature=x%2Fy%3D+z";

        assertThat(fetch("http://" + host + "/moved", true)).isEqualTo("image");
        assertThat(requests).containsExactly(host + "/moved", host + redirectTarget);
    }

    @Test
    void verifiesTlsHostNameAndRefusesRedirectToHttp() throws Exception {
        var server = HttpsServer.create();
        server.setHttpsConfigurator(
                new HttpsConfigurator(
                        SelfSignedCertificate.loadOrCreate(
                                        directory, "images.test", "127.0.0.1", Instant.now())
                                .sslContext()));
        var host = startServer(server);
        redirectTarget = "http://" + host;

        assertThat(fetch("https://" + host, true)).isEqualTo("image");
        assertThatThrownBy(() -> fetch("https://other." + host, true))
                .hasMessageContainingAll("TLS failed", "other.images.test");
        assertThatThrownBy(() -> fetch("https://" + host + "/moved", true))
                .hasMessageContaining("from HTTPS to HTTP");
    }

    @Test
    void policyBlocksAddressesOfThisMachineAndOtherNodes() throws IOException {
        var beta =
                new NodeInfo(
                        new ServerName("beta"),
                        "server",
                        "192.0.2.2",
                        "https://192.0.2.9",
                        true,
                        true,
                        "up",
                        Optional.empty(),
                        List.of(),
                        Optional.empty(),
                        Optional.empty(),
                        List.of(),
                        Optional.empty());

        var policy =
                new ImageDownload(
                                download.client(),
                                host -> new InetAddress[] {InetAddress.ofLiteral(host)},
                                List.of(beta))
                        .createPolicy();

        assertThat(policy.nodeAddresses()).contains(LOOPBACK, InetAddress.ofLiteral("192.0.2.2"));
        assertThat(policy.apiEndpoints())
                .containsExactly(new InetSocketAddress(InetAddress.ofLiteral("192.0.2.9"), 443));
    }

    @Test
    void refusesAddressOfNodeOnAddedLink() throws IOException {
        var address = new ClusterLinks.NodeAddress(new ServerName("bravo"), "192.0.2.7");
        var links =
                new ClusterLinks(
                        List.of(new ClusterLinks.Link("192.0.2.0/24", false, List.of(address))));
        var policy =
                new ImageDownload(download.client(), download.resolver(), List.of(), links)
                        .createPolicy();

        assertThat(
                        policy.forbiddenAddressKind(
                                        new InetSocketAddress(
                                                InetAddress.ofLiteral(address.address()), 80))
                                .orElseThrow())
                .contains("node");
    }
}
