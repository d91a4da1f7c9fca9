package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;

/**
 * Tests damping, the limits on Belay's automatic actions: disarming (temporarily disabling
 * failover), the quarantine of servers that fail repeatedly, and maintenance mode.
 */
@Tag("failover")
class DampingSystemTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("calm");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void failoverStaysDisarmedForFullPeriodEvenIfWitnessCrashes() {
        var guest = cluster.createVm("held", TestVm.Disk.EPHEMERAL);
        var originalServer = cluster.serverOf("held");
        var epoch = cluster.epoch("held");
        var response =
                RawApi.call(
                        cluster.lab(),
                        "POST",
                        "/api/v1/disarm",
                        "{\"forSeconds\": 25, \"reason\": \"new switch\", \"by\": \"ada\"}");
        assertThat(response.status()).as("%s", response).isEqualTo(200);
        var disarmedUntil = Instant.parse(response.body().path("until").asString());
        awaitVmExplanation("held", "by ada: new switch");

        cluster.lab().crashNodeProcess("witness");
        cluster.lab().awaitReady("witness", ClusterDriver.TIMEOUT);
        cluster.lab().cutPower(originalServer);
        var powerCutAt = Instant.now();
        cluster.awaitNewerEpoch("held", epoch, guest);

        assertThat(cluster.serverOf("held")).isEqualTo(cluster.otherServer(originalServer));
        assertThat(fencedAt(cluster.lastFailoverReport("held")))
                .as("start of the failover")
                .isAfterOrEqualTo(disarmedUntil);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        !cluster.lab()
                                .get("/api/v1/disarm")
                                .orElseThrow()
                                .path("disarmed")
                                .asBoolean());
        cluster.assertSingleQemu("held");
        cluster.deleteVm("held");
        cluster.lab().start(originalServer);
        cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
        assumeThat(powerCutAt)
                .as("the test is conclusive only if the server failed while failover was disarmed")
                .isBefore(disarmedUntil);
    }

    @Test
    void serverThatFailsThreeTimesIsUsedOnlyAsLastResort() {
        var flappingServer = cluster.lab().servers().getFirst();
        while (!cluster.node(flappingServer).path("state").asString().equals("quarantined")) {
            assertThat(cluster.node(flappingServer).path("incarnation").asLong()).isLessThan(10);
            cluster.lab().cutPower(flappingServer);
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() ->
                            cluster.node(flappingServer)
                                    .path("state")
                                    .asString()
                                    .startsWith("fenc"));
            cluster.lab().start(flappingServer);
            cluster.lab().awaitReady(flappingServer, ClusterDriver.TIMEOUT);
        }
        // The restarted node may briefly lag behind the node that reported the quarantine.
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(explanationsFromAllNodes(flappingServer))
                                .allSatisfy(explanation ->
                                        assertThat(explanation)
                                                .contains(
                                                        "3 times within an hour",
                                                        "belay server release " + flappingServer)));

        cluster.createVm("any", TestVm.Disk.EPHEMERAL);
        assertThat(cluster.serverOf("any")).isEqualTo(cluster.otherServer(flappingServer));
        cluster.deleteVm("any");

        var spec = ControlPlaneLossTest.minimalVmSpecPinnedTo("pinned", flappingServer);
        assertThat(RawApi.call(cluster.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
        cluster.awaitRunning("pinned");
        assertThat(cluster.serverOf("pinned")).isEqualTo(flappingServer);
        awaitVmExplanation("pinned", "server is quarantined");
        cluster.postServerAction(flappingServer, "/release");
        cluster.deleteVm("pinned");
    }

    /** {@link MirrorTest} covers mirrored disks, and {@link LockstepTest} covers lockstep VMs. */
    @ParameterizedTest
    @EnumSource(
            value = TestVm.Disk.class,
            names = {"SHARED", "EPHEMERAL"})
    void maintenanceEvacuatesServerWithoutInterruptingClients(TestVm.Disk disk) {
        var name = disk.name().toLowerCase(Locale.ROOT);
        var guest = cluster.createVm(name, disk);
        var bootId = guest.bootId();
        var evacuatedServer = cluster.serverOf(name);
        try (var echoClient = new ContinuousClient(guest.address(), 7);
                var diskWriter = new ContinuousClient(guest.address(), 8)) {
            await().atMost(ClusterDriver.TIMEOUT).until(() -> diskWriter.replyCount() > 20);
            cluster.postServerAction(evacuatedServer, "/maintenance");
            cluster.awaitEvacuated(evacuatedServer);
            var repliesBefore = diskWriter.replyCount();
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> diskWriter.replyCount() > repliesBefore + 50);
            var replies = echoClient.finish();
            assertThat(replies.getLast())
                    .as("no lost or duplicate replies")
                    .startsWith(replies.size() + " ");
            int acknowledged = diskWriter.finish().size();
            assertThat(guest.diskLineCount()).isBetween((long) acknowledged, acknowledged + 1L);
        }
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(cluster.serverOf(name)).isEqualTo(cluster.otherServer(evacuatedServer));
        cluster.awaitSingleQemu(name);
        cluster.postServerAction(evacuatedServer, "/activate");
        cluster.deleteVm(name);
    }

    private List<String> explanationsFromAllNodes(String server) {
        return cluster.lab().apiUris().stream()
                .map(api ->
                        RawApi.call(api, "GET", "/api/v1/servers/" + server, "")
                                .body()
                                .path("explanation")
                                .asString())
                .toList();
    }

    private static Instant fencedAt(JsonNode report) {
        return report.path("steps")
                .valueStream()
                .filter(step -> step.path("what").asString().contains("can no longer start VMs"))
                .map(step -> Instant.parse(step.path("at").asString()))
                .findFirst()
                .orElseThrow();
    }

    private void awaitVmExplanation(String vm, String expectedText) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.vm(vm).path("explanation").asString())
                                .contains(expectedText));
    }
}
