package dev.belay.feature.encryption;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests the API for cluster encryption and node keys. In the JSON, "wanted" means that encryption
 * is enabled, and "closed" means that a node rejects plaintext.
 */
class EncryptionApiTest {
    private static final String PATH = "/api/v1/cluster/encryption";
    private static final String KEY = "A".repeat(43) + "=";

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void enablesAndDisablesEncryptionAndReportsNodeProgress() {
        assertThat(node.get(PATH).body().path("wanted").asBoolean(true)).isFalse();
        assertThat(node.post(PATH).body().path("wanted").asBoolean()).isTrue();
        var nodeKey = new NodeKey(FakeCluster.ALPHA, "10.0.0.11", KEY, true, false);
        assertThat(
                        node.cluster.request(
                                Singletons.ENCRYPTION,
                                new EncryptionInput.PublishKey(nodeKey),
                                Optional.empty()))
                .isCompleted();

        var nodes = node.get(PATH).body().path("nodes");
        assertThat(nodes.valueStream().map(JsonNode::toString))
                .contains(
                        "{\"name\":\"alpha\",\"reachable\":true,\"key\":\"%s\",\"encrypted\":true,\"closed\":false}"
                                .formatted(KEY));
        assertThat(nodes.valueStream().filter(entry -> entry.path("key").isNull()))
                .as("nodes without a published key")
                .hasSize(nodes.size() - 1);
        assertThat(node.send("DELETE", PATH, "", "").body().path("wanted").asBoolean(true))
                .isFalse();
    }

    @Test
    void rotatesKeyOnlyWhileAllNodesAreReachable() {
        var nodeKey = new NodeKey(FakeCluster.ALPHA, "10.0.0.11", KEY, true, false);
        assertThat(
                        node.cluster.request(
                                Singletons.ENCRYPTION,
                                new EncryptionInput.PublishKey(nodeKey),
                                Optional.empty()))
                .isCompleted();

        assertProblem(node.post("/api/v1/servers/nobody/new-key"), 404, "server-not-found");
        assertProblem(
                node.post("/api/v1/servers/alpha/new-key"), 409, "conflict", "unreachable: beta");
        assertThat(node.cluster.state(Singletons.ENCRYPTION).pendingRotations()).isEmpty();

        node.cluster.isBetaReachable = true;
        assertThat(node.post("/api/v1/servers/alpha/new-key").status()).isEqualTo(200);
        assertThat(node.cluster.state(Singletons.ENCRYPTION).pendingRotations())
                .containsExactly(FakeCluster.ALPHA);
    }

    @Test
    void keyCanBeDeclaredLostOnlyIfItsNodeIsUnreachable() {
        assertProblem(
                node.send("DELETE", PATH + "?lostKey=alpha", "", ""),
                409,
                "conflict",
                "alpha is reachable");
        assertProblem(
                node.send("DELETE", PATH + "?lostKey=nobody", "", ""), 404, "server-not-found");
        node.cluster.isAlphaReachable = false;

        assertThat(node.send("DELETE", PATH + "?lostKey=alpha", "", "").status()).isEqualTo(200);
    }
}
