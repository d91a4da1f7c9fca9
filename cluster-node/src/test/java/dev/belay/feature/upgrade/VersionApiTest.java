package dev.belay.feature.upgrade;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.http.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the API that lists node versions and finishes a rolling update by raising the cluster
 * version. The JSON field {@code speaks} lists the cluster versions that a node supports.
 */
class VersionApiTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void finishingUpdateRaisesClusterVersionImmediately() {
        assertThat(node.get("/api/v1/cluster/version").body().toString())
                .isEqualTo(
                        "{\"version\":4,\"next\":5,\"since\":\"2026-11-01T12:00:00Z\",\"due\":\"2026-11-01T12:10:00Z\",\"nodes\":["
                                + "{\"name\":\"alpha\",\"release\":\"0.5\",\"speaks\":[4,5]},"
                                + "{\"name\":\"beta\",\"release\":\"0.5\",\"speaks\":[4,5]},"
                                + "{\"name\":\"witness\",\"release\":null,\"speaks\":[]}],\"clusterId\":\"a\"}");

        var response = node.post("/api/v1/cluster/version/finish");

        assertThat(response.status()).isEqualTo(200);
        assertThat(response.body().path("version").asInt()).isEqualTo(ClusterVersion.NEWEST);
        assertThat(response.body().path("next").isNull()).isTrue();
        assertThat(node.get("/api/v1/cluster/version").body()).isEqualTo(response.body());
    }

    @Test
    void refusesToFinishWhileNodeRunsOldRelease() {
        node.cluster.betaRunsOldRelease = true;

        assertThat(node.get("/api/v1/cluster/version").body().path("nodes").path(1).toString())
                .isEqualTo("{\"name\":\"beta\",\"release\":null,\"speaks\":[1]}");
        assertProblem(
                node.post("/api/v1/cluster/version/finish"),
                409,
                "conflict",
                "beta runs an older version");
        assertThat(node.get("/api/v1/cluster/version").body().path("version").asInt())
                .isEqualTo(ClusterVersion.OLDEST);
    }

    @Test
    void refusesMalformedListOfNodesThatAreOff() {
        assertProblem(
                node.post("/api/v1/cluster/version/finish?off=alpha,,B"),
                400,
                "invalid-parameter",
                "node names");
        assertThat(node.cluster.clusterVersion).isEqualTo(ClusterVersion.OLDEST);
    }
}
