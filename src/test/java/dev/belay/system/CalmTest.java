package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.TestVm;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An operator stops automatic moves for a while, and a server is lost again and again. */
@Tag("failover")
class CalmTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("calm");

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void aDisarmedClusterMovesNothingAndArmsItselfAlsoWhenTheDeciderCrashesMeanwhile() {
        var guest = cluster.create("held", TestVm.Disk.EPHEMERAL);
        var before = cluster.server("held");
        var epoch = cluster.epoch("held");
        var disarmed =
                Api.call(
                        cluster.lab(),
                        "POST",
                        "/api/v1/disarm",
                        "{\"forSeconds\": 25, \"reason\": \"new switch\", \"by\": \"ada\"}");
        assertThat(disarmed.status()).as("%s", disarmed).isEqualTo(200);
        var until = Instant.parse(disarmed.body().path("until").asText());
        awaitExplanation("held", "by ada: new switch");

        cluster.lab().crash("witness");
        cluster.lab().awaitReady("witness", Cluster.PATIENCE);
        cluster.lab().kill(before);
        var lost = Instant.now();
        cluster.awaitNewer("held", epoch, guest);

        assertThat(cluster.server("held")).isEqualTo(cluster.other(before));
        assertThat(whenFenced(cluster.lastReport("held")))
                .as("when the move began")
                .isAfterOrEqualTo(until);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() ->
                        !cluster.lab()
                                .get("/api/v1/disarm")
                                .orElseThrow()
                                .path("disarmed")
                                .asBoolean());
        cluster.assertOneCopy("held");
        cluster.delete("held");
        cluster.lab().start(before);
        cluster.lab().awaitReady(before, Cluster.PATIENCE);
        assumeThat(lost).as("when its server was lost, on a busy machine").isBefore(until);
    }

    @Test
    void aServerThatIsLostThreeTimesGetsOnlyWhatNoOtherOneCanTake() {
        var flapping = cluster.lab().servers().getFirst();
        while (!cluster.node(flapping).path("state").asText().equals("quarantined")) {
            assertThat(cluster.node(flapping).path("incarnation").asLong()).isLessThan(10);
            cluster.lab().kill(flapping);
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> cluster.node(flapping).path("state").asText().startsWith("fenc"));
            cluster.lab().start(flapping);
            cluster.lab().awaitReady(flapping, Cluster.PATIENCE);
        }
        // The node that has just started may be a moment behind the one that said so.
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(explanations(flapping))
                                .allSatisfy(words ->
                                        assertThat(words)
                                                .contains(
                                                        "3 times within an hour",
                                                        "belay server release " + flapping)));

        cluster.create("any", TestVm.Disk.EPHEMERAL);
        assertThat(cluster.server("any")).isEqualTo(cluster.other(flapping));
        cluster.delete("any");

        var spec = ControlPlaneLossTest.spec("picky", flapping);
        assertThat(Api.call(cluster.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
        cluster.awaitRunning("picky");
        assertThat(cluster.server("picky")).isEqualTo(flapping);
        awaitExplanation("picky", "server is quarantined");
        cluster.tell(flapping, "/release");
        cluster.delete("picky");
    }

    /** Those with mirrored disks: {@link MirrorTest}; on two servers: {@link LockstepTest}. */
    @ParameterizedTest
    @EnumSource(
            value = TestVm.Disk.class,
            names = {"SHARED", "EPHEMERAL"})
    void aServerInMaintenanceIsLeftWithoutNoticing(TestVm.Disk disk) {
        var name = disk.name().toLowerCase(Locale.ROOT);
        var guest = cluster.create(name, disk);
        var boot = guest.bootId();
        var emptied = cluster.server(name);
        try (var memory = new Chatter(guest.address(), 7);
                var lines = new Chatter(guest.address(), 8)) {
            await().atMost(Cluster.PATIENCE).until(() -> lines.count() > 20);
            cluster.tell(emptied, "/maintenance");
            cluster.awaitEmpty(emptied);
            var seen = lines.count();
            await().atMost(Cluster.PATIENCE).until(() -> lines.count() > seen + 50);
            var replies = memory.finish();
            assertThat(replies.getLast())
                    .as("none lost, none twice")
                    .startsWith(replies.size() + " ");
            int acknowledged = lines.finish().size();
            assertThat(guest.lines()).isBetween((long) acknowledged, acknowledged + 1L);
        }
        assertThat(guest.bootId()).isEqualTo(boot);
        assertThat(cluster.server(name)).isEqualTo(cluster.other(emptied));
        cluster.awaitOneCopy(name);
        cluster.tell(emptied, "/activate");
        cluster.delete(name);
    }

    /** What each node says of a server. */
    private List<String> explanations(String server) {
        return cluster.lab().apis().stream()
                .map(api ->
                        Api.call(api, "GET", "/api/v1/servers/" + server, "")
                                .body()
                                .path("explanation")
                                .asText())
                .toList();
    }

    private static Instant whenFenced(JsonNode report) {
        return report.path("steps")
                .valueStream()
                .filter(step -> step.path("what").asText().contains("can no longer start VMs"))
                .map(step -> Instant.parse(step.path("at").asText()))
                .findFirst()
                .orElseThrow();
    }

    private void awaitExplanation(String vm, String part) {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.vm(vm).path("explanation").asText()).contains(part));
    }
}
