package dev.belay.feature.upgrade;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.status.Concern;
import dev.belay.http.TestNode;
import java.util.List;
import java.util.Optional;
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
    void waitingNodeExplainsItselfInsteadOfReportingOnCluster() {
        node.cluster.exclusion =
                Optional.of(
                        Concern.notice(
                                "version",
                                Concern.Kind.VOTES,
                                "Too old",
                                "No response from beta.",
                                "Run: remedy"));

        for (var path : List.of("metrics", "overview", "vms", "servers")) {
            assertProblem(node.get("/api/v1/" + path), 503, "not-ready", "No response from beta");
        }
        assertProblem(node.post("/api/v1/arm"), 503, "not-ready", "Nothing was changed");
        assertThat(node.get("/api/v1/cluster/version").status()).isEqualTo(200);
        assertThat(node.post("/api/v1/cluster/version/finish").body().path("hint").asString())
                .isEqualTo("Run: remedy");
        assertThat(node.post("/api/v1/cluster/version/finish?off=beta").status()).isEqualTo(200);
    }

    @Test
    void refusesSpecificationThatOlderServersCouldNotRead() {
        node.cluster.unsupportedReason = Optional.of("beta has 0.4.0");
        node.cluster.eligibilityTimeouts.set(100);

        assertProblem(node.createVm("web"), 409, "conflict", "beta has 0.4.0");
        assertThat(node.cluster.eligibilityTimeouts).as("no server was asked").hasValue(100);
    }

    @Test
    void refusesUnknownNodeAsOff() {
        assertProblem(
                node.post("/api/v1/cluster/version/finish?off=alpha,Beta"),
                400,
                "invalid-parameter",
                "no node named 'Beta'");
        assertThat(node.cluster.clusterVersion).isEqualTo(ClusterVersion.OLDEST);
    }
}
