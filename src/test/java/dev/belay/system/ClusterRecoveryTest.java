package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Recovers an unencrypted cluster with a static node list and a trimmed log, after two of its three
 * nodes are lost.
 */
@Tag("join")
class ClusterRecoveryTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "recovery",
                    options -> options.withSettings("belay.journal.checkpoint-age = 5s"));

    @Test
    void survivorKeepsVmsAndSchedulesAndStopsReturningNodes() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var commands = new OfflineCommands(lab);
        var guests =
                Map.of(
                        "mir", cluster.createVm("mir", TestVm.Disk.MIRRORED),
                        "twin",
                                new GuestClient(
                                        lab.createVm(
                                                        TestVm.of("twin")
                                                                .withLevel("SYSTEM")
                                                                .withDisk(TestVm.Disk.MIRRORED))
                                                .address()),
                        "sha", cluster.createVm("sha", TestVm.Disk.SHARED));
        lab.awaitLockstep("twin", ClusterDriver.TIMEOUT);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> get("/events?from=1&max=1000").contains("MirrorReached"));
        guests.values().forEach(guest -> assertThat(guest.appendLineToDisk("kept")).contains(1L));
        var plan = "{\"to\": \"%s\", \"keep\": 7}".formatted(lab.sharedDirectory());
        assertThat(RawApi.call(lab, "PUT", "/api/v1/vms/mir/backup/plan", plan).status())
                .isEqualTo(200);

        await("the whole log is trimmed")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        lab.get("/api/v1/concerns").orElseThrow().at("/log/events").asLong(-1)
                                == 0);

        lab.cutPower("witness");
        assertThat(commands.run("alpha", 1, "recover --yes"))
                .contains("bravo", "still running Belay");
        lab.cutPower("bravo");
        assertThat(commands.run("alpha", 1, "recover --yes")).contains("The node is running");
        awaitRecoveryHint();
        lab.crashNodeProcess("alpha");
        awaitRecoveryHint();
        lab.crashWithoutRestart("alpha");
        assertThat(commands.run("alpha", 1, "recover"))
                .contains("mir: its disks here are up to date", "Nothing was changed");
        assertThat(lab.dataDirectory("alpha").resolve("cluster.json")).doesNotExist();
        commands.recover("alpha", "mir", "twin", "sha");

        long pid = cluster.nodePid("alpha");
        lab.start("bravo");
        for (var vm : guests.keySet()) {
            assertThat(lab.qemuProcesses(vm)).isEmpty();
            RawApi.call(lab, "POST", "/api/v1/vms/" + vm + "/start", "");
        }
        lab.start("witness");
        for (var node : List.of("bravo", "witness")) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            lab.lastLogLines(node, 50).stream()
                                    .anyMatch(
                                            line -> line.contains("recovered without this node")));
            assertThat(lab.dataDirectory(node).resolve("given-up")).exists();
        }
        guests.forEach((vm, guest) -> {
            cluster.awaitReachable(guest);
            assertThat(guest.diskLineCount()).isEqualTo(1);
            assertThat(lab.serversRunning(vm)).containsExactly("alpha");
        });
        assertThat(get("/backups")).contains("mir");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> get("/concerns").contains("Backups are paused"));
        assertThat(get("/servers")).doesNotContain("bravo");
        assertThat(get("/events?from=1&max=1000"))
                .contains("MirrorReached")
                .doesNotContain("EventsMissing");
        assertThat(cluster.nodePid("alpha")).isEqualTo(pid);
    }

    private static void awaitRecoveryHint() {
        await().atMost(Duration.ofSeconds(60))
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(get("/concerns")).contains("belay cluster recover"));
    }

    private static String get(String path) {
        return RawApi.getText(LAB.lab(), "/api/v1" + path);
    }
}
