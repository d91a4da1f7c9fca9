package dev.belay.feature.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.http.FakeCluster;
import dev.belay.http.Json;
import dev.belay.http.TestNode;
import dev.belay.model.ServerName;
import dev.belay.tls.ClientTls;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Tests how machines join a cluster whose traffic is encrypted. The keys are WireGuard public keys.
 */
class EncryptedJoinTest {
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName REMOVED_NODE = new ServerName("former");
    private static final String KEY = "A".repeat(43) + "=";
    private static final String OTHER_KEY = "B".repeat(43) + "=";

    private final TestNode node = new TestNode();
    private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "join-port");
    private final HttpClient client =
            HttpClient.newBuilder()
                    .sslContext(ClientTls.pinnedOrTrustingAll(Optional.empty()))
                    .build();

    @TempDir private Path directory;
    private int port;

    private record JoinResponse(int status, JsonNode body) {}

    @BeforeEach
    void setUp() throws IOException {
        node.cluster.enableDynamicMembership();
        var certificate =
                SelfSignedCertificate.loadOrCreate(directory, "alpha", "127.0.0.1", Instant.now());
        port =
                JoinPort.open(
                                system,
                                "127.0.0.1",
                                0,
                                node.cluster.membershipResource(),
                                _ -> Optional.empty(),
                                certificate)
                        .toCompletableFuture()
                        .join();
        submit(new EncryptionInput.SetEnabled(true));
        submit(publishKeyInput(FakeCluster.ALPHA, "10.0.0.11", 'C'));
        submit(publishKeyInput(REMOVED_NODE, "10.0.0.19", 'D'));
    }

    @AfterEach
    void close() {
        client.close();
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        node.close();
    }

    private void submit(EncryptionInput input) {
        assertThat(node.cluster.request(Singletons.ENCRYPTION, input, Optional.empty()))
                .isCompleted();
    }

    private static EncryptionInput publishKeyInput(
            ServerName name, String address, char keyCharacter) {
        return new EncryptionInput.PublishKey(
                new NodeKey(
                        name, address, String.valueOf(keyCharacter).repeat(43) + "=", true, true));
    }

    private String issueJoinToken() {
        return node.post("/api/v1/servers").body().path("token").asString();
    }

    private JoinResponse join(String token, String fields)
            throws IOException, InterruptedException {
        var response =
                client.send(
                        HttpRequest.newBuilder(
                                        URI.create("https://127.0.0.1:" + port + JoinPort.PATH))
                                .header("Content-Type", "application/json")
                                .POST(
                                        HttpRequest.BodyPublishers.ofString(
                                                "{\"token\": \"%s\", \"name\": \"bravo\", %s}"
                                                        .formatted(token, fields)))
                                .build(),
                        BodyHandlers.ofString());
        return new JoinResponse(response.statusCode(), Json.MAPPER.readTree(response.body()));
    }

    private static String joinFields(String address, String key) {
        return "\"address\": \"%s\", \"key\": \"%s\"".formatted(address, key);
    }

    @Test
    void replayedTokenCannotReplaceKeyOfJoinedNode() throws Exception {
        var token = issueJoinToken();
        assertThat(join(token, joinFields("10.0.0.12", KEY)).status()).isEqualTo(200);

        assertThat(join(token, joinFields("10.0.0.12", OTHER_KEY)).status()).isEqualTo(409);
        assertThat(node.cluster.state(Singletons.ENCRYPTION).keyOf(BRAVO))
                .map(NodeKey::key)
                .contains(KEY);
        assertThat(join(token, joinFields("10.0.0.12", KEY)).status())
                .as("retry by the same machine")
                .isEqualTo(200);
    }

    @Test
    void rejectsJoinWithoutUsableKeyOrAddress() throws Exception {
        var token = issueJoinToken();
        for (var invalidFields :
                List.of(
                        "\"address\": \"10.0.0.12\"",
                        joinFields("2001:db8::12", KEY),
                        joinFields("bravo.example.com", KEY),
                        joinFields("10.0.0.12", "none"))) {
            assertThat(join(token, invalidFields).status()).as(invalidFields).isEqualTo(409);
        }
        assertThat(node.cluster.state(Singletons.MEMBERS).nodes()).hasSize(1);

        var hostNameFields =
                joinFields("bravo.example.com", KEY) + ", \"keyAddress\": \"10.0.0.12\"";
        assertThat(join(token, hostNameFields).status())
                .as("the token is still valid")
                .isEqualTo(200);
        assertThat(node.cluster.state(Singletons.MEMBERS).nodes().getLast().address())
                .isEqualTo("bravo.example.com");
        assertThat(node.cluster.state(Singletons.ENCRYPTION).keyOf(BRAVO))
                .map(NodeKey::address)
                .contains("10.0.0.12");
    }

    @Test
    void suggestsRemediesWhenJoiningNodeLacksWireGuard() throws Exception {
        var problem = join(issueJoinToken(), "\"address\": \"10.0.0.12\"").body();

        assertThat(problem.path("detail").asString()).contains("no WireGuard");
        assertThat(problem.path("hint").asString())
                .contains("wireguard-tools", "belay cluster encrypt --off");
    }

    @Test
    void joinResponseOmitsKeysOfRemovedNodes() throws Exception {
        var keys =
                join(issueJoinToken(), joinFields("10.0.0.12", KEY))
                        .body()
                        .path("encryption")
                        .path("keys");

        assertThat(keys.valueStream().map(key -> key.path("node").asString()))
                .containsExactlyInAnyOrder("alpha", "bravo");
    }
}
