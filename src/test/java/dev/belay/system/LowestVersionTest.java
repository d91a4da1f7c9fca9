package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.installed.RequiredClusterVersion;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Tests clusters of which only two of the three listed nodes have ever run (safety rule 45). */
@Tag("update")
class LowestVersionTest {
    private static final List<String> STARTED_NODES = List.of("alpha", "witness");

    @TempDir static Path directory;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("lowest", options -> new Installations(directory).install(options));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final Installations installations = new Installations(directory);

    @Test
    void vmOnTwoOfThreeNodesIsLikeAnyOther() throws IOException {
        formClusterWithoutBravo("newest");
        assertThat(version()).isEqualTo(ClusterVersion.OLDEST);
        createVm("early");

        lab.start("bravo");
        lab.awaitReady(ClusterDriver.TIMEOUT);
        cluster.finishUpdate();
        createVm("late");

        assertThat(version()).isEqualTo(ClusterVersion.NEWEST);
        assertThat(isConfined("early")).isTrue();
        assertThat(isConfined("late")).isTrue();
        for (var field : List.of("screen", "vapic", "rng")) {
            assertThat(cluster.vm("early").get(field))
                    .as(field)
                    .isNotNull()
                    .isEqualTo(cluster.vm("late").get(field));
        }
        assertThat(changeMaps("early")).isNotEmpty();
    }

    /** Release 0.4.0 left such a cluster at version 1. */
    @Test
    void olderClusterWaitsForAbsentNodeUntilAdminConfirmsThatItIsOff() throws Exception {
        formClusterWithoutBravo("previous");
        var guest = cluster.createVmWithDiskData("old");

        assertThat(version()).isEqualTo(ClusterVersion.FIRST);
        assertThat(isConfined("old")).isFalse();

        var bootId = guest.bootId();
        var selected = Files.readSymbolicLink(installations.currentLink("alpha"));
        long nodeProcess = lab.nodeProcessId("alpha");
        assertThat(outputOfFailing("update"))
                .contains("Nothing was changed", "finish the update to 0.4.0", "--finish");
        assertThat(Files.readSymbolicLink(installations.currentLink("alpha"))).isEqualTo(selected);
        assertThat(lab.nodeProcessId("alpha")).isEqualTo(nodeProcess);

        installations.select("witness", "newest");
        lab.crashNodeProcess("witness");
        awaitWaiting("witness");
        assertThat(Script.run(installations.belay(lab, "witness", List.of("update", "--back"))))
                .contains("restarted with 0.4.0");
        assertThat(guest.bootId()).isEqualTo(bootId);

        // A new container image gets past that check.
        STARTED_NODES.forEach(lab::cutPower);
        for (var node : STARTED_NODES) {
            installations.select(node, "newest");
            lab.start(node);
        }
        STARTED_NODES.forEach(this::awaitWaiting);
        assertThat(outputOfFailing("status"))
                .contains("No response from bravo", "--finish --off bravo")
                .doesNotContain("quorum", "recover");
        assertThat(outputOfFailing("vm", "stop", "old")).contains("bravo", "Nothing was changed");
        assertThat(outputOfFailing("update", "--finish")).contains("No response from bravo");
        assertThat(outputOfFailing("update", "--finish", "--off", "brave"))
                .contains("no node named 'brave'");
        assertThat(lab.qemuProcesses("old")).isEmpty();
        assertThat(version()).isEqualTo(ClusterVersion.FIRST);

        Script.run(
                installations.belay(lab, "alpha", List.of("update", "--finish", "--off", "bravo")));

        STARTED_NODES.forEach(node -> lab.awaitReady(node, ClusterDriver.TIMEOUT));
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(version()).isEqualTo(ClusterVersion.OLDEST);
        assertThat(isConfined("old")).isTrue();
    }

    private void awaitWaiting(String node) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(get(node, "health/ready").path("why").asString())
                                .contains("version is too old"));
        assertThat(lab.dataDirectory(node).resolve(RequiredClusterVersion.FILE_NAME))
                .doesNotExist();
    }

    /** A lab starts all its nodes, so this erases what they have stored. */
    private void formClusterWithoutBravo(String versionLink) throws IOException {
        lab.nodes().stream().filter(lab::isPoweredOn).forEach(lab::cutPower);
        for (var node : lab.nodes()) {
            Script.run("find", lab.dataDirectory(node).toString(), "-mindepth", "1", "-delete");
            installations.select(node, versionLink);
        }
        STARTED_NODES.forEach(lab::start);
        STARTED_NODES.forEach(node -> lab.awaitReady(node, ClusterDriver.TIMEOUT));
    }

    private void createVm(String name) {
        lab.createVm(
                TestVm.of(name)
                        .withDisk(TestVm.Disk.MIRRORED)
                        .withBootTimeout(ClusterDriver.TIMEOUT));
    }

    private JsonNode get(String node, String path) {
        return RawApi.call(lab.apiUri(node), "GET", "/api/v1/" + path, "").body();
    }

    private int version() {
        return get("alpha", "cluster/version").path("version").asInt();
    }

    private boolean isConfined(String vm) throws IOException {
        long pid = lab.qemuProcesses(vm).getFirst().pid();
        var status = Files.readString(Path.of("/proc", Long.toString(pid), "status"));
        return !status.contains("Uid:\t0\t") && status.contains("Seccomp:\t2");
    }

    private List<Path> changeMaps(String vm) throws IOException {
        try (var files = Files.walk(lab.disksDirectory("alpha").toRealPath())) {
            return files.filter(file -> file.toString().matches(".*/" + vm + "\\b.*\\.changes"))
                    .toList();
        }
    }

    private String outputOfFailing(String... args) throws Exception {
        var process =
                Script.processBuilder(installations.belay(lab, "alpha", List.of(args))).start();
        var output = new String(process.getInputStream().readAllBytes(), UTF_8);
        System.out.println(output);
        assertThat(process.waitFor()).as(output).isNotZero();
        return output.replaceAll("\\s+", " ");
    }
}
