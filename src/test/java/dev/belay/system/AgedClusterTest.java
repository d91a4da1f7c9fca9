package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.belay.bench.LabAging;
import dev.belay.lab.Lab;
import dev.belay.os.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;

/**
 * Takes a cluster of the previous release with six weeks of backups through an update, a rollback,
 * another update and the first trim, while a guest writes (safety rules 51 and 52).
 */
@Tag("update")
class AgedClusterTest {
    private static final int HOURS = 1000;
    private static final String WITNESS = "witness";
    private static final String SECRET = "hook-3f9a71c2";

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("aged", TwoBuilds::configure);

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final TwoBuilds builds = new TwoBuilds(lab);

    @Test
    void guestNoticesNothingAndHistoryIsKept() throws IOException {
        cluster.finishUpdate();
        var channel = "/api/v1/alert-channels/chat";
        assertThat(
                        RawApi.call(
                                        lab,
                                        "PUT",
                                        channel,
                                        "{\"url\": \"http://127.0.0.1:9/%s\"}".formatted(SECRET))
                                .status())
                .isEqualTo(200);
        lab.delete(channel);
        // A node that decided from the replayed past would drop the mirror, or move the VM.
        lab.servers().forEach(server -> cluster.postServerAction(server, "/maintenance"));
        LabAging.change(lab, LabAging.backups(HOURS));
        lab.awaitReady(ClusterDriver.TIMEOUT);
        lab.servers().forEach(server -> cluster.postServerAction(server, "/activate"));
        var vm = MirroredVmDriver.create(cluster, "web");

        var initialEvents = eventTypesOf("web");

        vm.assertUninterrupted(() -> {
            builds.update(WITNESS);
            lab.servers().forEach(builds::update);
            builds.restart(WITNESS);
            assertThat(eventTypesOf("web")).isEqualTo(initialEvents);
        });
        vm.assertUninterrupted(() -> readmitWithEmptyLog(WITNESS));
        assertThat(eventTypesOf("web")).isEqualTo(initialEvents);
        // The old build may decide from its replay, so only the guest is watched here.
        vm.assertUninterrupted(() -> {
            var mirrorServer = cluster.otherServer(cluster.serverOf("web"));
            builds.rollBack(mirrorServer);
            builds.update(mirrorServer);
        });
        vm.awaitMirrored();
        assertThat(lab.nodes()).allSatisfy(node -> assertThat(filesWithSecret(node)).isNotEmpty());
        var firstPage = get(WITNESS, "/events?from=1&max=1000").path("events");
        var activity = awaitActivity(WITNESS);
        var events = eventTypesOf("web");

        vm.assertUninterrupted(() -> {
            cluster.finishUpdate();
            lab.nodes().forEach(this::awaitTrimmed);
        });

        vm.assertUninterrupted(() -> {
            lab.servers().forEach(builds::restart);
            readmitWithEmptyLog(WITNESS);
        });
        assertThat(eventTypesOf("web")).isEqualTo(events);
        assertThat(awaitActivity(WITNESS)).containsAll(activity.subList(0, 20));
        for (var node : lab.nodes()) {
            awaitTrimmed(node);
            assertThat(get(node, "/events?from=1&max=1000").path("events")).isEqualTo(firstPage);
        }
        var since = Instant.now().minus(Duration.ofHours(HOURS / 2));
        // The lab's own first events are from today, and precede the aged ones.
        var middle =
                get(WITNESS, "/events?from=1000&max=1&since=" + since)
                        .at("/events/0/at")
                        .asString();
        assertThat(Instant.parse(middle)).isBetween(since, since.plus(Duration.ofHours(1)));
        vm.assertFailsOver(() -> lab.cutPower(cluster.serverOf("web")));
    }

    /** The node then needs a Raft snapshot, and after a trim also the archive. */
    private void readmitWithEmptyLog(String node) {
        var leader = cluster.raftLeader();
        var starts = lab.servers().stream().map(lab::processStartCount).toList();
        var directory = lab.dataDirectory(node).resolve("journal");
        lab.cutPower(node);
        assertDoesNotThrow(() -> Directories.delete(directory));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        RawApi.call(lab, "POST", "/api/v1/servers/" + node + "/readmit", "")
                                        .status()
                                == 202);
        lab.start(node);
        lab.awaitReady(node, ClusterDriver.TIMEOUT);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> Files.notExists(directory.resolve("begins-anew")));
        assertThat(lab.servers().stream().map(lab::processStartCount))
                .as("node starts, with leader %s", leader)
                .isEqualTo(starts);
    }

    private void awaitTrimmed(String node) {
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofSeconds(2))
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var log = get(node, "/concerns").path("log");
                    assertThat(log.path("events").asLong(-1)).as(node).isBetween(0L, 1000L);
                    assertThat(log.path("bytes").asLong()).as(node).isLessThan(20 << 20);
                    assertThat(log.path("archiveBytes").asLong()).as(node).isGreaterThan(1 << 20);
                    assertThat(filesWithSecret(node)).isEmpty();
                });
        System.out.println(node + ": " + get(node, "/concerns").path("log"));
    }

    /** Kryo sets a bit in the last character of a text, so that character is left out. */
    private String filesWithSecret(String node) throws IOException {
        return Script.run(
                "sh",
                "-c",
                "grep -rlF -e \"$0\" \"$1\"; true",
                SECRET.substring(0, SECRET.length() - 1),
                lab.dataDirectory(node).resolve("journal").toString());
    }

    private List<String> eventTypesOf(String vm) {
        var since = Instant.now().minus(Duration.ofMinutes(59));
        var types = new ArrayList<String>();
        // The old build does not search by time, but the aged events come first.
        for (long from = HOURS * 400L, next = 0; from != next; ) {
            var page =
                    get(
                            cluster.serverOf(vm),
                            "/events?max=1000&name=%s&since=%s&from=%d".formatted(vm, since, from));
            page.path("events").forEach(event -> types.add(event.at("/event/type").asString()));
            next = from;
            from = page.path("next").asLong();
        }
        assertThat(types).contains("VmCreated");
        types.removeAll(List.of("CopyChecked", "VmSettled")); // These are routine.
        return types;
    }

    private List<JsonNode> awaitActivity(String node) {
        return await().atMost(ClusterDriver.TIMEOUT)
                .until(
                        () -> get(node, "/activity?max=200"),
                        page -> page.path("complete").asBoolean())
                .path("entries")
                .valueStream()
                .toList();
    }

    private JsonNode get(String node, String path) {
        var response = RawApi.call(lab.apiUri(node), "GET", "/api/v1" + path, "");
        assertThat(response.status()).as(response.errorText()).isEqualTo(200);
        return response.body();
    }
}
