package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.http.ApiLimits;
import dev.belay.http.Caller;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeCluster;
import dev.belay.http.HttpApi;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.TestNode;
import dev.belay.input.Mappers;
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
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/**
 * Tests the permissions of each role. The routes are called directly with a simulated remote
 * address, so no request uses the network.
 */
class RolesTest {
    private static final ActorSystem<Void> SYSTEM = ActorSystem.create(Behaviors.empty(), "roles");
    private static final String REMOTE_ADDRESS = "192.0.2.7";

    /** An operator whose access is limited to VMs that match {@code web*}. */
    private static final String SCOPED_OPERATOR = "web-operator";

    private static final Endpoint ENDPOINT =
            new Endpoint("0.0.0.0", 0, new SharedTokenAuth(Optional.empty()), Optional.empty());

    private final FakeCluster cluster = new FakeCluster();
    private final Route api = cluster.api(ApiLimits.DEFAULT, ENDPOINT);
    private final Map<String, String> tokens = new HashMap<>();

    @BeforeEach
    void issueTokens() {
        for (var role : Role.values()) {
            issueToken(role.label(), new Permissions(role, List.of()));
        }
        issueToken(SCOPED_OPERATOR, new Permissions(Role.OPERATOR, List.of("web*")));
    }

    private void issueToken(String name, Permissions permissions) {
        var token = Secrets.newToken();
        tokens.put(name, token);
        var request =
                new AccessInput.IssueToken(
                        name, permissions, Duration.ofHours(1), Secrets.hashSecret(token));
        cluster.request(request, Caller.ROOT.auditRecord(request));
    }

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    /** Sends the request with the named token, or without credentials if the name is empty. */
    private HttpResponse send(HttpRequest request, String tokenName, String clientAddress)
            throws Exception {
        var peer = RemoteAddress.create(InetAddress.ofLiteral(clientAddress));
        var remoteRequest = request.addAttribute(AttributeKeys.remoteAddress, peer);
        return api.function(SYSTEM)
                .apply(
                        tokenName.isEmpty()
                                ? remoteRequest
                                : remoteRequest.addHeader(
                                        RawHeader.create(
                                                "Authorization",
                                                "Bearer " + tokens.get(tokenName))))
                .toCompletableFuture()
                .join();
    }

    private int responseStatus(String method, String path, String tokenName) throws Exception {
        var request =
                HttpRequest.create("/api/v1" + path)
                        .withMethod(HttpMethods.lookup(method).orElseThrow());
        return send(request, tokenName, REMOTE_ADDRESS).status().intValue();
    }

    private static JsonNode bodyJson(HttpResponse response) throws IOException {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return Mappers.PLAIN.readTree(((HttpEntity.Strict) entity).getData().utf8String());
    }

    /**
     * Each request has an invalid query parameter. An authorized request therefore fails with 400,
     * instead of changing state or starting a stream.
     */
    @Test
    void everyOperationRequiresRoleDeclaredInOpenApi() throws Exception {
        JsonNode document;
        try (var in = HttpApi.class.getResourceAsStream("openapi.yaml")) {
            document = new YAMLMapper().readTree(in);
        }
        int requestCount = 0;
        for (var path : document.path("paths").properties()) {
            for (var operation : path.getValue().properties()) {
                if (operation.getKey().equals("parameters")) {
                    continue;
                }
                var method = operation.getKey().toUpperCase(Locale.ROOT);
                var uri =
                        path.getKey().replace("{name}", "web").replace("{backup}", "one")
                                + "?invalid=1";
                var minimumRole = operation.getValue().path("x-role").asString();
                for (var tokenName : List.of("", "metrics", "viewer", "operator", "admin")) {
                    boolean isAllowed =
                            minimumRole.equals("anybody")
                                    || (!tokenName.isEmpty()
                                            && rank(tokenName) >= rank(minimumRole));
                    assertThat(responseStatus(method, uri, tokenName))
                            .as("%s %s as '%s'", method, uri, tokenName)
                            .isEqualTo(isAllowed ? 400 : tokenName.isEmpty() ? 401 : 403);
                    requestCount++;
                }
            }
        }
        assertThat(requestCount).isGreaterThan(150);
    }

