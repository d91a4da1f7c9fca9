package dev.belay.feature.server;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerState;
import dev.belay.http.TestNode;
import dev.belay.model.VmName;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the server API: maintenance mode, manual power-off confirmation, disarming (suspending
 * automatic failover), and the quarantine of servers that fail repeatedly.
 */
class ServerApiTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private TestNode.Response disarm(String body) {
        return node.send("POST", "/api/v1/disarm", "application/json", body);
    }

    @Test
    void reportsFailoverAsDisarmedUntilRearmed() {
        assertThat(node.get("/api/v1/disarm").body().toString())
                .isEqualTo(
                        "{\"disarmed\":false,\"since\":null,\"until\":null,\"by\":null,\"reason\":null,\"leftSeconds\":null}");
        node.createVm("web");

        var response =
                disarm("{\"forSeconds\": 1800, \"reason\": \"new switch\", \"by\": \"ada\"}");

        assertThat(response.status()).isEqualTo(200);
        assertThat(response.body().path("disarmed").asBoolean()).isTrue();
        assertThat(response.body().path("until").asString()).startsWith("2026-11-01T12:30:00");
        assertThat(node.get("/api/v1/disarm").body()).isEqualTo(response.body());
        assertThat(node.get("/api/v1/health/ready").body().path("disarmed").asString())
                .contains("by ada: new switch");
        assertThat(node.get("/api/v1/vms/web").body().path("explanation").asString())
                .contains("by ada: new switch");
        assertThat(node.get("/api/v1/vms/web").body().path("protection").asString())
                .isEqualTo("DEGRADED");
        assertThat(node.get("/api/v1/events?from=1").body().toString())
                .contains("\"kind\":\"cluster\"", "ClusterDisarmed");

        assertThat(node.post("/api/v1/arm").body().path("disarmed").asBoolean()).isFalse();
        assertThat(node.get("/api/v1/health/ready").body().path("disarmed").isNull()).isTrue();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{\"forSeconds\": 86401, \"reason\": \"x\"} | forSeconds: expected a whole number from 1 to 86400",
                "{\"forSeconds\": 0, \"reason\": \"x\"} | forSeconds: expected a whole number from 1 to 86400",
                "{\"reason\": \"x\"} | forSeconds: missing",
                "{\"forSeconds\": 60} | reason: missing",
                "{\"forSeconds\": 60, \"reason\": \"\"} | reason: must not be empty",
                "{\"forSeconds\": 60, \"reason\": \"x\", \"untill\": 1} | untill: unknown field"
            })
    void rejectsInvalidDisarmRequestAndKeepsFailoverEnabled(String body, String expectedDetail) {
        assertProblem(disarm(body), 422, "invalid-body", expectedDetail);
        assertThat(node.get("/api/v1/disarm").body().path("disarmed").asBoolean()).isFalse();
    }

    @Test
    void rejectsNonObjectBodyAsMalformed() {
        assertProblem(disarm("[]"), 400, "malformed-body", "forSeconds and reason");
        assertProblem(disarm(""), 400, "malformed-body", "empty");
    }

    @Test
    void reportsUnknownOutcomeWhenClusterDoesNotRespond() {
        node.cluster.isUnresponsive = true;

        assertProblem(disarm("{\"forSeconds\": 60, \"reason\": \"x\"}"), 503, "outcome-unknown");
        assertProblem(node.post("/api/v1/servers/alpha/release"), 503, "outcome-unknown");
    }

    @Test
    void showsQuarantineReasonUntilServerIsReleased() {
        node.cluster.quarantineAlpha();
        assertThat(node.get("/api/v1/servers/alpha").body().path("explanation").asString())
                .contains("quarantined", "3 times")
                .contains("belay server release alpha");

        var response = node.post("/api/v1/servers/alpha/release");

        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("explanation").asString()).doesNotContain("quarantined");
        assertThat(node.post("/api/v1/servers/alpha/release").status())
                .as("repeated request")
                .isEqualTo(202);
        assertProblem(node.post("/api/v1/servers/delta/release"), 404, "server-not-found");
        assertProblem(
                node.post("/api/v1/servers/gamma/release"), 404, "server-not-found", "a witness");
        assertProblem(
                node.post("/api/v1/servers/beta/release"),
                404,
                "server-not-found",
                "never admitted");
    }

    /** The VM cannot migrate, because beta's QEMU is older than alpha's. */
    @Test
    void maintenanceStatusIncludesRemainingVms() {
        node.createVm("web");
        node.cluster.downgradeBetaQemu();

        var enterResponse = node.post("/api/v1/servers/alpha/maintenance");

        assertThat(enterResponse.status()).isEqualTo(202);
        var maintenance = enterResponse.body().path("maintenance");
        assertThat(maintenance.path("empty").asBoolean()).isFalse();
        assertThat(maintenance.path("restartVms").asBoolean()).isFalse();
        assertThat(maintenance.path("remaining").get(0).path("vm").asString()).isEqualTo("web");
        assertThat(maintenance.path("remaining").get(0).path("moves").asBoolean()).isFalse();
        assertThat(enterResponse.body().path("explanation").asString())
                .contains(": 1 ", "1 requiring manual action");
        assertThat(
                        node.post("/api/v1/servers/alpha/maintenance?restartVms=true")
                                .body()
                                .path("maintenance")
                                .path("restartVms")
                                .asBoolean())
                .isTrue();

        var exitResponse = node.post("/api/v1/servers/alpha/activate");
        assertThat(exitResponse.status()).isEqualTo(202);
        assertThat(exitResponse.body().path("maintenance").isNull()).isTrue();
        assertProblem(
                node.post("/api/v1/servers/alpha/maintenance?restart=true"),
                400,
                "invalid-parameter");
        assertProblem(node.post("/api/v1/servers/gamma/maintenance"), 404, "server-not-found");
    }

    private TestNode.Response confirmOff(String name, String body) {
        return node.send(
                "POST", "/api/v1/servers/" + name + "/confirm-off", "application/json", body);
    }

    @Test
    void operatorCanConfirmPowerOff() {
        node.cluster.isAlphaReachable = false;

        var response = confirmOff("alpha", "{\"confirm\": \"alpha\"}");

        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("explanation").asString())
                .contains("as soon as fencing is complete");
        assertThat(node.cluster.alphaState).isInstanceOf(ServerState.Fencing.class);
    }

    @Test
    void operatorCanConfirmPowerOffOfRemovedServerThatVmWaitsFor() {
        node.cluster.isAlphaReachable = false;
        node.cluster.isAlphaRemoved = true;

        assertThat(node.get("/api/v1/servers/alpha").status()).isEqualTo(200);
        assertProblem(node.post("/api/v1/servers/alpha/activate"), 404, "server-not-found");
        assertThat(confirmOff("alpha", "{\"confirm\": \"alpha\"}").status()).isEqualTo(202);
        assertThat(node.cluster.alphaState).isInstanceOf(ServerState.Fencing.class);
    }

    @Test
    void rejectsPowerOffConfirmationForRespondingServer() {
        assertProblem(
                confirmOff("alpha", "{\"confirm\": \"alpha\"}"),
                409,
                "conflict",
                "not powered off");
        assertThat(node.cluster.alphaState).isInstanceOf(ServerState.Live.class);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"{\"confirm\": \"beta\"} | but got 'beta'", "{} | confirm: missing"})
    void powerOffConfirmationMustRepeatServerName(String body, String expectedDetail) {
        node.cluster.isAlphaReachable = false;

        assertProblem(confirmOff("alpha", body), 422, "invalid-body", expectedDetail);
        assertThat(node.cluster.alphaState).isInstanceOf(ServerState.Live.class);
    }

    @Test
    void disarmedClusterDoesNotFailOverVm() {
        node.createVm("web");
        disarm("{\"forSeconds\": 60, \"reason\": \"x\"}");
        node.cluster.shouldExecuteActions = false;
        node.cluster.failOverFromAlpha(new VmName("web"));

        assertThat(node.get("/api/v1/vms/web").body().path("primary").isNull()).isTrue();
    }
}
