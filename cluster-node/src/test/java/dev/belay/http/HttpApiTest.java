package dev.belay.http;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.Readiness;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmView;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.spec.SpecFields;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/**
 * Tests the HTTP API against a fake cluster. In responses, the state "Raising" means syncing,
 * "turn" is the position in the start queue, and "current" is false if the data may be stale.
 */
class HttpApiTest {
    private static final VmName WEB = new VmName("web");
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void createsAndStartsVmFromJson() {
        var response = node.createVm("web");

        assertThat(response.status()).isEqualTo(201);
        assertThat(response.raw().headers().firstValue("Location")).hasValue("/api/v1/vms/web");
        assertThat(response.body().path("name").asString()).isEqualTo("web");
        assertThat(node.get("/api/v1/vms/web").body().path("state").asString())
                .isEqualTo("Running");
    }

    @Test
    void createsStoppedVmFromYaml() {
        var yaml =
                """
                name: db
                memoryMiB: 256
                disks:
                  - {name: root, kind: shared, path: /srv/db.qcow2}
                nics:
                  - {bridge: br0, mac: "52:54:00:12:34:56"}
                """;

        var response =
                node.send(
                        "POST", "/api/v1/vms?start=false", "application/yaml; charset=utf-8", yaml);

        assertThat(response.status()).isEqualTo(201);
        assertThat(response.body().path("state").asString()).isEqualTo("Stopped");
        assertThat(response.body().path("desired").asString()).isEqualTo("STOPPED");
        assertThat(response.body().at("/disks/0/format").asString()).isEqualTo("qcow2");
        assertThat(response.body().at("/nics/0/mac").asString()).isEqualTo("52:54:00:12:34:56");
    }

    @Test
    void vmResponseAlwaysContainsAllFields() {
        node.cluster.shouldExecuteActions = false;
        var body = node.createVm("web").body();

        var expectedFields = new HashSet<>(SpecFields.fieldNames());
        // Only VMs from earlier releases lack these.
        Collections.addAll(expectedFields, "vapic", "cpu", "uuid", "rng");
        Arrays.stream(VmView.class.getRecordComponents())
                .map(WireNames::of)
                .filter(name -> !OpenApiTest.NOT_ALWAYS_IN_VM.contains(name))
                .forEach(expectedFields::add);
        assertThat(fieldNames(body))
                .containsExactlyInAnyOrderElementsOf(expectedFields)
                // These fields exist in earlier releases, so clients may depend on them.
                .contains(
                        "name",
                        "level",
                        "desired",
                        "state",
                        "protection",
                        "primary",
                        "secondary",
                        "progress",
                        "turn",
                        "lockstep",
                        "epoch",
                        "explanation",
                        "trouble",
                        "current",
                        "address",
                        "failovers",
                        "failures",
                        "deleting",
                        "cpus",
                        "memoryMiB",
                        "priority",
                        "latencyBudgetMillis",
                        "onPowerOff",
                        "shutdownSeconds",
                        "placement",
                        "kernel",
                        "initrd",
                        "commandLine",
                        "disks",
                        "nics",
                        "warnings");
        assertThat(body.path("primary").isNull()).isTrue();
        assertThat(body.path("address").asString()).isEqualTo("192.0.2.7");
        assertThat(body.path("epoch").asLong()).isZero();
        assertThat(body.path("placement").toString())
                .isEqualTo("{\"only\":[],\"prefer\":[],\"avoid\":[]}");
    }

    @Test
    void sortsVmListByName() {
        node.createVm("web");
        node.createVm("db");

        var body = node.get("/api/v1/vms").body();

        assertThat(body.findValuesAsString("name")).containsExactly("db", "web");
    }

    @Test
    void queuedVmReportsQueuePosition() {
        node.cluster.shouldExecuteActions = false;
        node.createVm("web");
        node.cluster.deliver(
                WEB, new VmInput.Reserved(FakeCluster.ALPHA, new Incarnation(1), new Epoch(1)));
        assertThat(node.get("/api/v1/vms/web").body().path("turn").isNull()).isTrue();

        node.cluster.progressEstimates = new ProgressEstimates(Map.of(WEB, 3), Map.of());

        for (var vm :
                List.of(
                        node.get("/api/v1/vms/web").body(),
                        node.get("/api/v1/vms").body().path(0))) {
            assertThat(vm.path("state").asString()).isEqualTo("Starting");
            assertThat(vm.path("turn").asInt()).isEqualTo(3);
            assertThat(vm.path("explanation").asString()).contains("position 3");
        }
    }

