package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.net.URI;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;

/**
 * Tests failover drills. A drill deliberately cuts a server off from the network (stage CUT), and
 * compares each VM's recovery with Belay's forecast. The drill ends when the server has rejoined
 * (stage BACK). The API field "course" holds the result of that comparison.
 */
@Tag("failover")
class ServerDrillTest {
    private static final String DRILL_PATH = "/api/v1/servers/alpha/drill";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @AfterEach
    void removeVms() {
        for (var vm : cluster.lab().get("/api/v1/vms").orElseThrow()) {
            cluster.deleteVm(vm.path("name").asString());
        }
    }

    /** The witness stays connected during the drill. */
    private URI witnessApi() {
        return cluster.lab().apiUri(cluster.lab().nodes().getLast());
    }

    private GuestClient createOnAlpha(String name, String level, TestVm.Disk disk) {
        var vm =
                TestVm.of(name)
                        .withLevel(level)
                        .withDisk(disk)
                        .withBootTimeout(ClusterDriver.TIMEOUT);
        var guest = new GuestClient(cluster.lab().createVm(vm).address());
        assertThat(cluster.serverOf(name)).isEqualTo("alpha");
        return guest;
    }

    private JsonNode awaitDrillResult() {
        return await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(
                        () -> RawApi.call(witnessApi(), "GET", DRILL_PATH, "").body(),
                        drill -> !drill.path("asForecast").isNull());
    }

    @Test
    void vmsOfAllProtectionLevelsRecoverAsForecast() {
        cluster.postServerAction("bravo", "/maintenance");
        var webGuest = createOnAlpha("web", "RESTART", TestVm.Disk.SHARED);
        var shopGuest = createOnAlpha("shop", "COMPONENT", TestVm.Disk.MIRRORED);
        var lockstepGuest = createOnAlpha("twin", "SYSTEM", TestVm.Disk.MIRRORED);
        cluster.postServerAction("bravo", "/activate");
        var expectedOutcomes = Map.of("web", "BOOTS", "shop", "BOOTS", "twin", "TAKEN_OVER");
        expectedOutcomes.forEach(
                (vm, outcome) -> cluster.awaitFailoverForecast("alpha", vm, outcome));
        assertThat(webGuest.appendLineToDisk("kept")).contains(1L);
        assertThat(shopGuest.appendLineToDisk("kept")).contains(1L);

        try (var client = LockstepVmDriver.connectClient(lockstepGuest.address())) {
            var startResponse = RawApi.call(witnessApi(), "POST", DRILL_PATH, "");
            assertThat(startResponse.status()).as("%s", startResponse.body()).isEqualTo(202);
            assertThat(RawApi.call(witnessApi(), "POST", DRILL_PATH, "").status()).isEqualTo(409);
            var result = awaitDrillResult();

            assertThat(result.path("asForecast").asBoolean()).as("%s", result).isTrue();
            assertThat(result.path("stage").asString()).isEqualTo("BACK");
            assertThat(result.path("vms")).hasSize(expectedOutcomes.size());
            for (var vm : result.path("vms")) {
                assertThat(vm.at("/measured/outcome").asString())
                        .as("%s", vm)
                        .isEqualTo(expectedOutcomes.get(vm.path("vm").asString()));
                assertThat(vm.at("/measured/server").asString()).isEqualTo("bravo");
            }
            assertThat(client.awaitMoreReplies()).matches(SteadyClient.Stats::isErrorFree);
        }
        cluster.awaitReachable(webGuest);
        cluster.awaitReachable(shopGuest);
        assertThat(webGuest.diskLineCount()).as("acknowledged lines").isEqualTo(1);
        assertThat(shopGuest.diskLineCount()).as("acknowledged lines").isEqualTo(1);
        cluster.awaitSingleQemu("web");
        cluster.awaitSingleQemu("shop");
        cluster.lab().awaitLockstep("twin", ClusterDriver.TIMEOUT);
    }

    @Test
    void scheduledDrillStartsAutomatically() {
        var scheduledTime = Instant.now().plusSeconds(70).truncatedTo(ChronoUnit.MINUTES);
        var scheduleJson =
                "{\"at\": \"%s\"}".formatted(scheduledTime.atZone(ZoneOffset.UTC).toLocalTime());
        try {
            assertThat(RawApi.call(witnessApi(), "POST", "/api/v1/drills", scheduleJson).status())
                    .isEqualTo(200);

            var finishedDrills =
                    await().atMost(ClusterDriver.TIMEOUT)
                            .ignoreExceptions()
                            .until(
                                    () ->
                                            RawApi.call(witnessApi(), "GET", "/api/v1/drills", "")
                                                    .body()
                                                    .path("last")
                                                    .valueStream()
                                                    .filter(drill ->
                                                            !drill.path("course")
                                                                            .asString()
                                                                            .equals("UNKNOWN")
                                                                    && !Instant.parse(
                                                                                    drill.path("at")
                                                                                            .asString())
                                                                            .isBefore(
                                                                                    scheduledTime))
                                                    .toList(),
                                    drills -> !drills.isEmpty());

            assertThat(finishedDrills)
                    .singleElement()
                    .satisfies(drill ->
                            assertThat(drill.path("course").asString())
                                    .as("%s", drill)
                                    .isEqualTo("AS_FORECAST"));
        } finally {
            var _ = RawApi.call(witnessApi(), "DELETE", "/api/v1/drills", "");
        }
    }

    /** The server's kernel must restore network access without help from the node process. */
    @Test
    void drillEndsEvenIfNodeProcessCrashes() {
        var startResponse =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(
                                () -> RawApi.call(witnessApi(), "POST", DRILL_PATH, ""),
                                response -> response.status() == 202);
        assertThat(startResponse.body().path("stage").asString()).isEqualTo("CUT");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> !cluster.node("alpha").path("reachable").asBoolean());
        cluster.lab().crashNodeProcess("alpha");

        assertThat(awaitDrillResult().path("stage").asString()).isEqualTo("BACK");
        cluster.lab().awaitReady("alpha", ClusterDriver.TIMEOUT);
    }
}
