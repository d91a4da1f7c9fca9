package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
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

/** A server is cut off on purpose, with a VM of each level on it. */
@Tag("failover")
class ServerDrillTest {
    private static final String DRILL = "/api/v1/servers/alpha/drill";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final Cluster cluster = new Cluster(LAB.lab());

    @AfterEach
    void removeVms() {
        for (var vm : cluster.lab().get("/api/v1/vms").orElseThrow()) {
            cluster.delete(vm.path("name").asText());
        }
    }

    /** Of a node that goes on hearing the others. */
    private URI witness() {
        return cluster.lab().api(cluster.lab().nodes().getLast());
    }

    private Guest createOnAlpha(String name, String level, TestVm.Disk disk) {
        var vm = TestVm.of(name).withLevel(level).withDisk(disk).withAwait(Cluster.PATIENCE);
        var guest = new Guest(cluster.lab().vm(vm).address());
        assertThat(cluster.server(name)).isEqualTo("alpha");
        return guest;
    }

    private JsonNode awaitOver() {
        return await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(
                        () -> Api.call(witness(), "GET", DRILL, "").body(),
                        drill -> !drill.path("asForecast").isNull());
    }

    @Test
    void eachVmGoesOnAsWasForecastForItsLevel() {
        cluster.tell("bravo", "/maintenance");
        var web = createOnAlpha("web", "RESTART", TestVm.Disk.SHARED);
        var shop = createOnAlpha("shop", "COMPONENT", TestVm.Disk.MIRRORED);
        var twin = createOnAlpha("twin", "SYSTEM", TestVm.Disk.MIRRORED);
        cluster.tell("bravo", "/activate");
        var outcomes = Map.of("web", "BOOTS", "shop", "BOOTS", "twin", "TAKEN_OVER");
        outcomes.forEach((vm, outcome) -> cluster.forecast("alpha", vm, outcome));
        assertThat(web.append("kept")).contains(1L);
        assertThat(shop.append("kept")).contains(1L);

        try (var client = Twin.establishedClient(twin.address())) {
            var begun = Api.call(witness(), "POST", DRILL, "");
            assertThat(begun.status()).as("%s", begun.body()).isEqualTo(202);
            assertThat(Api.call(witness(), "POST", DRILL, "").status()).isEqualTo(409);
            var over = awaitOver();

            assertThat(over.path("asForecast").asBoolean()).as("%s", over).isTrue();
            assertThat(over.path("stage").asText()).isEqualTo("BACK");
            assertThat(over.path("vms")).hasSize(outcomes.size());
            for (var vm : over.path("vms")) {
                assertThat(vm.at("/measured/outcome").asText())
                        .as("%s", vm)
                        .isEqualTo(outcomes.get(vm.path("vm").asText()));
                assertThat(vm.at("/measured/server").asText()).isEqualTo("bravo");
            }
            assertThat(client.seenSoon()).matches(SteadyClient.Seen::isFlawless);
        }
        cluster.awaitAnswer(web);
        cluster.awaitAnswer(shop);
        assertThat(web.lines()).as("acknowledged lines").isEqualTo(1);
        assertThat(shop.lines()).as("acknowledged lines").isEqualTo(1);
        cluster.awaitOneCopy("web");
        cluster.awaitOneCopy("shop");
        cluster.lab().awaitLockstep("twin", Cluster.PATIENCE);
    }

    @Test
    void belayBeginsOneByItselfWhenItIsTime() {
        var time = Instant.now().plusSeconds(70).truncatedTo(ChronoUnit.MINUTES);
        var plan = "{\"at\": \"%s\"}".formatted(time.atZone(ZoneOffset.UTC).toLocalTime());
        try {
            assertThat(Api.call(witness(), "POST", "/api/v1/drills", plan).status()).isEqualTo(200);

            var held =
                    await().atMost(Cluster.PATIENCE)
                            .ignoreExceptions()
                            .until(
                                    () ->
                                            Api.call(witness(), "GET", "/api/v1/drills", "")
                                                    .body()
                                                    .path("last")
                                                    .valueStream()
                                                    .filter(drill ->
                                                            !drill.path("course")
                                                                            .asText()
                                                                            .equals("UNKNOWN")
                                                                    && !Instant.parse(
                                                                                    drill.path("at")
                                                                                            .asText())
                                                                            .isBefore(time))
                                                    .toList(),
                                    drills -> !drills.isEmpty());

            assertThat(held)
                    .singleElement()
                    .satisfies(drill ->
                            assertThat(drill.path("course").asText())
                                    .as("%s", drill)
                                    .isEqualTo("AS_FORECAST"));
        } finally {
            var _ = Api.call(witness(), "DELETE", "/api/v1/drills", "");
        }
    }

    /** Whoever could end it is dead, so the kernel does. */
    @Test
    void itEndsAlsoIfTheServersProcessDies() {
        var begun =
                await().atMost(Cluster.PATIENCE)
                        .until(
                                () -> Api.call(witness(), "POST", DRILL, ""),
                                answer -> answer.status() == 202);
        assertThat(begun.body().path("stage").asText()).isEqualTo("CUT");
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> !cluster.node("alpha").path("reachable").asBoolean());
        cluster.lab().crash("alpha");

        assertThat(awaitOver().path("stage").asText()).isEqualTo("BACK");
        cluster.lab().awaitReady("alpha", Cluster.PATIENCE);
    }
}
