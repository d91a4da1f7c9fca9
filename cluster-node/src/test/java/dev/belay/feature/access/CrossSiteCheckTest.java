package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.NodeInfo;
import dev.belay.http.Endpoint;
import dev.belay.http.Problem;
import dev.belay.http.SharedToken;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.TestNode;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import org.apache.pekko.http.javadsl.model.HttpMethod;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a page from another site can neither change nor read anything through the API. */
class CrossSiteCheckTest {
    private static final String TOKEN = "0123456789abcdef";
    private static final SharedTokenAuth NO_TOKEN = new SharedTokenAuth(Optional.empty());

    private static final NodeInfo ALPHA =
            new NodeInfo(
                    new ServerName("alpha"),
                    "server",
                    "alpha.cluster.example",
                    "https://Belay.example.org:8443/api",
                    true,
                    true,
                    "up",
                    Optional.empty(),
                    List.of(),
                    Optional.empty(),
                    Optional.empty(),
                    List.of(),
                    Optional.empty());

    /** The fake root directory for system files such as /etc/hosts. */
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path root;

    private Optional<Problem> findProblem(
            Optional<SSLContext> tls, HttpMethod method, String host, String origin) {
        var request = HttpRequest.create("/api/v1/vms").withMethod(method);
        if (!host.isEmpty()) {
            request = request.addHeader(RawHeader.create("Host", host));
        }
        if (!origin.isEmpty()) {
            request = request.addHeader(RawHeader.create("Origin", origin));
        }
        return new CrossSiteCheck(
                        new Endpoint(
                                "127.0.0.1", 7350, NO_TOKEN, tls.map(context -> () -> context)),
                        List.of(ALPHA),
                        root)
                .findProblem(request);
    }

    @ParameterizedTest
    @CsvSource({
        "'', true",
        "127.0.0.1:7350, true",
        "192.0.2.1, true",
        "[::1]:7350, true",
        "localhost:7350, true",
        "LocalHost., true",
        "alpha:7350, true",
        "alpha.cluster.example, true",
        "belay.example.org:7350, true",
        "other.example.org, false",
        "alpha.other.example:7350, false",
        "127.0.0.1.other.example, false",
        "10.1, false",
        "alpha.localhost, true"
    })
    void acceptsOnlyIpAddressesAndKnownHostNames(String host, boolean isAccepted) {
        assertThat(findProblem(Optional.empty(), HttpMethods.GET, host, "").isEmpty())
                .isEqualTo(isAccepted);
    }

    /** Operators may use host names that appear in no Belay setting. */
    @ParameterizedTest
    @CsvSource({
        "kvm7:7350, true",
        "kvm7.example.net, true",
        "KVM7.lan, true",
        "alpha.corp.example, true",
        "bravo.corp.example, false",
        "vms.example.net, true",
        "ads.example, false",
        "example.net, false"
    })
    void acceptsHostNamesFromSystemFiles(String host, boolean isAccepted) throws IOException {
        writeSystemFile("proc/sys/kernel/hostname", "kvm7\n");
        writeSystemFile(
                "etc/hosts",
                """
                127.0.0.1 localhost ads.example
                127.0.1.1 kvm7.example.net kvm7  # the Debian default
                10.0.0.11 vms.example.net alpha.cluster.example
                """);
        writeSystemFile("etc/resolv.conf", "nameserver 10.0.0.1\nsearch lan corp.example.\n");

        assertThat(findProblem(Optional.empty(), HttpMethods.GET, host, "").isEmpty())
                .isEqualTo(isAccepted);
    }

    private void writeSystemFile(String file, String text) throws IOException {
        Files.createDirectories(root.resolve(file).getParent());
        Files.writeString(root.resolve(file), text);
    }

    @Test
    void tlsSkipsHostCheckButNotOriginCheck() throws Exception {
        var tls = Optional.of(SSLContext.getDefault());

        assertThat(findProblem(tls, HttpMethods.GET, "other.example.org", "")).isEmpty();
        assertThat(findProblem(tls, HttpMethods.POST, "alpha", "https://other.example"))
                .isPresent();
    }

    @ParameterizedTest
    @CsvSource({
        "'', true",
        "http://alpha:7350, true",
        "https://ALPHA:7350, true",
        "https://belay.example.org:8443, true",
        "http://alpha, false",
        "http://alpha:3000, false",
        "http://other.example, false",
        "http://other.example/alpha:7350, false",
        "chrome-extension://abcdef, false",
        "null, false"
    })
    void acceptsModifyingRequestsOnlyFromOwnOrigin(String origin, boolean isAccepted) {
        for (var method : List.of(HttpMethods.POST, HttpMethods.PUT, HttpMethods.DELETE)) {
            assertThat(findProblem(Optional.empty(), method, "alpha:7350", origin).isEmpty())
                    .as("%s", method)
                    .isEqualTo(isAccepted);
        }
        assertThat(findProblem(Optional.empty(), HttpMethods.GET, "alpha:7350", origin))
                .as("GET is allowed, because a page from another site cannot read the response")
                .isEmpty();
    }

    /** Uses raw requests, to check that the headers survive the HTTP server's parsing. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "Host: 127.0.0.1\r\nOrigin: http://other.example",
                "Host: 127.0.0.1\r\nOrigin: null",
                "Host: 127.0.0.1\r\nOrigin: chrome-extension://abcdef",
                "Host: other.example",
                "Host: other.example\r\nOrigin: http://other.example"
            })
    void rejectsCrossSiteRequestWithoutToken(String headers, @TempDir Path directory)
            throws Exception {
        var token = SharedToken.read(Files.writeString(directory.resolve("token"), TOKEN));
        try (var node = new TestNode(new SharedTokenAuth(Optional.of(token)), Optional.empty())) {
            assertThat(sendCreateRequest(node, headers))
                    .contains(" 403 ", "urn:belay:problem:foreign-page");
            assertThat(node.cluster.vms()).isEmpty();

            assertThat(sendCreateRequest(node, headers + "\r\nAuthorization: Bearer " + TOKEN))
                    .as("accepted with the token, which a page from another site cannot have")
                    .contains(" 201 ");
        }
    }

    /**
     * A load balancer may send its own name in the Host header, and needs only the readiness flag.
     */
    @Test
    void healthCheckWithUnknownHostNameReturnsOnlyReadiness() throws IOException {
        try (var node = new TestNode()) {
            var response =
                    sendRawRequest(node, "GET /api/v1/health/ready", "Host: other.example", "");

            assertThat(response).contains(" 200 ").endsWith("{\"ready\":true}");
        }
    }

    private static String sendCreateRequest(TestNode node, String headers) throws IOException {
        return sendRawRequest(
                node,
                "POST /api/v1/vms",
                headers + "\r\nContent-Type: application/json",
                TestNode.validVmSpec("web"));
    }

    private static String sendRawRequest(
            TestNode node, String methodAndPath, String headers, String body) throws IOException {
        try (var socket = new Socket(InetAddress.getLoopbackAddress(), node.port())) {
            var request =
                    "%s HTTP/1.1\r\n%s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
                            .formatted(methodAndPath, headers, body.length(), body);
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
