package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Role;
import dev.belay.http.Caller;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeAdmin;
import dev.belay.http.Gate;
import dev.belay.http.HttpApi;
import dev.belay.http.Limits;
import dev.belay.http.TestNode;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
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
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What each role may do, asked from another machine: none of these requests is sent. */
class RolesTest {
    private static final ActorSystem<Void> SYSTEM = ActorSystem.create(Behaviors.empty(), "roles");
    private static final String ELSEWHERE = "192.0.2.7";
    private static final String LIMITED = "web-operator";

    private final FakeAdmin admin = new FakeAdmin();
    private final Map<String, String> tokens = new HashMap<>();

    @BeforeEach
    void letSomeIn() {
        for (var role : Role.values()) {
            issue(role.word(), new Allowance(role, List.of()));
        }
        issue(LIMITED, new Allowance(Role.OPERATOR, List.of("web*")));
    }

    private void issue(String name, Allowance may) {
        var word = Secrets.token();
        tokens.put(name, word);
        var wish = new AccessInput.IssueToken(name, may, Duration.ofHours(1), Secrets.secret(word));
        admin.request(wish, Caller.ROOT.asks(wish));
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    private HttpResponse answer(HttpRequest request, String who, String from) throws Exception {
        var peer = RemoteAddress.create(InetAddress.ofLiteral(from));
        var sent = request.addAttribute(AttributeKeys.remoteAddress, peer);
        var endpoint = new Endpoint("0.0.0.0", 0, new Gate(Optional.empty()), Optional.empty());
        return admin.api(Limits.DEFAULT, endpoint)
                .function(SYSTEM)
                .apply(
                        who.isEmpty()
                                ? sent
                                : sent.addHeader(
                                        RawHeader.create(
                                                "Authorization", "Bearer " + tokens.get(who))))
                .toCompletableFuture()
                .join();
    }

    private int status(String method, String path, String who) throws Exception {
        var request =
                HttpRequest.create("/api/v1" + path)
                        .withMethod(HttpMethods.lookup(method).orElseThrow());
        return answer(request, who, ELSEWHERE).status().intValue();
    }

    private static JsonNode body(HttpResponse response) throws IOException {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return new ObjectMapper().readTree(((HttpEntity.Strict) entity).getData().utf8String());
    }

    /** Each is asked so that it is refused where it would change something or never end. */
    @Test
    void eachOperationIsForThoseWhomTheDocumentNames() throws Exception {
        JsonNode document;
        try (var in = HttpApi.class.getResourceAsStream("openapi.yaml")) {
            document = new YAMLMapper().readTree(in);
        }
        int calls = 0;
        for (var path : document.path("paths").properties()) {
            for (var operation : path.getValue().properties()) {
                if (operation.getKey().equals("parameters")) {
                    continue;
                }
                var method = operation.getKey().toUpperCase(Locale.ROOT);
                var asked =
                        path.getKey().replace("{name}", "web").replace("{backup}", "one")
                                + "?never=so";
                var least = operation.getValue().path("x-role").asText();
                for (var who : List.of("", "viewer", "operator", "admin")) {
                    boolean isLet =
                            least.equals("anybody") || (!who.isEmpty() && rank(who) >= rank(least));
                    assertThat(status(method, asked, who))
                            .as("%s %s as '%s'", method, asked, who)
                            .isEqualTo(isLet ? 400 : who.isEmpty() ? 401 : 403);
                    calls++;
                }
            }
        }
        assertThat(calls).isGreaterThan(150);
    }

    private static int rank(String role) {
        return Role.valueOf(role.toUpperCase(Locale.ROOT)).ordinal();
    }

    @Test
    void aRoleForSomeVmsIsNoneForOthersNorForTheCluster() throws Exception {
        assertThat(status("POST", "/vms/web1/start", LIMITED)).isEqualTo(404);
        assertThat(status("POST", "/vms/shop/start", LIMITED)).isEqualTo(403);
        assertThat(status("GET", "/vms/shop", LIMITED)).isEqualTo(403);
        assertThat(status("GET", "/vms/%73hop", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/arm", LIMITED)).isEqualTo(403);
        assertThat(status("PUT", "/images/a?url=invalid", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/images/a/upload", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/spread", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/vms/web1/clone?as=web2", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/vms/shop/revert?to=a", LIMITED)).isEqualTo(403);
        assertThat(status("GET", "/vms/shop/load", LIMITED)).isEqualTo(403);
        assertThat(status("POST", "/arm", "operator")).isEqualTo(200);
        assertThat(status("GET", "/overview", LIMITED)).isEqualTo(200);
    }

    /** The fake node is a witness, so a permitted request ends in a conflict, not a download. */
    @Test
    void onlyAdminsMayAllowLocalDownloads() throws Exception {
        var path = "/images/a?url=http://images.invalid/a";

        assertThat(status("PUT", path, "operator")).isEqualTo(409);
        assertThat(status("PUT", path + "&allowLocal=true", "operator")).isEqualTo(403);
        assertThat(status("PUT", path + "&allowLocal=true", "admin")).isEqualTo(409);
    }

    private HttpRequest create(String spec) {
        return HttpRequest.POST("/api/v1/vms").withEntity(ContentTypes.APPLICATION_JSON, spec);
    }

    /** There the name is in the body, and so are files that may be anybody's. */
    @Test
    void whatABodyNamesCountsToo() throws Exception {
        var own =
                "{\"name\": \"web1\", \"memoryMiB\": 64, \"disks\": [{\"name\": \"root\", \"kind\": \"mirrored\", \"sizeMiB\": 64}]}";

        var refused = answer(create(TestNode.spec("shop")), LIMITED, ELSEWHERE);
        assertThat(refused.status().intValue()).isEqualTo(403);
        assertThat(body(refused).path("detail").asText())
                .contains("'shop'", "operator of web*", "Nothing was changed");
        assertThat(answer(create(TestNode.spec("web1")), LIMITED, ELSEWHERE).status().intValue())
                .as("it names a kernel")
                .isEqualTo(403);
        assertThat(admin.vms()).isEmpty();
        assertThat(answer(create(own), LIMITED, ELSEWHERE).status().intValue()).isEqualTo(201);
    }

    private int change(String name, String spec) throws Exception {
        var request =
                HttpRequest.PUT("/api/v1/vms/" + name)
                        .withEntity(ContentTypes.APPLICATION_JSON, spec);
        return answer(request, LIMITED, ELSEWHERE).status().intValue();
    }

    /** A guest can write a header into its disk that names files of others, for another format. */
    @Test
    void aFileThatAVmHasIsNotUsedInAnotherWay() throws Exception {
        var has =
                "{\"name\": \"web1\", \"memoryMiB\": %d, \"disks\": [{\"name\": \"root\", \"kind\": \"shared\", \"path\": \"/d.img\", \"format\": \"%s\"}], \"nics\": [{\"bridge\": \"%s\"}]}";
        assertThat(
                        answer(create(has.formatted(64, "raw", "br0")), "admin", ELSEWHERE)
                                .status()
                                .intValue())
                .isEqualTo(201);

        assertThat(change("web1", has.formatted(64, "qcow2", "br0"))).isEqualTo(403);
        assertThat(change("web1", has.formatted(64, "raw", "cluster"))).isEqualTo(403);
        assertThat(change("web1", has.formatted(128, "raw", "br0"))).isNotEqualTo(403);
    }

    @Test
    void aNodeThatHasNotReadWhoMayAskTakesNoOrders() throws Exception {
        admin.knowsAccounts = false;
        assertThat(status("GET", "/vms", "viewer")).isEqualTo(200);

        admin.accountsRead = Optional.of(new Accounts(1, List.of(), List.of()));
        assertThat(status("GET", "/vms", "viewer")).isEqualTo(503);
        assertThat(status("GET", "/vms", "")).isEqualTo(401);

        admin.accountsRead = Optional.of(Accounts.NEW);
        var here = HttpRequest.GET("/api/v1/vms");
        assertThat(answer(here, "", "127.0.0.1").status().intValue()).isEqualTo(200);
        var order = HttpRequest.POST("/api/v1/arm");
        assertThat(answer(order, "", "127.0.0.1").status().intValue()).isEqualTo(503);
    }

    @Test
    void whoeverIsLetInWithoutANameMakesNoAccounts() throws Exception {
        admin.accountsRead = Optional.of(Accounts.NEW);
        var wish =
                HttpRequest.POST("/api/v1/users")
                        .withEntity(
                                ContentTypes.APPLICATION_JSON,
                                "{\"name\": \"eve\", \"role\": \"admin\"}");

        assertThat(answer(wish, "", "127.0.0.1").status().intValue()).isEqualTo(403);
        assertThat(admin.accounts().users()).isEmpty();
    }

    @Test
    void whoeverIsLimitedLogsOutToo() throws Exception {
        assertThat(status("DELETE", "/session", LIMITED)).isEqualTo(200);
    }

    /** Somebody listens to events, and is not let in any more. */
    @Test
    void aStreamEndsWithTheLogin() throws Exception {
        var stream = answer(HttpRequest.GET("/api/v1/events/stream"), "viewer", ELSEWHERE);
        var end =
                stream.entity().getDataBytes().runWith(Sink.ignore(), SYSTEM).toCompletableFuture();

        var wish = new AccessInput.RemoveToken("viewer");
        admin.request(wish, Caller.ROOT.asks(wish));

        assertThat(end).succeedsWithin(Duration.ofSeconds(60));
    }

    @Test
    void listsHaveOnlyWhatOneMayAskFor() throws Exception {
        for (var name : List.of("web1", "shop")) {
            assertThat(answer(create(TestNode.spec(name)), "admin", ELSEWHERE).status().intValue())
                    .isEqualTo(201);
        }

        for (var path :
                List.of("/vms", "/overview", "/concerns", "/events", "/metrics", "/servers")) {
            var request = HttpRequest.GET("/api/v1" + path);
            var seen = text(answer(request, LIMITED, ELSEWHERE));
            assertThat(seen).as(path).doesNotContain("shop");
            // There the fake has no such names.
            if (!List.of("/concerns", "/servers").contains(path)) {
                assertThat(seen).as(path).contains("web1");
                assertThat(text(answer(request, "viewer", ELSEWHERE))).as(path).contains("shop");
            }
        }
    }

    @Test
    void whoeverHasAnAddressAlreadyIsNotNamedToWhoMayNotSeeIt() throws Exception {
        var spec =
                """
                {"name": "%s", "memoryMiB": 128,
                 "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}],
                 "nics": [{"bridge": "br0", "address": "192.0.2.7", "mac": "52:54:00:00:00:0%d"}]}
                """;
        answer(create(spec.formatted("shop", 1)), "admin", ELSEWHERE);
        answer(create(spec.formatted("web1", 2)), "admin", ELSEWHERE);

        assertThat(text(answer(create(spec.formatted("web2", 1)), LIMITED, ELSEWHERE)))
                .contains("cannot access", "52:54:00:00:00:01")
                .doesNotContain("shop");
        assertThat(text(answer(create(spec.formatted("web2", 3)), LIMITED, ELSEWHERE)))
                .contains("cannot access", "VM 'web1'", "address 192.0.2.7")
                .doesNotContain("shop");
    }

    @Test
    void aNodeThatHasNotReadTheAccountsYetCallsNoPasswordWrong() throws Exception {
        admin.knowsAccounts = false;
        var login =
                HttpRequest.POST("/api/v1/session")
                        .withEntity(
                                ContentTypes.APPLICATION_JSON,
                                "{\"name\": \"ada\", \"password\": \"correct horse\"}");

        assertThat(text(answer(login, "", ELSEWHERE))).contains("loading accounts");
    }

    private static String text(HttpResponse response) {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return ((HttpEntity.Strict) entity).getData().utf8String();
    }

    @Test
    void theRecordSaysWhoAskedFromWhere() throws Exception {
        answer(create(TestNode.spec("web1")), "operator", ELSEWHERE);

        assertThat(admin.asked)
                .isNotEmpty()
                .allSatisfy(asked -> {
                    assertThat(asked.who()).isEqualTo("operator");
                    assertThat(asked.from()).isEqualTo(ELSEWHERE);
                    assertThat(asked.with()).isEqualTo("token");
                })
                .anyMatch(asked -> asked.what().equals("Create"));
        var events = HttpRequest.GET("/api/v1/events?by=root");
        assertThat(text(answer(events, "viewer", ELSEWHERE)))
                .contains("\"what\":\"IssueToken\"")
                .doesNotContain("TokenIssued");
    }

    @Test
    void whatIsNotThereIsNotForbidden() throws Exception {
        assertThat(status("GET", "/vm", "viewer")).isEqualTo(404);
        assertThat(status("DELETE", "/vms", "viewer")).isEqualTo(405);
    }

    /** Until the first account everybody on this machine is let in. */
    @Test
    void withAccountsAlsoThisMachinesUsersNeedOne() throws Exception {
        var list = HttpRequest.GET("/api/v1/vms");

        var refused = answer(list, "", "127.0.0.1");
        assertThat(refused.status().intValue()).isEqualTo(401);
        assertThat(body(refused).path("hint").asText()).contains("belay login");
        assertThat(body(refused).path("accounts").asBoolean()).isTrue();
        assertThat(answer(list, "viewer", "127.0.0.1").status().intValue()).isEqualTo(200);
    }
}
