package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Updates a cluster from the old build (the previous release) to the new build (this source tree),
 * node by node, while its VMs run. Both builds must interoperate until the update is complete.
 * {@code ReleaseCompatibilityTest} and {@code ReleasedVotersTest} are much faster checks for
 * protocol incompatibilities.
 */
@Tag("update")
class RollingUpdateTest {
    private static final String WITNESS = "witness";

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("update", TwoBuilds::configure);

    private final TwoBuilds builds = new TwoBuilds(LAB.lab());
    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /** The VM starts with one line of data on its disk, and that line must survive every step. */
    @Test
    void bothBuildsWorkSideBySideUntilAllNodesAreUpdated(@TempDir Path backupDirectory)
            throws IOException {
        cluster.finishUpdate(); // Advances to the newest cluster version that the old build
        // supports.
        var guest = cluster.createVmWithDiskData("web");
        var firstServer = cluster.serverOf("web");
        var secondServer = cluster.otherServer(firstServer);

        builds.update(WITNESS);
        builds.update(firstServer);
        assertThat(guest.diskLineCount()).as("the VM kept running").isEqualTo(1);
        assertThat(releasesByNode())
                .containsEntry(secondServer, "0.4.0-SNAPSHOT [3,4]")
                .containsEntry(WITNESS, witnessRelease());
        var refusal = callApi(firstServer, "POST", "/api/v1/cluster/version/finish");
        assertThat(refusal.status()).isEqualTo(409);
        assertThat(refusal.errorText()).contains("requires Belay", secondServer + " has");

        // Create a VM in the mixed cluster. Nodes of both builds must list both VMs.
        LAB.lab().createVm(TestVm.of("late").withLevel("component").withDisk(TestVm.Disk.MIRRORED));
        cluster.awaitRunning("late");
        for (var node : LAB.lab().nodes()) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(
                            () -> assertThat(vmStates(node)).containsOnlyKeys("late", "web"));
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm("late").path("protection").asString().equals("PROTECTED"));

        backUpThroughBothBuilds(backupDirectory);
        assertNewJobSettingIsRefused(firstServer, secondServer, backupDirectory);
        var choice = callApi(firstServer, "POST", "/api/v1/vms/late/verify?copyOn=" + firstServer);
        assertThat(choice.status()).isEqualTo(409);
        assertThat(choice.errorText()).contains("requires Belay");
        for (var server : LAB.lab().servers()) {
            assertThat(
                            Script.run(
                                    "../../belay",
                                    "vm",
                                    "verify",
                                    "late",
                                    "--api=" + LAB.lab().apiUri(server)))
                    .contains("are identical");
        }

        // Fail over from the new build to the old build, and back.
        failOver("web", guest);
        failOver("web", guest);

