package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeAdmin;
import dev.belay.http.Gate;
import dev.belay.http.Limits;
import dev.belay.http.Token;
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

/** Calls the routes of nodes that share a fake cluster log. No request uses the network. */
class TokenSessionsTest {
    private static final ActorSystem<Void> SYSTEM =
            ActorSystem.create(Behaviors.empty(), "sessions");
    private static final String TOKEN = "0123456789abcdef";
    private static final String PATH = "/api/v1/session";

    private final FakeAdmin cluster = new FakeAdmin();
    private final Path directory;
    private final Gate gate;
    private final TokenSessions alpha;
    private final TokenSessions beta;
    private volatile Instant now = Instant.parse("2026-11-01T08:00:00Z");

    TokenSessionsTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        cluster.version = 4;
        gate = gate(TOKEN);
        alpha = start("alpha", cluster);
        beta = start("beta", cluster);
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    private Gate gate(String token) throws IOException {
        var file = Files.createTempFile(directory, "token", "");
        return new Gate(Optional.of(Token.read(Files.writeString(file, token))));
    }

    private TokenSessions start(String name, FakeAdmin log) {
        return new TokenSessions(log, log, () -> now, Optional.of(directory.resolve(name)));
    }

    private HttpResponse call(TokenSessions node, HttpRequest request, String header, String value)
            throws Exception {
        cluster.tokenSessions = node;
        var peer = RemoteAddress.create(InetAddress.ofLiteral("192.0.2.7"));
        return cluster.api(Limits.DEFAULT, new Endpoint("127.0.0.1", 0, gate, Optional.empty()))
                .function(SYSTEM)
                .apply(
                        request.addHeader(RawHeader.create(header, value))
                                .addAttribute(AttributeKeys.remoteAddress, peer))
                .toCompletableFuture()
                .join();
    }

    private String logIn() throws Exception {
        var response = call(alpha, HttpRequest.POST(PATH), "Authorization", "Bearer " + TOKEN);
        return response.getHeader("Set-Cookie").orElseThrow().value().split(";", 2)[0];
    }

    private int logOut(String cookie) throws Exception {
        return call(alpha, HttpRequest.DELETE(PATH), "Cookie", cookie).status().intValue();
    }

    private int status(TokenSessions node, String cookie) throws Exception {
        return call(node, HttpRequest.GET(PATH), "Cookie", cookie).status().intValue();
    }

    @Test
    void aSessionWorksOnEveryNodeForTwelveHours() throws Exception {
        var cookie = logIn();
        var body = (HttpEntity.Strict) call(beta, HttpRequest.GET(PATH), "Cookie", cookie).entity();
        assertThat(body.getData().utf8String()).contains("2026-11-01T20:00:00Z");

        now = Instant.parse("2026-11-01T19:59:59Z");
        assertThat(status(start("alpha", cluster), cookie)).isEqualTo(200);

        now = Instant.parse("2026-11-01T20:00:00Z");
        assertThat(status(alpha, cookie)).isEqualTo(401);
        cluster.knowsAccounts = false;
        assertThat(status(alpha, cookie)).isEqualTo(401);
    }

    @Test
    void aSessionFromAClockThatIsFarAheadIsRejected() throws Exception {
        var cookie = logIn();
        now = Instant.parse("2026-11-01T06:00:00Z");

        assertThat(status(beta, cookie)).isEqualTo(401);
    }

    @Test
    void loggingOutEndsOnlyThatSessionOnEveryNode() throws Exception {
        var cookie = logIn();
        var other = logIn();

        assertThat(logOut(cookie)).isEqualTo(200);

        assertThat(status(alpha, cookie)).isEqualTo(401);
        assertThat(status(beta, cookie)).isEqualTo(401);
        assertThat(status(alpha, other)).isEqualTo(200);
        assertThat(cluster.accounts().areUsed()).isFalse();
    }

    @Test
    void aRestartedNodeKnowsLogoutsBeforeItReadsTheClusterLog() throws Exception {
        var cookie = logIn();
        logOut(cookie);
        beta.sync();

        assertThat(status(start("alpha", new FakeAdmin()), cookie)).isEqualTo(401);
        assertThat(status(start("beta", new FakeAdmin()), cookie)).isEqualTo(401);
    }

    @Test
    void aLogoutDuringAnUpdateIsReplicatedOnceTheUpdateIsFinal() throws Exception {
        cluster.version = 3;
        var cookie = logIn();
        assertThat(logOut(cookie)).isEqualTo(200);
        alpha.sync();
        assertThat(status(alpha, cookie)).isEqualTo(401);
        assertThat(cluster.state(Singletons.REVOKED_SESSIONS).sessions()).isEmpty();

        cluster.version = 4;
        start("alpha", cluster).sync();

        assertThat(status(beta, cookie)).isEqualTo(401);
    }

    @Test
    void aLogoutThatCannotBeStoredIsReportedAndRetried() throws Exception {
        var cookie = logIn();
        var obstacle = Files.createDirectory(directory.resolve("alpha"));
        assertThat(logOut(cookie)).isEqualTo(503);
        assertThat(status(alpha, cookie)).isEqualTo(401);

        Files.delete(obstacle);
        alpha.sync();

        assertThat(status(beta, cookie)).isEqualTo(401);
    }

    @Test
    void aCookieIsValidOnlyUnchangedAndWithTheSameToken() throws IOException {
        var session = new TokenSession("abc123", now);
        var cookie = gate.cookie(session).orElseThrow();
        assertThat(gate.session(cookie)).contains(session);
        assertThat(gate(TOKEN + "0").session(cookie)).isEmpty();
        assertThat(new Gate(Optional.empty()).session(cookie)).isEmpty();

        var random = new Random(1);
        for (int i = 0; i < 1000; i++) {
            int at = random.nextInt(cookie.length());
            var changed =
                    cookie.substring(0, at)
                            + (char) random.nextInt(128)
                            + cookie.substring(at + random.nextInt(2));
            assertThat(gate.session(changed).isPresent())
                    .as("%s", changed)
                    .isEqualTo(changed.equals(cookie));
        }
    }
}
