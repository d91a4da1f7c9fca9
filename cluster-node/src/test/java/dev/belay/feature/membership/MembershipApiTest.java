package dev.belay.feature.membership;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.http.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the removal of nodes, and the join tokens that {@code POST /servers} issues. */
class MembershipApiTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void rejectsMembershipChangesWhenNodeListIsStatic() {
        assertProblem(node.post("/api/v1/servers"), 422, "unsupported", "cluster.nodes");
        assertProblem(
                node.send("DELETE", "/api/v1/servers/beta", "", ""),
                422,
                "unsupported",
                "cluster.nodes");
    }

    @Test
    void joinTokensAreUniqueAndNotStoredInPlaintext() {
        node.cluster.enableDynamicMembership();

        var firstResponse = node.post("/api/v1/servers");
        var secondResponse = node.post("/api/v1/servers");

        assertThat(firstResponse.status()).isEqualTo(201);
        var token = firstResponse.body().path("token").asString();
        assertThat(token).matches("[0-9a-z]{20,26}");
        assertThat(secondResponse.body().path("token").asString()).isNotEqualTo(token);
        assertThat(node.cluster.state(Singletons.MEMBERS).toString()).doesNotContain(token);
    }

    @Test
    void refusesToRemoveLastNodeOrUnknownNode() {
        node.cluster.enableDynamicMembership();

        assertProblem(
                node.send("DELETE", "/api/v1/servers/alpha", "", ""), 409, "conflict", "only node");
        assertProblem(
                node.send("DELETE", "/api/v1/servers/nobody", "", ""), 404, "server-not-found");
    }
}
