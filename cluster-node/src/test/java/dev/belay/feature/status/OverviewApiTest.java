package dev.belay.feature.status;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.VmEvent;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the cluster overview endpoints. A "concern" is a problem that needs attention. {@code
 * TestNode} also validates each response against the OpenAPI document.
 */
@Timeout(300)
class OverviewApiTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void returnsWholeOverviewInOneResponse() {
        node.createVm("web");

        var overview = node.get("/api/v1/overview").body();

        assertThat(overview.path("node").asString()).isEqualTo("alpha");
        assertThat(overview.at("/status/scope").asString()).isEqualTo("1 VM, 2 servers");
        assertThat(overview.path("nodes").findValuesAsString("name"))
                .containsExactly("alpha", "beta", "gamma");
        assertThat(overview.at("/nodes/0/ifItDies").asString()).isEqualTo("1 VM would restart");
        assertThat(overview.at("/vms/0/condition").asString()).isEqualTo("PROTECTED");
        assertThat(overview.at("/vms/0/primary").asString()).isEqualTo("alpha");
    }

    @Test
    void reflectsChangesImmediately() {
        node.createVm("web");
        node.get("/api/v1/overview");
        node.post("/api/v1/vms/web/stop?kill=true");

        var overview = node.get("/api/v1/overview").body();

        assertThat(overview.at("/vms/0/condition").asString()).isEqualTo("OFF");
        assertThat(overview.at("/status/sentence").asString()).startsWith("No VMs");
    }

    @Test
    void partitionedNodeMarksResponseAsNotCurrent() {
        node.cluster.isPartitioned = true;

        var response = node.get("/api/v1/concerns");

        assertThat(response.raw().headers().firstValue("Belay-Current")).hasValue("false");
        assertThat(response.body().path("health").asString()).isEqualTo("UNKNOWN");
        assertThat(response.body().at("/concerns/0/id").asString()).isEqualTo("votes/cluster");
    }

    /** The field "fates" holds the forecast for each VM. BOOTS means that the VM restarts. */
    @Test
    void forecastsFailoverAndRejectsUnknownServer() {
        node.createVm("web");

        var forecast = node.get("/api/v1/servers/alpha/what-if").body().at("/fates/0");

        assertThat(forecast.path("outcome").asString()).isEqualTo("BOOTS");
        assertThat(forecast.path("server").asString()).isEqualTo("beta");
        assertThat(node.cluster.vms()).as("the forecast changes nothing").hasSize(1);
        assertProblem(node.get("/api/v1/servers/omega/what-if"), 404, "server-not-found", "omega");
    }

    /**
     * A drill tests failover by isolating a server. The drill's stage is CUT while the server is
     * isolated, and BACK once the server has rejoined. The fake drill advances each time it is
     * read.
     */
    @Test
    void drillReportsForecastAndMeasurement() {
        var path = "/api/v1/servers/alpha/drill";
        assertThat(node.get(path).body().path("stage").isNull()).isTrue();
        node.createVm("web");

        assertThat(node.post(path).status()).isEqualTo(202);
        var runningDrill = node.get(path).body();
        var finishedDrill = node.get(path).body();

        assertThat(runningDrill.path("stage").asString()).isEqualTo("CUT");
        assertThat(finishedDrill.path("stage").asString()).isEqualTo("BACK");
        assertThat(finishedDrill.path("asForecast").asBoolean()).isTrue();
        assertThat(finishedDrill.at("/vms/0/forecast/outcome").asString()).isEqualTo("BOOTS");
        assertThat(finishedDrill.at("/vms/0/measured/outcome").asString()).isEqualTo("BOOTS");
        assertThat(finishedDrill.at("/vms/0/measured/server").asString()).isEqualTo("beta");
    }

    @Test
    void refusesDrillThatWouldLeaveVmDown() {
        node.send(
                "POST",
                "/api/v1/vms",
                "application/json",
                TestNode.validVmSpec("web")
                        .replace("\"nics\"", "\"placement\": {\"only\": [\"alpha\"]}, \"nics\""));

        assertProblem(node.post("/api/v1/servers/alpha/drill"), 409, "conflict", "web stays down");
        assertProblem(node.post("/api/v1/servers/gamma/drill"), 404, "server-not-found", "witness");
    }

    @Test
    void changeStreamSendsHeartbeatsAndChangeNotifications() throws Exception {
        var request = HttpRequest.newBuilder(node.uri().resolve("/api/v1/changes")).build();
        try (var body = node.client.send(request, BodyHandlers.ofInputStream()).body();
                var reader =
                        new BufferedReader(new InputStreamReader(body, StandardCharsets.UTF_8))) {
            var firstMessage = nextDataLine(reader);
            assertThat(nextDataLine(reader)).as("heartbeat").isEqualTo(firstMessage);
            node.cluster.feed.append("vm|web", new VmEvent.VmStopped(FakeCluster.START_TIME));
            assertThat(nextDataLine(reader))
                    .isNotEqualTo(firstMessage)
                    .contains("\"current\":true");
        }
    }

    private static String nextDataLine(BufferedReader reader) throws Exception {
        var line = reader.readLine();
        while (!line.startsWith("data:")) {
            line = reader.readLine();
        }
        return line;
    }

    @Test
    void exportsVmMetricsUnlessNodeIsPartitioned() {
        node.createVm("web");

        assertThat(node.get("/api/v1/metrics").raw().body())
                .contains(
                        "belay_vm_up{vm=\"web\"} 1",
                        "belay_vm_protected{vm=\"web\"} 1",
                        "belay_vm_failovers_total{vm=\"web\"} 0",
                        "belay_concerns{kind=\"server\",urgency=\"soon\"} 1",
                        "belay_lease_renewal_seconds_bucket{le=\"0.005\"} 1",
                        "belay_lease_renewal_seconds_bucket{le=\"+Inf\"} 2",
                        "belay_journal_append_seconds_count 0");

        node.cluster.isPartitioned = true;
        assertThat(node.get("/api/v1/metrics").raw().body())
                .as("stale metrics")
                .doesNotContain("belay_vm_up{");
    }
}
