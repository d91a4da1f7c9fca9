package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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

/** Who is answered, wherever a request comes from: none of these is sent. */
class GateTest {
    private static final ActorSystem<Void> SYSTEM = ActorSystem.create(Behaviors.empty(), "gate");
    private static final String TOKEN = "0123456789abcdef/+==";
    private static final String ELSEWHERE = "192.0.2.7";

    private final FakeAdmin admin = new FakeAdmin();

    @TempDir private Path folder;
    private Gate gate = new Gate(Optional.empty());

    @BeforeEach
    void makeToken() throws IOException {
        var ours =
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
        var file = Files.createFile(folder.resolve("token"), ours);
        gate = new Gate(Optional.of(Token.read(Files.writeString(file, TOKEN + "\n"))));
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    private HttpResponse answer(HttpRequest request, String peer, String authorization)
            throws Exception {
        var from = RemoteAddress.create(InetAddress.ofLiteral(peer));
        var sent = request.addAttribute(AttributeKeys.remoteAddress, from);
        var endpoint = new Endpoint("127.0.0.1", 0, gate, Optional.empty());
        return admin.api(Limits.DEFAULT, endpoint)
                .function(SYSTEM)
                .apply(
                        authorization.isEmpty()
                                ? sent
                                : sent.addHeader(RawHeader.create("Authorization", authorization)))
                .toCompletableFuture()
                .join();
    }

    private int status(String peer, String authorization) throws Exception {
        return answer(HttpRequest.GET("/api/v1/vms"), peer, authorization).status().intValue();
    }

    private static JsonNode body(HttpResponse response) throws IOException {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return new ObjectMapper().readTree(((HttpEntity.Strict) entity).getData().utf8String());
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"})
    void onThisMachineNobodyNeedsAToken(String peer) throws Exception {
        assertThat(status(peer, "")).isEqualTo(200);
        assertThat(status(peer, "Bearer another")).isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {ELSEWHERE, "2001:db8::7", "0.0.0.0"})
    void beyondItOnlyTheTokenOpens(String peer) throws Exception {
        assertThat(status(peer, "Bearer " + TOKEN)).isEqualTo(200);
        assertThat(status(peer, "bearer  " + TOKEN)).isEqualTo(200);
        for (var wrong :
                new String[] {
                    "",
                    "Bearer",
                    "Bearer ",
                    TOKEN,
                    "Basic " + TOKEN,
                    "Bearer " + TOKEN + "=",
                    "Bearer " + TOKEN.substring(1)
                }) {
            assertThat(status(peer, wrong)).as("'%s'", wrong).isEqualTo(401);
        }
    }

    @Test
    void nobodyIsOnThisMachineBecauseAHeaderSaysSo() throws Exception {
        var request =
                HttpRequest.GET("/api/v1/vms")
                        .addHeader(RawHeader.create("X-Forwarded-For", "127.0.0.1"))
                        .addHeader(RawHeader.create("X-Real-Ip", "127.0.0.1"));

        assertThat(answer(request, ELSEWHERE, "").status().intValue()).isEqualTo(401);
    }

    @Test
    void withoutATokenEverybodyIsAnswered() throws Exception {
        gate = new Gate(Optional.empty());

        assertThat(status(ELSEWHERE, "")).isEqualTo(200);
    }

    @Test
    void whoIsRefusedChangesNothingAndHearsWhatToDo() throws Exception {
        var create =
                HttpRequest.POST("/api/v1/vms")
                        .withEntity(ContentTypes.APPLICATION_JSON, TestNode.spec("web"));

        var refused = answer(create, ELSEWHERE, "Bearer another");

        assertThat(refused.status().intValue()).isEqualTo(401);
        assertThat(refused.getHeader("WWW-Authenticate").orElseThrow().value()).isEqualTo("Bearer");
        assertThat(body(refused).path("type").asText()).isEqualTo("urn:belay:problem:unauthorized");
        assertThat(body(refused).path("hint").asText()).contains("--token-file", "Bearer");
        assertThat(admin.vms()).isEmpty();
        assertThat(answer(create, ELSEWHERE, "Bearer " + TOKEN).status().intValue()).isEqualTo(201);
        assertThat(admin.vms()).hasSize(1);
    }

    /** Its event stream cannot send the token, so a page gets a cookie for it. */
    @Test
    void aPageSendsTheTokenOnceAndThenItsCookie() throws Exception {
        var open = HttpRequest.POST("/api/v1/session");
        assertThat(answer(open, ELSEWHERE, "").status().intValue()).isEqualTo(401);
        assertThat(answer(open, "127.0.0.1", "Bearer another").status().intValue()).isEqualTo(401);

        var set = answer(open, ELSEWHERE, "Bearer " + TOKEN).getHeader("Set-Cookie").orElseThrow();
        assertThat(set.value())
                .contains("HttpOnly", "SameSite=Strict")
                .doesNotContain(TOKEN, TOKEN.substring(0, 16));
        var cookie = set.value().substring(0, set.value().indexOf(';'));

        assertThat(answer(with(cookie), ELSEWHERE, "").status().intValue()).isEqualTo(200);
        assertThat(answer(with(cookie + "0"), ELSEWHERE, "").status().intValue()).isEqualTo(401);
    }

    /** Browsers add a cookie by themselves, unlike a token. */
    @Test
    void aCookieDoesNotMakeAPageOfAnotherSiteOurs() throws Exception {
        var set =
                answer(HttpRequest.POST("/api/v1/session"), ELSEWHERE, "Bearer " + TOKEN)
                        .getHeader("Set-Cookie")
                        .orElseThrow()
                        .value();
        var order =
                with(set.substring(0, set.indexOf(';')))
                        .withMethod(HttpMethods.POST)
                        .addHeader(RawHeader.create("Origin", "http://other.example"));

        assertThat(answer(order, ELSEWHERE, "").status().intValue()).isEqualTo(403);
    }

    private static HttpRequest with(String cookie) {
        return HttpRequest.GET("/api/v1/vms").addHeader(RawHeader.create("Cookie", cookie));
    }

    /** For load balancers: they need the status, and nobody needs to learn names from it. */
    @Test
    void strangersSeeThatANodeIsWellAndNoMore() throws Exception {
        var ready = HttpRequest.GET("/api/v1/health/ready");

        assertThat(body(answer(HttpRequest.GET("/api/v1/health/live"), ELSEWHERE, "")).toString())
                .isEqualTo("{\"live\":true}");
        assertThat(body(answer(ready, ELSEWHERE, "")).toString()).isEqualTo("{\"ready\":true}");
        assertThat(body(answer(ready, ELSEWHERE, "Bearer " + TOKEN)).has("node")).isTrue();
    }

    /** That the server tells the gate where a request comes from. */
    @Test
    void aRealRequestOnLoopbackNeedsNoToken() {
        try (var node = new TestNode(gate, Optional.empty())) {
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);
        }
    }

    @Test
    void onlyAnEndpointBeyondLoopbackWithoutATokenIsOpenToAll() {
        var open = new Gate(Optional.empty());

        assertThat(new Endpoint("0.0.0.0", 1, open, Optional.empty()).isOpenToAll()).isTrue();
        assertThat(new Endpoint("192.0.2.1", 1, open, Optional.empty()).isOpenToAll()).isTrue();
        assertThat(new Endpoint("0.0.0.0", 1, gate, Optional.empty()).isOpenToAll()).isFalse();
        assertThat(new Endpoint("127.0.0.1", 1, open, Optional.empty()).isOpenToAll()).isFalse();
        assertThat(new Endpoint("localhost", 1, open, Optional.empty()).isOpenToAll()).isFalse();
    }
}
