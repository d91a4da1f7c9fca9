package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.access.TokenSession;
import dev.belay.http.ApiLimits;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeCluster;
import dev.belay.http.SharedToken;
import dev.belay.http.SharedTokenAuth;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.Random;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.RemoteAddress;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the cookie sessions that clients obtain with the shared API token. The simulated nodes
 * share a fake cluster log, and no request uses the network.
 */
class TokenSessionsTest {
    private static final ActorSystem<Void> SYSTEM =
            ActorSystem.create(Behaviors.empty(), "sessions");
    private static final String TOKEN = "0123456789abcdef";
    private static final String SESSION_PATH = "/api/v1/session";

    private final FakeCluster cluster = new FakeCluster();
    private final Path directory;
    private final SharedTokenAuth authenticator;
    private final TokenSessions alpha;
    private final TokenSessions beta;
    private volatile Instant now = Instant.parse("2026-11-01T08:00:00Z");

    TokenSessionsTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        authenticator = authenticatorFor(TOKEN);
        alpha = startNode("alpha", cluster);
        beta = startNode("beta", cluster);
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    private SharedTokenAuth authenticatorFor(String token) throws IOException {
        var file = Files.createTempFile(directory, "token", "");
        return new SharedTokenAuth(Optional.of(SharedToken.read(Files.writeString(file, token))));
    }

    private TokenSessions startNode(String name, FakeCluster fakeCluster) {
        return new TokenSessions(
                fakeCluster, fakeCluster, () -> now, Optional.of(directory.resolve(name)));
    }

    private HttpResponse sendWithHeader(
            TokenSessions node, HttpRequest request, String header, String value) throws Exception {
        cluster.tokenSessions = node;
        var peer = RemoteAddress.create(InetAddress.ofLiteral("192.0.2.7"));
        return cluster.api(
                        ApiLimits.DEFAULT,
                        new Endpoint("127.0.0.1", 0, authenticator, Optional.empty()))
                .function(SYSTEM)
                .apply(
                        request.addHeader(RawHeader.create(header, value))
                                .addAttribute(AttributeKeys.remoteAddress, peer))
                .toCompletableFuture()
                .join();
    }

    private String logIn() throws Exception {
        var response =
                sendWithHeader(
                        alpha, HttpRequest.POST(SESSION_PATH), "Authorization", "Bearer " + TOKEN);
        return response.getHeader("Set-Cookie").orElseThrow().value().split(";", 2)[0];
    }

    private int logOut(String cookie) throws Exception {
        return sendWithHeader(alpha, HttpRequest.DELETE(SESSION_PATH), "Cookie", cookie)
                .status()
                .intValue();
    }

    private int sessionHttpStatus(TokenSessions node, String cookie) throws Exception {
        return sendWithHeader(node, HttpRequest.GET(SESSION_PATH), "Cookie", cookie)
                .status()
                .intValue();
    }

    @Test
    void sessionWorksOnEveryNodeForTwelveHours() throws Exception {
        var cookie = logIn();
        var body =
                (HttpEntity.Strict)
                        sendWithHeader(beta, HttpRequest.GET(SESSION_PATH), "Cookie", cookie)
                                .entity();
        assertThat(body.getData().utf8String()).contains("2026-11-01T20:00:00Z");

        now = Instant.parse("2026-11-01T19:59:59Z");
        assertThat(sessionHttpStatus(startNode("alpha", cluster), cookie)).isEqualTo(200);

        now = Instant.parse("2026-11-01T20:00:00Z");
        assertThat(sessionHttpStatus(alpha, cookie)).isEqualTo(401);
        cluster.accountsLoaded = false;
        assertThat(sessionHttpStatus(alpha, cookie)).isEqualTo(401);
    }

    @Test
    void rejectsSessionIssuedFarInFuture() throws Exception {
        var cookie = logIn();
        now = Instant.parse("2026-11-01T06:00:00Z");

        assertThat(sessionHttpStatus(beta, cookie)).isEqualTo(401);
    }

    @Test
    void logoutEndsOnlyThatSessionOnEveryNode() throws Exception {
        var cookie = logIn();
        var otherCookie = logIn();

        assertThat(logOut(cookie)).isEqualTo(200);

        assertThat(sessionHttpStatus(alpha, cookie)).isEqualTo(401);
        assertThat(sessionHttpStatus(beta, cookie)).isEqualTo(401);
        assertThat(sessionHttpStatus(alpha, otherCookie)).isEqualTo(200);
        assertThat(cluster.accounts().requiresAuthentication()).isFalse();
    }

    @Test
    void restartedNodeEnforcesLogoutsBeforeReadingClusterLog() throws Exception {
        var cookie = logIn();
        logOut(cookie);
        beta.syncRevocations();

        assertThat(sessionHttpStatus(startNode("alpha", new FakeCluster()), cookie)).isEqualTo(401);
        assertThat(sessionHttpStatus(startNode("beta", new FakeCluster()), cookie)).isEqualTo(401);
    }

    @Test
    void failureToStoreLogoutIsReportedAndRetried() throws Exception {
        var cookie = logIn();
        var blockingDirectory = Files.createDirectory(directory.resolve("alpha"));
        assertThat(logOut(cookie)).isEqualTo(503);
        assertThat(sessionHttpStatus(alpha, cookie)).isEqualTo(401);

        Files.delete(blockingDirectory);
        alpha.syncRevocations();

        assertThat(sessionHttpStatus(beta, cookie)).isEqualTo(401);
    }

    @Test
    void rejectsCookieThatIsAlteredOrSignedWithAnotherToken() throws IOException {
        var session = new TokenSession("abc123", now);
        var cookie = authenticator.signSession(session).orElseThrow();
        assertThat(authenticator.verifySession(cookie)).contains(session);
        assertThat(authenticatorFor(TOKEN + "0").verifySession(cookie)).isEmpty();
        assertThat(new SharedTokenAuth(Optional.empty()).verifySession(cookie)).isEmpty();

        var random = new Random(1);
        for (int i = 0; i < 1000; i++) {
            int index = random.nextInt(cookie.length());
            var alteredCookie =
                    cookie.substring(0, index)
                            + (char) random.nextInt(128)
                            + cookie.substring(index + random.nextInt(2));
            assertThat(authenticator.verifySession(alteredCookie).isPresent())
                    .as("%s", alteredCookie)
                    .isEqualTo(alteredCookie.equals(cookie));
        }
    }
}