        builds.update(secondServer);
        assertThat(callApi(secondServer, "POST", "/api/v1/cluster/version/finish").status())
                .isEqualTo(200);
        for (var node : LAB.lab().nodes()) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> versions(node).path("version").asInt() == ClusterVersion.NEWEST);
        }
        assertThat(setBackupJob(secondServer, 7).body().at("/0/verifyEveryDays").asInt())
                .isEqualTo(7);
        var sourceServer = cluster.serverOf("web");
        // Retry, because a restarted server cannot take part in a migration until it has reported
        // its QEMU version.
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var response =
                            callApi(
                                    firstServer,
                                    "POST",
                                    "/api/v1/vms/web/move?to=" + cluster.otherServer(sourceServer));
                    assertThat(response.status()).as(response.errorText()).isEqualTo(202);
                });
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.serverOf("web").equals(cluster.otherServer(sourceServer)));
        cluster.awaitRunning("web");
        cluster.assertSingleQemu("web");
        // The guest becomes reachable shortly after the migration.
        await().atMost(ClusterDriver.TIMEOUT).until(() -> guest.diskLineCount() == 1);
        // The copies that the old build created, and those it has kept open, pass the new checks.
        var copies = new DiskCopiesDriver(cluster, "late", guest);
        copies.awaitProtected();
        assertThat(copies.status().path("incidents")).isEmpty();

        assertOldBuildRefusesToStart(secondServer);
    }

    /**
     * Requests a backup through each build. The second request must prune the first backup, but not
     * an unrelated backup.
     */
    private void backUpThroughBothBuilds(Path backupDirectory) throws IOException {
        var unrelatedBackup =
                Files.createDirectory(backupDirectory.resolve("late-20200101-000000"));
        Files.writeString(unrelatedBackup.resolve("vm.json"), "{}");

        for (var server : LAB.lab().servers()) {
            Script.run(
                    "../../belay",
                    "vm",
                    "backup",
                    "late",
                    "--keep=1",
                    "--to=" + backupDirectory,
                    "--api=" + LAB.lab().apiUri(server));
        }

        assertThat(unrelatedBackup).isNotEmptyDirectory();
        assertThat(backupDirectory.toFile().list()).hasSize(2);
    }

    /** The old build could not read a job with another verification interval than the default. */
    private static void assertNewJobSettingIsRefused(
            String newNode, String oldNode, Path backupDirectory) {
        var target =
                RawApi.call(
                        LAB.lab().apiUri(newNode),
                        "PUT",
                        "/api/v1/backup-targets/nas",
                        "{\"directory\": \"%s\"}".formatted(backupDirectory));
        assertThat(target.status()).as(target.errorText()).isEqualTo(200);

        var refusal = setBackupJob(newNode, 7);

        assertThat(refusal.status()).isEqualTo(409);
        assertThat(refusal.errorText()).contains("requires Belay", oldNode + " has");
        assertThat(callApi(newNode, "GET", "/api/v1/backup-jobs").body()).isEmpty();
        assertThat(setBackupJob(newNode, 30).status()).isEqualTo(200);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(callApi(oldNode, "GET", "/api/v1/backup-jobs").body())
                                .hasSize(1));
    }

    /** The job selects no VM, so that no backup delays a migration. */
    private static RawApi.Response setBackupJob(String node, int verifyEveryDays) {
        return RawApi.call(
                LAB.lab().apiUri(node),
                "PUT",
                "/api/v1/backup-jobs/none",
                "{\"target\": \"nas\", \"tag\": \"unused\", \"verifyEveryDays\": %d}"
                        .formatted(verifyEveryDays));
    }

    private void failOver(String vm, GuestClient guest) {
        var server = cluster.serverOf(vm);
        long epoch = cluster.epoch(vm);
        LAB.lab().cutPower(server);
        cluster.awaitNewerEpoch(vm, epoch, guest);
        assertThat(cluster.serverOf(vm)).isEqualTo(cluster.otherServer(server));
        assertThat(guest.diskLineCount()).isEqualTo(1);
        cluster.assertSingleQemu(vm);
        LAB.lab().start(server);
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
    }

    /** The expected log message must match the old build's wording. */
    private void assertOldBuildRefusesToStart(String node) throws IOException {
        Files.delete(builds.updateMarker(node));
        LAB.lab().crashNodeProcess(node);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(LAB.lab().lastLogLines(node, 20))
                                .anyMatch(line -> line.contains("This cluster requires Belay")));
        Files.writeString(builds.updateMarker(node), "");
        LAB.lab().awaitReady(node, ClusterDriver.TIMEOUT);
    }

    private static RawApi.Response callApi(String node, String method, String path) {
        return RawApi.call(LAB.lab().apiUri(node), method, path, "");
    }

    private static JsonNode versions(String node) {
        return callApi(node, "GET", "/api/v1/cluster/version").body();
    }

    private static String witnessRelease() {
        return versions(WITNESS)
                .path("nodes")
                .valueStream()
                .filter(node -> node.path("name").asString().equals(WITNESS))
                .map(RollingUpdateTest::describeRelease)
                .findFirst()
                .orElseThrow();
    }

    private static Map<String, String> releasesByNode() {
        return versions(WITNESS)
                .path("nodes")
                .valueStream()
                .collect(
                        Collectors.toMap(
                                node -> node.path("name").asString(),
                                RollingUpdateTest::describeRelease));
    }

    /** Returns the node's release, followed by the cluster versions that it supports ("speaks"). */
    private static String describeRelease(JsonNode node) {
        return node.path("release").asString() + " " + node.path("speaks");
    }

    private static Map<String, String> vmStates(String node) {
        return callApi(node, "GET", "/api/v1/vms")
                .body()
                .valueStream()
                .collect(
                        Collectors.toMap(
                                vm -> vm.path("name").asString(),
                                vm -> vm.path("state").asString()));
    }
}
