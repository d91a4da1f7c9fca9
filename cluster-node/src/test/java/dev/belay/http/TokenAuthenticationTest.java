package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.RemoteAddress;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/**
 * Tests token authentication for local and remote clients. Remote addresses are simulated by
 * calling the routes directly.
 */
class TokenAuthenticationTest {
    private static final ActorSystem<Void> SYSTEM =
            ActorSystem.create(Behaviors.empty(), "token-auth");
    private static final String TOKEN = "0123456789abcdef/+==";
    private static final String REMOTE_ADDRESS = "192.0.2.7";

    private final FakeCluster cluster = new FakeCluster();

    @TempDir private Path directory;
    private SharedTokenAuth authenticator = new SharedTokenAuth(Optional.empty());

    @BeforeEach
    void createToken() throws IOException {
        var ownerOnly =
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
        var file = Files.createFile(directory.resolve("token"), ownerOnly);
        authenticator =
                new SharedTokenAuth(
                        Optional.of(SharedToken.read(Files.writeString(file, TOKEN + "\n"))));
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    private HttpResponse send(HttpRequest request, String clientAddress, String authorization)
            throws Exception {
        var remoteAddress = RemoteAddress.create(InetAddress.ofLiteral(clientAddress));
        var requestWithAddress = request.addAttribute(AttributeKeys.remoteAddress, remoteAddress);
        var endpoint = new Endpoint("127.0.0.1", 0, authenticator, Optional.empty());
        return cluster.api(ApiLimits.DEFAULT, endpoint)
                .function(SYSTEM)
                .apply(
                        authorization.isEmpty()
                                ? requestWithAddress
                                : requestWithAddress.addHeader(
                                        RawHeader.create("Authorization", authorization)))
                .toCompletableFuture()
                .join();
    }

    private int statusCodeOfListVms(String clientAddress, String authorization) throws Exception {
        return send(HttpRequest.GET("/api/v1/vms"), clientAddress, authorization)
                .status()
                .intValue();
    }

    private static JsonNode body(HttpResponse response) throws IOException {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return Mappers.PLAIN.readTree(((HttpEntity.Strict) entity).getData().utf8String());
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"})
    void loopbackClientNeedsNoToken(String clientAddress) throws Exception {
        assertThat(statusCodeOfListVms(clientAddress, "")).isEqualTo(200);
        assertThat(statusCodeOfListVms(clientAddress, "Bearer another")).isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {REMOTE_ADDRESS, "2001:db8::7", "0.0.0.0"})
    void remoteClientNeedsExactToken(String clientAddress) throws Exception {
        assertThat(statusCodeOfListVms(clientAddress, "Bearer " + TOKEN)).isEqualTo(200);
        assertThat(statusCodeOfListVms(clientAddress, "bearer  " + TOKEN)).isEqualTo(200);
        for (var invalidHeader :
                new String[] {
                    "",
                    "Bearer",
                    "Bearer ",
                    TOKEN,
                    "Basic " + TOKEN,
                    "Bearer " + TOKEN + "=",
                    "Bearer " + TOKEN.substring(1)
                }) {
            assertThat(statusCodeOfListVms(clientAddress, invalidHeader))
                    .as("'%s'", invalidHeader)
                    .isEqualTo(401);
        }
    }

    @Test
    void ignoresForwardingHeadersThatClaimLoopback() throws Exception {
        var request =
                HttpRequest.GET("/api/v1/vms")
                        .addHeader(RawHeader.create("X-Forwarded-For", "127.0.0.1"))
                        .addHeader(RawHeader.create("X-Real-Ip", "127.0.0.1"));

        assertThat(send(request, REMOTE_ADDRESS, "").status().intValue()).isEqualTo(401);
    }

    @Test
    void acceptsAllClientsWhenNoTokenIsConfigured() throws Exception {
        authenticator = new SharedTokenAuth(Optional.empty());

        assertThat(statusCodeOfListVms(REMOTE_ADDRESS, "")).isEqualTo(200);
    }

    @Test
    void unauthorizedRequestChangesNothingAndGetsHint() throws Exception {
        var createRequest =
                HttpRequest.POST("/api/v1/vms")
                        .withEntity(ContentTypes.APPLICATION_JSON, TestNode.validVmSpec("web"));

        var response = send(createRequest, REMOTE_ADDRESS, "Bearer another");

        assertThat(response.status().intValue()).isEqualTo(401);
        assertThat(response.getHeader("WWW-Authenticate").orElseThrow().value())
                .isEqualTo("Bearer");
        assertThat(body(response).path("type").asString())
                .isEqualTo("urn:belay:problem:unauthorized");
        assertThat(body(response).path("hint").asString()).contains("--token-file", "Bearer");
        assertThat(cluster.vms()).isEmpty();
        assertThat(send(createRequest, REMOTE_ADDRESS, "Bearer " + TOKEN).status().intValue())
                .isEqualTo(201);
        assertThat(cluster.vms()).hasSize(1);
    }

    /**
     * A browser's event stream cannot send an Authorization header, so the console uses a cookie.
     */
    @Test
    void exchangesTokenForSessionCookie() throws Exception {
        var loginRequest = HttpRequest.POST("/api/v1/session");
        assertThat(send(loginRequest, REMOTE_ADDRESS, "").status().intValue()).isEqualTo(401);
        assertThat(send(loginRequest, "127.0.0.1", "Bearer another").status().intValue())
                .isEqualTo(401);

        var setCookie =
                send(loginRequest, REMOTE_ADDRESS, "Bearer " + TOKEN)
                        .getHeader("Set-Cookie")
                        .orElseThrow();
        assertThat(setCookie.value())
                .contains("HttpOnly", "SameSite=Strict")
                .doesNotContain(TOKEN, TOKEN.substring(0, 16));
        var cookie = setCookie.value().substring(0, setCookie.value().indexOf(';'));

        assertThat(send(requestWithCookie(cookie), REMOTE_ADDRESS, "").status().intValue())
                .isEqualTo(200);
        assertThat(send(requestWithCookie(cookie + "0"), REMOTE_ADDRESS, "").status().intValue())
                .isEqualTo(401);
    }

    /**
     * A browser may also attach the cookie to requests from other sites. The cookie alone does not
     * prove that a request came from the console.
     */
    @Test
    void cookieDoesNotAuthorizeCrossSiteRequest() throws Exception {
        var setCookie =
                send(HttpRequest.POST("/api/v1/session"), REMOTE_ADDRESS, "Bearer " + TOKEN)
                        .getHeader("Set-Cookie")
                        .orElseThrow()
                        .value();
        var crossSiteRequest =
                requestWithCookie(setCookie.substring(0, setCookie.indexOf(';')))
                        .withMethod(HttpMethods.POST)
                        .addHeader(RawHeader.create("Origin", "http://other.example"));

        assertThat(send(crossSiteRequest, REMOTE_ADDRESS, "").status().intValue()).isEqualTo(403);
    }

    private static HttpRequest requestWithCookie(String cookie) {
        return HttpRequest.GET("/api/v1/vms").addHeader(RawHeader.create("Cookie", cookie));
    }

    /**
     * Anyone can call the health check, because load balancers have no token. The response to such
     * a call must not reveal node names.
     */
    @Test
    void unauthenticatedHealthCheckReturnsOnlyStatus() throws Exception {
        var readinessRequest = HttpRequest.GET("/api/v1/health/ready");

        assertThat(
                        body(send(HttpRequest.GET("/api/v1/health/live"), REMOTE_ADDRESS, ""))
                                .toString())
                .isEqualTo("{\"live\":true}");
        assertThat(body(send(readinessRequest, REMOTE_ADDRESS, "")).toString())
                .isEqualTo("{\"ready\":true}");
        assertThat(body(send(readinessRequest, REMOTE_ADDRESS, "Bearer " + TOKEN)).has("node"))
                .isTrue();
    }

    /** Verifies that the HTTP server passes the client address to the authentication check. */
    @Test
    void realLoopbackRequestNeedsNoToken() {
        try (var node = new TestNode(authenticator, Optional.empty())) {
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);
        }
    }

    @Test
    void endpointIsExposedUnlessItHasTokenOrBindsToLoopback() {
        var noToken = new SharedTokenAuth(Optional.empty());

        assertThat(new Endpoint("0.0.0.0", 1, noToken, Optional.empty()).isExposedWithoutToken())
                .isTrue();
        assertThat(new Endpoint("192.0.2.1", 1, noToken, Optional.empty()).isExposedWithoutToken())
                .isTrue();
        assertThat(
                        new Endpoint("0.0.0.0", 1, authenticator, Optional.empty())
                                .isExposedWithoutToken())
                .isFalse();
        assertThat(new Endpoint("127.0.0.1", 1, noToken, Optional.empty()).isExposedWithoutToken())
                .isFalse();
        assertThat(new Endpoint("localhost", 1, noToken, Optional.empty()).isExposedWithoutToken())
                .isFalse();
    }
}