    private static int rank(String role) {
        return Role.valueOf(role.toUpperCase(Locale.ROOT)).ordinal();
    }

    @Test
    void scopedRoleCannotAccessOtherVmsOrModifyCluster() throws Exception {
        assertThat(responseStatus("POST", "/vms/web1/start", SCOPED_OPERATOR)).isEqualTo(404);
        assertThat(responseStatus("POST", "/vms/shop/start", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("GET", "/vms/shop", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("GET", "/vms/%73hop", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("POST", "/arm", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("PUT", "/images/a?url=invalid", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("POST", "/images/a/upload", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("POST", "/spread", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("POST", "/vms/web1/clone?as=web2", SCOPED_OPERATOR))
                .isEqualTo(403);
        assertThat(responseStatus("POST", "/vms/shop/revert?to=a", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("GET", "/vms/shop/load", SCOPED_OPERATOR)).isEqualTo(403);
        assertThat(responseStatus("POST", "/arm", "operator")).isEqualTo(200);
        assertThat(responseStatus("GET", "/overview", SCOPED_OPERATOR)).isEqualTo(200);
    }

    /**
     * The fake node is a witness and stores no images, so an authorized request fails with 409
     * instead of downloading.
     */
    @Test
    void downloadFromLocalAddressRequiresAdmin() throws Exception {
        var path = "/images/a?url=http://images.invalid/a";

        assertThat(responseStatus("PUT", path, "operator")).isEqualTo(409);
        assertThat(responseStatus("PUT", path + "&allowLocal=true", "operator")).isEqualTo(403);
        assertThat(responseStatus("PUT", path + "&allowLocal=true", "admin")).isEqualTo(409);
    }

    private HttpRequest vmCreationRequest(String spec) {
        return HttpRequest.POST("/api/v1/vms").withEntity(ContentTypes.APPLICATION_JSON, spec);
    }

    /**
     * The URL alone is not enough to authorize the request: the body names the VM, and could refer
     * to other users' files.
     */
    @Test
    void checksAccessToVmAndFilesNamedInRequestBody() throws Exception {
        var allowedSpec =
                "{\"name\": \"web1\", \"memoryMiB\": 64, \"disks\": [{\"name\": \"root\", \"kind\": \"mirrored\", \"sizeMiB\": 64}]}";

        var response =
                send(
                        vmCreationRequest(TestNode.validVmSpec("shop")),
                        SCOPED_OPERATOR,
                        REMOTE_ADDRESS);
        assertThat(response.status().intValue()).isEqualTo(403);
        assertThat(bodyJson(response).path("detail").asString())
                .contains("'shop'", "operator of web*", "Nothing was changed");
        assertThat(
                        send(
                                        vmCreationRequest(TestNode.validVmSpec("web1")),
                                        SCOPED_OPERATOR,
                                        REMOTE_ADDRESS)
                                .status()
                                .intValue())
                .as("the specification refers to a kernel file")
                .isEqualTo(403);
        assertThat(cluster.vms()).isEmpty();
        assertThat(
                        send(vmCreationRequest(allowedSpec), SCOPED_OPERATOR, REMOTE_ADDRESS)
                                .status()
                                .intValue())
                .isEqualTo(201);
    }

    private int putSpecAsScopedOperator(String name, String spec) throws Exception {
        var request =
                HttpRequest.PUT("/api/v1/vms/" + name)
                        .withEntity(ContentTypes.APPLICATION_JSON, spec);
        return send(request, SCOPED_OPERATOR, REMOTE_ADDRESS).status().intValue();
    }

    /**
     * A guest can write a qcow2 header into its raw disk. If the disk's format were then changed to
     * qcow2, that header could name another user's file as the backing file.
     */
    @Test
    void scopedOperatorCannotChangeDiskFormatOrBridge() throws Exception {
        var specTemplate =
                "{\"name\": \"web1\", \"memoryMiB\": %d, \"disks\": [{\"name\": \"root\", \"kind\": \"shared\", \"path\": \"/d.img\", \"format\": \"%s\"}], \"nics\": [{\"bridge\": \"%s\"}]}";
        assertThat(
                        send(
                                        vmCreationRequest(specTemplate.formatted(64, "raw", "br0")),
                                        "admin",
                                        REMOTE_ADDRESS)
                                .status()
                                .intValue())
                .isEqualTo(201);

        assertThat(putSpecAsScopedOperator("web1", specTemplate.formatted(64, "qcow2", "br0")))
                .isEqualTo(403);
        assertThat(putSpecAsScopedOperator("web1", specTemplate.formatted(64, "raw", "cluster")))
                .isEqualTo(403);
        assertThat(putSpecAsScopedOperator("web1", specTemplate.formatted(128, "raw", "br0")))
                .isNotEqualTo(403);
    }

    @Test
    void rejectsChangesWhileAccountsAreLoading() throws Exception {
        cluster.accountsLoaded = false;
        assertThat(responseStatus("GET", "/vms", "viewer")).isEqualTo(200);

        cluster.accountsOverride = Optional.of(new Accounts(1, List.of(), List.of()));
        assertThat(responseStatus("GET", "/vms", "viewer")).isEqualTo(503);
        assertThat(responseStatus("GET", "/vms", "")).isEqualTo(401);

        cluster.accountsOverride = Optional.of(Accounts.EMPTY);
        var readRequest = HttpRequest.GET("/api/v1/vms");
        assertThat(send(readRequest, "", "127.0.0.1").status().intValue()).isEqualTo(200);
        var writeRequest = HttpRequest.POST("/api/v1/arm");
        assertThat(send(writeRequest, "", "127.0.0.1").status().intValue()).isEqualTo(503);
    }

    @Test
    void anonymousLocalCallerCannotCreateAccounts() throws Exception {
        cluster.accountsOverride = Optional.of(Accounts.EMPTY);
        var request =
                HttpRequest.POST("/api/v1/users")
                        .withEntity(
                                ContentTypes.APPLICATION_JSON,
                                "{\"name\": \"eve\", \"role\": \"admin\"}");

        assertThat(send(request, "", "127.0.0.1").status().intValue()).isEqualTo(403);
        assertThat(cluster.accounts().users()).isEmpty();
    }

    @Test
    void scopedOperatorCanLogOut() throws Exception {
        assertThat(responseStatus("DELETE", "/session", SCOPED_OPERATOR)).isEqualTo(200);
    }

    @Test
    void eventStreamEndsWhenTokenIsRevoked() throws Exception {
        var stream = send(HttpRequest.GET("/api/v1/events/stream"), "viewer", REMOTE_ADDRESS);
        var completion =
                stream.entity().getDataBytes().runWith(Sink.ignore(), SYSTEM).toCompletableFuture();

        var request = new AccessInput.RemoveToken("viewer");
        cluster.request(request, Caller.ROOT.auditRecord(request));

        assertThat(completion).succeedsWithin(Duration.ofSeconds(60));
    }

    @Test
    void responsesIncludeOnlyAccessibleVms() throws Exception {
        for (var name : List.of("web1", "shop")) {
            assertThat(
                            send(
                                            vmCreationRequest(TestNode.validVmSpec(name)),
                                            "admin",
                                            REMOTE_ADDRESS)
                                    .status()
                                    .intValue())
                    .isEqualTo(201);
        }

        for (var path :
                List.of("/vms", "/overview", "/concerns", "/events", "/metrics", "/servers")) {
            var request = HttpRequest.GET("/api/v1" + path);
            var responseText = bodyText(send(request, SCOPED_OPERATOR, REMOTE_ADDRESS));
            assertThat(responseText).as(path).doesNotContain("shop");
            // Skip the two paths at which the fake cluster lists no VM names.
            if (!List.of("/concerns", "/servers").contains(path)) {
                assertThat(responseText).as(path).contains("web1");
                assertThat(bodyText(send(request, "viewer", REMOTE_ADDRESS)))
                        .as(path)
                        .contains("shop");
            }
        }
    }

    @Test
    void addressConflictDoesNotRevealInaccessibleVm() throws Exception {
        var spec =
                """
                {"name": "%s", "memoryMiB": 128,
                 "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}],
                 "nics": [{"bridge": "br0", "address": "192.0.2.7", "mac": "52:54:00:00:00:0%d"}]}
                """;
        send(vmCreationRequest(spec.formatted("shop", 1)), "admin", REMOTE_ADDRESS);
        send(vmCreationRequest(spec.formatted("web1", 2)), "admin", REMOTE_ADDRESS);

        assertThat(
                        bodyText(
                                send(
                                        vmCreationRequest(spec.formatted("web2", 1)),
                                        SCOPED_OPERATOR,
                                        REMOTE_ADDRESS)))
                .contains("cannot access", "52:54:00:00:00:01")
                .doesNotContain("shop");
        assertThat(
                        bodyText(
                                send(
                                        vmCreationRequest(spec.formatted("web2", 3)),
                                        SCOPED_OPERATOR,
                                        REMOTE_ADDRESS)))
                .contains("cannot access", "VM 'web1'", "address 192.0.2.7")
                .doesNotContain("shop");
    }

    @Test
    void loginReportsThatAccountsAreStillLoading() throws Exception {
        cluster.accountsLoaded = false;
        var loginRequest =
                HttpRequest.POST("/api/v1/session")
                        .withEntity(
                                ContentTypes.APPLICATION_JSON,
                                "{\"name\": \"ada\", \"password\": \"correct horse\"}");

        assertThat(bodyText(send(loginRequest, "", REMOTE_ADDRESS)))
                .contains("reading the cluster log");
    }

    private static String bodyText(HttpResponse response) {
        var entity =
                response.entity()
                        .toStrict(Duration.ofSeconds(5).toMillis(), SYSTEM)
                        .toCompletableFuture()
                        .join();
        return ((HttpEntity.Strict) entity).getData().utf8String();
    }

    @Test
    void auditLogRecordsPrincipalAndClientAddress() throws Exception {
        send(vmCreationRequest(TestNode.validVmSpec("web1")), "operator", REMOTE_ADDRESS);

        assertThat(cluster.auditRecords)
                .isNotEmpty()
                .allSatisfy(audit -> {
                    assertThat(audit.principal()).isEqualTo("operator");
                    assertThat(audit.clientAddress()).isEqualTo(REMOTE_ADDRESS);
                    assertThat(audit.authMethod()).isEqualTo("token");
                })
                .anyMatch(audit -> audit.requestType().equals("Create"));
        var eventsRequest = HttpRequest.GET("/api/v1/events?by=root");
        assertThat(bodyText(send(eventsRequest, "admin", REMOTE_ADDRESS)))
                .contains("\"what\":\"IssueToken\"")
                .doesNotContain("TokenIssued");
    }

    @Test
    void unknownRouteIsNotReportedAsForbidden() throws Exception {
        assertThat(responseStatus("GET", "/vm", "viewer")).isEqualTo(404);
        assertThat(responseStatus("DELETE", "/vms", "viewer")).isEqualTo(405);
    }

    @Test
    void localCallersNeedCredentialsWhenAccountsExist() throws Exception {
        var listRequest = HttpRequest.GET("/api/v1/vms");

        var response = send(listRequest, "", "127.0.0.1");
        assertThat(response.status().intValue()).isEqualTo(401);
        assertThat(bodyJson(response).path("hint").asString()).contains("belay login");
        assertThat(bodyJson(response).path("accounts").asBoolean()).isTrue();
        assertThat(send(listRequest, "viewer", "127.0.0.1").status().intValue()).isEqualTo(200);
    }

    @Test
    void onlyAdminsOverrideTheCapacityPolicy() throws Exception {
        var path = "/vms/missing/start?overrideCapacity=true";
        assertThat(responseStatus("POST", path, "operator")).isEqualTo(403);
        assertThat(responseStatus("POST", path, "admin")).isEqualTo(404);
    }
}
