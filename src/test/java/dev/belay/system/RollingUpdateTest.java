package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cluster.ClusterVersion;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * A cluster of the last release gets this build, node by node, while its VMs run. Until all have
 * it, both builds work side by side. {@code ReleasedNodesTest} and {@code ReleasedVotersTest}
 * notice in seconds what older nodes do not understand.
 */
@Tag("update")
class RollingUpdateTest {
    private static final Path RELEASED = Path.of(System.getenv("BELAY_RELEASE"), "target/lib");
    private static final Path PROGRAM = Path.of("resources/either.sh").toAbsolutePath();
    private static final Path PRESENT = Path.of("../../target/lib").toAbsolutePath().normalize();
    private static final String WITNESS = "witness";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "update",
                    options ->
                            options.withProgram(
                                            List.of(
                                                    "bash",
                                                    PROGRAM.toString(),
                                                    RELEASED.toString(),
                                                    PRESENT.toString()))
                                    .withEnvironment(
                                            Map.of(
                                                    "JAVA_HOME",
                                                    System.getProperty("java.home"),
                                                    // These nodes start without what was
                                                    // prepared for them, on a busy machine.
                                                    "BELAY_LEASE_DURATION",
                                                    "15s"))
                                    .withSettings("belay.calm.cool-down = 1s"));

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void bothBuildsWorkSideBySideUntilAllNodesAreUpdated(@TempDir Path backups) throws IOException {
        cluster.finishUpdate(); // to the newest version of the last release
        var web = cluster.createWithALine("web");
        var first = cluster.server("web");
        var second = cluster.other(first);

        update(WITNESS);
        update(first);
        assertThat(web.lines()).as("the VM has run on").isEqualTo(1);
        assertThat(releases())
                .containsEntry(second, "0.3.0-SNAPSHOT [2,3]")
                .containsEntry(WITNESS, present());
        var refused = call(first, "POST", "/api/v1/cluster/version/finish");
        assertThat(refused.status()).isEqualTo(409);
        assertThat(refused.detail()).contains("requires Belay", second + " has");

        // Each build places a VM, and the other one sees what becomes of it.
        LAB.lab().vm(TestVm.of("late").withLevel("component").withDisk(TestVm.Disk.MIRRORED));
        cluster.awaitRunning("late");
        for (var node : LAB.lab().nodes()) {
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .untilAsserted(() -> assertThat(vms(node)).containsOnlyKeys("late", "web"));
        }
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.vm("late").path("protection").asText().equals("PROTECTED"));

        backUpThroughBothBuilds(backups);

        // The old build takes over from the new one, and the new one from the old.
        failOver("web", web);
        failOver("web", web);

        update(second);
        assertThat(call(second, "POST", "/api/v1/cluster/version/finish").status()).isEqualTo(200);
        for (var node : LAB.lab().nodes()) {
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> versions(node).path("version").asInt() == ClusterVersion.NEWEST);
        }
        var before = cluster.server("web");
        // A server that has just started has to tell first which QEMU it has.
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() -> {
                    var moved =
                            call(first, "POST", "/api/v1/vms/web/move?to=" + cluster.other(before));
                    assertThat(moved.status()).as(moved.detail()).isEqualTo(202);
                });
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.server("web").equals(cluster.other(before)));
        cluster.awaitRunning("web");
        cluster.assertOneCopy("web");
        // A client finds the guest a moment after it has moved.
        await().atMost(Cluster.PATIENCE).until(() -> web.lines() == 1);

        refusesTheOldBuild(second);
    }

    /** Each build prunes the backup that the other one requested, and nothing else. */
    private void backUpThroughBothBuilds(Path backups) throws IOException {
        var foreign = Files.createDirectory(backups.resolve("late-20200101-000000"));
        Files.writeString(foreign.resolve("vm.json"), "{}");

        for (var server : LAB.lab().servers()) {
            Script.run(
                    "../../belay",
                    "vm",
                    "backup",
                    "late",
                    "--keep=1",
                    "--to=" + backups,
                    "--api=" + LAB.lab().api(server));
        }

        assertThat(foreign).isNotEmptyDirectory();
        assertThat(backups.toFile().list()).hasSize(2);
    }

    private static void update(String node) throws IOException {
        Files.writeString(updated(node), "");
        LAB.lab().crash(node);
        LAB.lab().awaitReady(node, Cluster.PATIENCE);
    }

    private static Path updated(String node) {
        return LAB.lab().config(node).resolveSibling("updated");
    }

    private void failOver(String vm, Guest guest) {
        var server = cluster.server(vm);
        long epoch = cluster.epoch(vm);
        LAB.lab().kill(server);
        cluster.awaitNewer(vm, epoch, guest);
        assertThat(cluster.server(vm)).isEqualTo(cluster.other(server));
        assertThat(guest.lines()).isEqualTo(1);
        cluster.assertOneCopy(vm);
        LAB.lab().start(server);
        LAB.lab().awaitReady(Cluster.PATIENCE);
    }

    /** The refusal comes from the old build, so it has the wording of that release. */
    private static void refusesTheOldBuild(String node) throws IOException {
        Files.delete(updated(node));
        LAB.lab().crash(node);
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(LAB.lab().lastLogLines(node, 20))
                                .anyMatch(line -> line.contains("This cluster requires Belay")));
        Files.writeString(updated(node), "");
        LAB.lab().awaitReady(node, Cluster.PATIENCE);
    }

    private static Api.Answer call(String node, String method, String path) {
        return Api.call(LAB.lab().api(node), method, path, "");
    }

    private static JsonNode versions(String node) {
        return call(node, "GET", "/api/v1/cluster/version").body();
    }

    private static String present() {
        return versions(WITNESS)
                .path("nodes")
                .valueStream()
                .filter(node -> node.path("name").asText().equals(WITNESS))
                .map(RollingUpdateTest::inWords)
                .findFirst()
                .orElseThrow();
    }

    private static Map<String, String> releases() {
        return versions(WITNESS)
                .path("nodes")
                .valueStream()
                .collect(
                        Collectors.toMap(
                                node -> node.path("name").asText(), RollingUpdateTest::inWords));
    }

    private static String inWords(JsonNode node) {
        return node.path("release").asText() + " " + node.path("speaks");
    }

    private static Map<String, String> vms(String node) {
        return call(node, "GET", "/api/v1/vms")
                .body()
                .valueStream()
                .collect(
                        Collectors.toMap(
                                vm -> vm.path("name").asText(), vm -> vm.path("state").asText()));
    }
}