    @Test
    void managesVmLifecycle() {
        node.createVm("web");

        assertThat(node.post("/api/v1/vms/web/stop").status()).isEqualTo(202);
        assertThat(node.post("/api/v1/vms/web/start").body().path("primary").asString())
                .isEqualTo("alpha");
        assertThat(node.post("/api/v1/vms/web/stop?kill=true").body().path("state").asString())
                .isEqualTo("Stopped");
        var response = node.send("DELETE", "/api/v1/vms/web", "", "");

        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("state").asString()).isEqualTo("Absent");
        assertThat(node.cluster.vmRequests)
                .contains(
                        new VmInput.Stop(false), new VmInput.Stop(true), new VmInput.Delete(false));
        assertProblem(node.get("/api/v1/vms/web"), 404, "vm-not-found", "web");
    }

    @Test
    void switchoverSwapsRolesOnlyInLockstep() {
        node.createVm("web");

        var response = node.post("/api/v1/vms/web/protect?level=system");
        assertThat(response.status()).isEqualTo(202);
        var vm = node.get("/api/v1/vms/web").body();
        assertThat(vm.path("level").asString()).isEqualTo("SYSTEM");
        assertThat(vm.path("state").asString()).isEqualTo("Lockstep");
        assertThat(vm.path("primary").asString()).isEqualTo("alpha");
        assertThat(vm.path("secondary").asString()).isEqualTo("beta");
        assertThat(vm.path("progress").isNull()).isTrue();
        assertThat(node.get("/api/v1/servers/beta").body().path("secondaries").toString())
                .isEqualTo("[\"web\"]");
        assertThat(node.get("/api/v1/servers/alpha").body().path("secondaries")).isEmpty();

        assertThat(node.post("/api/v1/vms/web/switchover").status()).isEqualTo(202);
        node.cluster.deliver(WEB, new VmInput.BackOffElapsed(new Epoch(2)));
        vm = node.get("/api/v1/vms/web").body();
        assertThat(vm.path("primary").asString()).isEqualTo("beta");
        assertThat(vm.path("secondary").asString()).isEqualTo("alpha");
        assertThat(vm.path("failovers").asInt())
                .as("a switchover does not count as a failover")
                .isZero();
        assertThat(node.get("/api/v1/vms/web/failovers").body().at("/0/planned").asBoolean())
                .isTrue();

        assertThat(node.post("/api/v1/vms/web/protect?level=restart").status()).isEqualTo(202);
        vm = node.get("/api/v1/vms/web").body();
        assertThat(vm.path("state").asString()).isEqualTo("Running");
        assertThat(vm.path("secondary").isNull()).isTrue();
        assertProblem(node.post("/api/v1/vms/web/switchover"), 409, "conflict", "two servers");
    }

    @Test
    void syncingVmReportsProgress() {
        node.createVm("web");
        node.cluster.shouldExecuteActions = false;
        node.post("/api/v1/vms/web/protect?level=system");
        node.cluster.deliver(
                WEB, new VmInput.Reserved(FakeCluster.BETA, new Incarnation(1), new Epoch(2)));

        var vm = node.get("/api/v1/vms/web").body();

        assertThat(vm.path("state").asString()).isEqualTo("Raising");
        assertThat(vm.path("progress").toString())
                .isEqualTo("{\"stage\":\"DISKS\",\"percent\":0,\"secondsLeft\":null}");

        node.cluster.progressEstimates =
                new ProgressEstimates(Map.of(), Map.of(WEB, Duration.ofSeconds(230)));
        vm = node.get("/api/v1/vms/web").body();
        assertThat(vm.at("/progress/secondsLeft").asInt()).isEqualTo(230);
        assertThat(vm.path("explanation").asString()).contains(" 0%", "4 minutes", "lockstep");

        node.cluster.vmTransfers = Map.of(WEB, TransferProgress.of(20L << 30, 8L << 40));
        vm = node.get("/api/v1/vms").body().path(0);
        assertThat(vm.at("/transfer/totalBytes").asLong()).isEqualTo(8L << 40);
        assertThat(vm.path("explanation").asString()).contains("20.0 GiB of 8192.0 GiB");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "?level=", "?level=high"})
    void rejectsMissingOrUnknownLevel(String query) {
        node.createVm("web");
        assertProblem(
                node.post("/api/v1/vms/web/protect" + query),
                400,
                "invalid-parameter",
                "level",
                "one of restart, component, system");
        assertThat(node.get("/api/v1/vms/web").body().path("level").asString())
                .isEqualTo("RESTART");
    }

    @Test
    void rejectsProtectionLevelThatDisksDoNotSupport() {
        postVmSpec(specWithEphemeralDisk("web"));

        assertProblem(
                node.post("/api/v1/vms/web/protect?level=component"),
                422,
                "unsupported",
                "COMPONENT",
                "'root'",
                "MIRRORED");
    }

    @Test
    void reportsFailoverSteps() {
        node.createVm("web");
        var incarnation = new Incarnation(1);
        var evidence = new Evidence(FakeCluster.START_TIME, "beta", "no heartbeat from alpha");
        node.cluster.deliver(
                WEB, new VmInput.ServerLost(FakeCluster.ALPHA, incarnation, List.of(evidence)));

        var ongoingFailovers = node.get("/api/v1/vms/web/failovers").body();
        assertThat(ongoingFailovers).hasSize(1);
        assertThat(ongoingFailovers.at("/0/endedAt").isNull()).isTrue();
        assertThat(ongoingFailovers.at("/0/totalMs").isNull()).isTrue();
        var vm = node.get("/api/v1/vms/web").body();
        assertThat(vm.path("state").asString()).isEqualTo("FailingOver");
        assertThat(vm.path("primary").isNull()).isTrue();

        var proof = new FencingProof(FencingProof.Kind.LEASE, "waited 5 s", FakeCluster.START_TIME);
        node.cluster.deliver(WEB, new VmInput.FenceProved(FakeCluster.ALPHA, incarnation, proof));
        var report = node.get("/api/v1/vms/web/failovers").body().path(0);

        assertThat(fieldNames(report))
                .containsExactly(
                        "number",
                        "cause",
                        "from",
                        "to",
                        "startedAt",
                        "endedAt",
                        "totalMs",
                        "steps",
                        "planned",
                        "guest");
        assertThat(report.path("from").asString()).isEqualTo("alpha");
        assertThat(report.path("totalMs").asLong()).isPositive();
        var firstStep = report.at("/steps/0");
        assertThat(fieldNames(firstStep))
                .containsExactly("at", "afterMs", "where", "what", "tookMs");
        assertThat(firstStep.path("what").asString()).contains("no heartbeat from alpha");
        assertThat(firstStep.path("afterMs").asLong()).isZero();
        assertThat(firstStep.path("tookMs").isNull()).isTrue();
        assertThat(report.path("steps").findValuesAsString("tookMs")).contains("42");
        assertThat(node.get("/api/v1/vms/web").body().path("failovers").asInt()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void marksResponsesAsStaleWhenPartitioned(boolean isPartitioned) {
        assertThat(node.createVm("web").body().path("current").asBoolean()).isTrue();
        node.cluster.isPartitioned = isPartitioned;

        var vmResponse = node.get("/api/v1/vms/web");
        assertThat(vmResponse.body().path("current").toString())
                .isEqualTo(String.valueOf(!isPartitioned));
        for (var response : List.of(vmResponse, node.get("/api/v1/vms/web/failovers"))) {
            assertThat(response.status()).isEqualTo(200);
            assertThat(response.raw().headers().firstValue("Belay-Current"))
                    .hasValue(String.valueOf(!isPartitioned));
        }
        assertThat(node.get("/api/v1/vms").body().at("/0/current").isNull()).isTrue();
    }

    @Test
    void reportsGuestClockLag() {
        node.send(
                "POST",
                "/api/v1/vms",
                "application/json",
                TestNode.validVmSpec("web").replaceFirst("\\{", "{\"guestAgent\": true, "));
        node.post("/api/v1/vms/web/protect?level=system");
        var initialExplanation = node.get("/api/v1/vms/web").body().path("explanation").asString();
        assertThat(initialExplanation).doesNotContain("clock");

        node.cluster.clockLag = Optional.of(Duration.ofMillis(12_500));

        assertThat(node.get("/api/v1/vms/web").body().path("explanation").asString())
                .startsWith(initialExplanation)
                .contains("lost at least 12 s", "qemu-guest-agent");
    }

    @Test
    void listsServersAndWitnesses() {
        var servers = node.get("/api/v1/servers").body();

        assertThat(servers.findValuesAsString("name")).containsExactly("alpha", "beta", "gamma");
        var alpha = node.get("/api/v1/servers/alpha").body();
        assertThat(alpha.path("incarnation").asLong()).isEqualTo(1);
        assertThat(alpha.path("memoryMiB").asInt()).isEqualTo(1024);
        assertThat(alpha.path("reservedMiB").asInt()).isEqualTo(128);
        assertThat(alpha.path("qemu").asString()).isEqualTo("11.1.3");
        assertThat(alpha.path("machine").asString()).isEqualTo("pc-i440fx-11.1");
        assertThat(alpha.path("lockstep").asBoolean()).isTrue();
        assertThat(alpha.path("vms").toString()).isEqualTo("[\"web\"]");
        assertThat(servers.path(2).path("memoryMiB").isNull()).isTrue();
        assertThat(servers.path(2).path("qemu").isNull()).isTrue();
        assertThat(servers.findValuesAsString("explanation")).noneMatch(String::isBlank);
        assertProblem(node.get("/api/v1/servers/delta"), 404, "server-not-found");
    }

    @Test
    void exportsLockstepMetrics() {
        var response = node.get("/api/v1/metrics");

        assertThat(response.status()).isEqualTo(200);
        assertThat(response.raw().body())
                .contains(
                        "# TYPE belay_lockstep_checkpoints_total counter",
                        "belay_lockstep_checkpoints_total{vm=\"web\"} 120",
                        "belay_lockstep_pause_seconds{vm=\"web\"} 0.02",
                        "belay_lockstep_checkpoint_delay_seconds{vm=\"web\"} 0.4")
                .doesNotContain("null");
    }

    @Test
    void reportsServerComponentHealth() {
        assertThat(node.get("/api/v1/servers/alpha").body().path("health").isNull()).isTrue();
        node.cluster.failAlphaUplink();

        var alpha = node.get("/api/v1/servers/alpha").body();
        assertThat(alpha.path("health").asString()).isEqualTo("FAILED");
        assertThat(alpha.at("/components/0/why").asString()).isEqualTo("eth0 has no carrier");
        assertThat(alpha.path("explanation").asString())
                .contains("uplink", "br0", "failed", "eth0 has no carrier");
        assertThat(node.get("/api/v1/metrics").raw().body())
                .contains(
                        "belay_component_health{kind=\"uplink\",name=\"br0\",server=\"alpha\"} 3",
                        "belay_component_health{kind=\"memory\",name=\"\",server=\"alpha\"} 1");
    }

    @Test
    void paginatesEvents() {
        node.createVm("web");

        var page = node.get("/api/v1/events?from=1&max=2").body();

        assertThat(page.path("events")).hasSize(2);
        assertThat(page.path("next").asLong()).isEqualTo(3);
        var firstEvent = page.at("/events/0");
        assertThat(fieldNames(firstEvent))
                .containsExactly("offset", "entity", "kind", "name", "sequenceNr", "at", "event");
        assertThat(firstEvent.path("entity").asString()).isEqualTo("vm|web");
        assertThat(firstEvent.path("kind").asString()).isEqualTo("vm");
        assertThat(firstEvent.path("name").asString()).isEqualTo("web");
        assertThat(firstEvent.at("/event/type").asString()).isEqualTo("VmCreated");
        assertThat(firstEvent.at("/event/spec/name").asString()).isEqualTo("web");
        assertThat(firstEvent.at("/event/spec").has("pinned")).isFalse();
        assertThat(firstEvent.path("at").asString()).startsWith("2026-11-01T12:00");
        var filteredPage = node.get("/api/v1/events?name=db&max=2").body();
        assertThat(filteredPage.path("events")).isEmpty();
        assertThat(filteredPage.path("next").asLong()).isEqualTo(3);
        assertThat(node.get("/api/v1/events?name=web&max=2").body()).isEqualTo(page);
        assertThat(node.get("/api/v1/events?from=1000").body().path("next").asLong())
                .isEqualTo(1000);
    }

    @Test
    void reportsLivenessAndReadiness() {
        assertThat(node.get("/api/v1/health/live").status()).isEqualTo(200);
        assertThat(node.get("/api/v1/health/ready").body().toString())
                .isEqualTo(
                        "{\"ready\":true,\"why\":\"\",\"node\":\"alpha\",\"journalLeader\":\"alpha\",\"disarmed\":null}");

        node.cluster.readiness =
                new Readiness(false, "no journal leader", FakeCluster.ALPHA, Optional.empty());

        var response = node.get("/api/v1/health/ready");
        assertProblem(response, 503, "not-ready", "no journal leader");
        assertThat(response.body().path("ready").asBoolean(true)).isFalse();
        assertThat(response.body().path("journalLeader").isNull()).isTrue();
        assertThat(response.body().path("node").asString()).isEqualTo("alpha");
    }

    @Test
    void rejectsDuplicateName() {
        node.createVm("web");

        assertProblem(node.createVm("web"), 409, "name-taken", "web");
    }

    @Test
    void reportsReasonPerServerWhenNoServerCanRunVm() {
        node.cluster.eligibilityProblems =
                Map.of(
                        FakeCluster.ALPHA, List.of("there is no /boot/vmlinuz"),
                        FakeCluster.BETA, List.of("it has 1 MiB free", "there is no bridge br0"));

        var response = node.createVm("web");

        assertProblem(response, 422, "no-server-fits", "alpha: there is no /boot/vmlinuz", "br0");
        assertThat(response.body().at("/servers/beta")).hasSize(2);
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    @Test
    void mergesIdenticalReasonsOfSeveralServers() {
        var reasons = List.of("This server has no bridge 'br7'.");
        node.cluster.eligibilityProblems =
                Map.of(FakeCluster.ALPHA, reasons, FakeCluster.BETA, reasons);

        assertProblem(
                node.createVm("web"),
                422,
                "no-server-fits",
                ". alpha, beta: This server has no bridge 'br7'. Nothing was changed.");
    }

    @Test
    void rejectsUnsupportedLevelBeforeQueryingServers() {
        var reasons = List.of("The disk is SHARED.");
        node.cluster.eligibilityProblems =
                Map.of(FakeCluster.ALPHA, reasons, FakeCluster.BETA, reasons);
        var spec =
                TestNode.validVmSpec("two")
                        .replace(
                                "{\"name\"",
                                "{\"level\": \"system\", \"disks\": [{\"name\": \"root\", \"kind\": \"shared\", \"path\": \"/d.raw\"}], \"name\"");

        assertProblem(
                node.send("POST", "/api/v1/vms", "application/json", spec),
                422,
                "unsupported",
                "disk 'root' is SHARED",
                "Nothing was changed");
    }

    @Test
    void acceptsVmWhenOneServerIsEligibleOrNoneResponds() {
        node.cluster.eligibilityProblems =
                Map.of(FakeCluster.ALPHA, List.of("full"), FakeCluster.BETA, List.of());
        assertThat(node.createVm("web").status()).isEqualTo(201);

        node.cluster.eligibilityProblems = Map.of();
        assertThat(node.createVm("db").status()).isEqualTo(201);
    }

    @Test
    void rejectsVmLargerThanEveryServer() {
        var response = postVmSpec(specWithMemory(1025));

        assertProblem(
                response,
                422,
                "no-server-fits",
                "alpha: This server has only 1024 MiB",
                "1025 MiB",
                "beta: This server has only 512 MiB");
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    /** Another VM has reserved 128 of the 1024 MiB. */
    @Test
    void vmWaitsWhenMemoryIsTemporarilyUnavailable() {
        var response = postVmSpec(specWithMemory(1024));

        assertThat(response.status()).isEqualTo(201);
        assertThat(response.body().path("state").asString()).isEqualTo("Waiting");
        assertThat(response.body().path("explanation").asString()).contains("896 MiB", "1024 MiB");
    }

    @Test
    void rejectsVmWhenServersAreIneligibleForDifferentReasons() {
        node.cluster.eligibilityProblems =
                Map.of(FakeCluster.ALPHA, List.of("no bridge"), FakeCluster.BETA, List.of());

        assertProblem(
                postVmSpec(specWithMemory(513)),
                422,
                "no-server-fits",
                "alpha: no bridge.",
                "beta: This server has only 512 MiB");
    }

    @Test
    void considersOnlyServersAllowedByPlacement() {
        assertProblem(
                postVmSpec(
                        specWithMemory(513)
                                .replaceFirst("\\{", "{\"placement\": {\"only\": [\"beta\"]}, ")),
                422,
                "no-server-fits",
                "placement.only. beta: This server has only 512 MiB");
    }

    /** Gamma is the witness. */
    @ParameterizedTest
    @CsvSource({"only, delta", "prefer, delta", "avoid, delta", "only, gamma"})
    void rejectsUnknownServerOrWitnessInPlacement(String field, String serverName) {
        var placement =
                "{\"placement\": {\"%s\": [\"alpha\", \"%s\"]}, ".formatted(field, serverName);
        var response = postVmSpec(TestNode.validVmSpec("web").replaceFirst("\\{", placement));

        assertProblem(
                response,
                422,
                "invalid-spec",
                "placement.%s[1]: expected one of the cluster's servers (alpha, beta), but got '%s'"
                        .formatted(field, serverName));
        assertThat(response.body().at("/faults")).hasSize(1);
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    private static String specWithEphemeralDisk(String name) {
        return TestNode.validVmSpec(name)
                .replace(
                        "\"nics\"",
                        "\"disks\": [{\"name\": \"root\", \"kind\": \"ephemeral\", \"sizeMiB\": 64}], \"nics\"");
    }

    @Test
    void mapsRejectedVmRequestsToHttpErrors() {
        assertProblem(node.post("/api/v1/vms/none/start"), 404, "vm-not-found");
        node.createVm("web");
        assertProblem(
                node.send("DELETE", "/api/v1/vms/web", "", ""), 409, "conflict", "not stopped");
        var componentLevelSpec =
                specWithEphemeralDisk("two")
                        .replace(
                                "{\"name\": \"two\"",
                                "{\"level\": \"component\", \"name\": \"two\"");
        assertProblem(postVmSpec(componentLevelSpec), 422, "unsupported", "COMPONENT", "MIRRORED");
        assertThat(node.cluster.state(new VmName("two"))).isInstanceOf(VmState.Absent.class);
    }

    @Test
    void reportsUnknownOutcomeOnTimeoutOrFailure() {
        node.createVm("web");
        node.cluster.isUnresponsive = true;
        var response = node.post("/api/v1/vms/web/stop");
        assertProblem(response, 503, "outcome-unknown", "may or may not");
        assertThat(response.body().path("hint").asString()).contains("/api/v1/vms/web", "safe");
        assertThat(response.body().path("safeToRepeat").asBoolean()).isTrue();
        assertProblem(node.get("/api/v1/vms/web"), 503, "not-answering", "Nothing was changed");

        node.cluster.isUnresponsive = false;
        node.cluster.vmRequestFailure =
                Optional.of(new IllegalStateException("journal lost its leader"));
        assertProblem(
                node.send("DELETE", "/api/v1/vms/web?force=true", "", ""),
                503,
                "outcome-unknown",
                "journal lost its leader");
    }

    @Test
    void succeedsDespiteLostReplyIfVmStateShowsChange() {
        node.createVm("web");
        node.cluster.vmRequests.clear();
        node.cluster.repliesToDrop.set(1);

        var response = node.post("/api/v1/vms/web/stop");

        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("desired").asString()).isEqualTo("STOPPED");
        assertThat(node.cluster.vmRequests).containsExactly(new VmInput.Stop(false));
    }

    @Test
    void reportsUnknownOutcomeWhenReplyToDeleteIsLost() {
        node.createVm("web");
        node.cluster.vmRequests.clear();
        node.cluster.repliesToDrop.set(1);

        var response = node.send("DELETE", "/api/v1/vms/web?force=true", "", "");

        assertProblem(response, 503, "outcome-unknown");
        assertThat(node.cluster.vmRequests).containsExactly(new VmInput.Delete(true));
    }

    /**
     * A partitioned node's state may be stale, so the node cannot use it to check whether the
     * request took effect.
     */
    @Test
    void partitionedNodeReportsUnknownOutcomeAfterLostReply() {
        node.createVm("web");
        node.cluster.isPartitioned = true;
        node.cluster.repliesToDrop.set(1);

        assertProblem(node.post("/api/v1/vms/web/stop"), 503, "outcome-unknown");
    }

    @Test
    void internalErrorRevealsNoDetails() {
        node.cluster.shouldFailLookups = true;

        var response = node.get("/api/v1/vms/web");

        assertProblem(response, 500, "internal", "reference");
        assertThat(response.body().toString()).doesNotContain("secret");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/api",
                "/api/v1",
                "/api/v2/vms",
                "/api/v1/vms/",
                "/api/v1/vms/web/explode",
                "/api/v1/vms/a/b/c",
                "/favicon.ico"
            })
    void unknownPathsAreNotFound(String path) {
        var response = node.get(path);

        assertProblem(response, 404, "unknown-path");
        assertThat(response.body().path("hint").asString())
                .contains("/api/v1/vms", "/api/v1/images");
    }

    @ParameterizedTest
    @CsvSource({
        "DELETE, /api/v1/vms, 'GET, POST, PUT'",
        "POST, /api/v1/vms/web, 'GET, PUT, PATCH, DELETE'",
        "GET, /api/v1/vms/web/start, POST",
        "DELETE, /api/v1/servers, 'GET, POST'",
        "POST, /api/v1/events/stream, GET",
    })
    void listsAllowedMethodsWhenMethodIsUnsupported(
            String method, String path, String allowedMethods) {
        var response = node.send(method, path, "application/json", "{}");

        assertProblem(response, 405, "method-not-allowed", method);
        assertThat(response.raw().headers().firstValue("Allow")).hasValue(allowedMethods);
    }

    @ParameterizedTest
    @CsvSource({
        "GET, /api/v1/vms/UPPER, UPPER",
        "GET, /api/v1/vms/web%20x, VM name",
        "POST, /api/v1/vms/web/stop?kil=true, 'kil'",
        "POST, /api/v1/vms/web/stop?kill=maybe, maybe",
        "POST, /api/v1/vms/web/stop?kill=true&kill=false, 2 times",
        "DELETE, /api/v1/vms/web?force=1, force",
        "GET, /api/v1/vms?x=1, 'x'",
        "GET, /api/v1/vms/web/console?lines=0, lines",
        "GET, /api/v1/events?from=0, from",
        "GET, /api/v1/events?from=abc, abc",
        "GET, /api/v1/events?max=1001, 1000",
        "GET, /api/v1/events?from=99999999999999999999, from",
        "GET, /api/v1/events/stream?from=-1, from",
    })
    void rejectsInvalidParameters(String method, String path, String expectedDetail) {
        assertProblem(node.send(method, path, "", ""), 400, "invalid-parameter", expectedDetail);
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    private TestNode.Response postVmSpec(String spec) {
        return node.send("POST", "/api/v1/vms", "application/json", spec);
    }

    private static String specWithMemory(int memoryMiB) {
        return TestNode.validVmSpec("web").replace("128", String.valueOf(memoryMiB));
    }

    private static List<String> fieldNames(JsonNode object) {
        return StreamSupport.stream(object.properties().spliterator(), false)
                .map(Map.Entry::getKey)
                .toList();
    }
}
