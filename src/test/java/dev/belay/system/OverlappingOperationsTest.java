package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;

/**
 * Tests overlapping long-running operations on a real guest. A wrapper around qemu-img blocks disk
 * copying while a marker file exists.
 */
@Tag("backup")
class OverlappingOperationsTest {
    private static final Path COPYING_BLOCKED_MARKER =
            Path.of("target/overlap/blocked").toAbsolutePath();

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "overlap",
                    options ->
                            options.withEnvironment(
                                    Map.of("BELAY_QEMU_IMG", installBlockingQemuImg())));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    private static String installBlockingQemuImg() {
        try {
            var directory = Files.createDirectories(COPYING_BLOCKED_MARKER.resolveSibling(""));
            Files.deleteIfExists(COPYING_BLOCKED_MARKER);
            Script.installFakeProgram(
                    directory,
                    "qemu-img",
                    """
                    #!/bin/sh
                    case $1 in convert | rebase) while [ -e '%s' ]; do sleep 0.05; done ;; esac
                    exec '%s' "$@"
                    """
                            .formatted(COPYING_BLOCKED_MARKER, System.getenv("BELAY_QEMU_IMG")));
            return directory.resolve("qemu-img").toString();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * A migration or a graceful stop waits for a running snapshot. Killing the VM or shutting down
     * its server does not wait.
     */
    @Test
    void migrationAndGracefulStopWaitForSnapshot() throws IOException {
        var guest = cluster.createVm("web", TestVm.Disk.MIRRORED);
        awaitProtected();
        guest.appendLineToDisk("first");

        startBlockedSnapshot("one");
        var target = cluster.otherServer(cluster.serverOf("web"));
        lab.post("/api/v1/vms/web/move?to=" + target);
        assertThat(cluster.vm("web").at("/transfer/waitingFor").asString()).contains("snapshot");
        for (var job : List.of("verify", "backup?to=" + lab.sharedDirectory())) {
            assertThat(RawApi.call(lab, "POST", "/api/v1/vms/web/" + job, "").errorText())
                    .contains("migration of VM 'web'");
        }
        unblockAndAwaitSnapshot();
        awaitCondition(() -> cluster.serverOf("web").equals(target));
        awaitProtected();

        startBlockedSnapshot("two");
        assertThat(lab.post("/api/v1/vms/web/stop?kill=true").at("/warnings/0").asString())
                .contains("aborts the snapshot");
        assertThat(awaitTaskOutcome("FAILED").path("message").asString()).contains("powered off");
        Files.delete(COPYING_BLOCKED_MARKER);
        awaitVmState("Stopped");
        lab.post("/api/v1/vms/web/start");
        awaitProtected();
        cluster.awaitReachable(guest);

        runBelay("vm snapshot web three --wait");
        guest.appendLineToDisk("second");
        startBlockedSnapshot("four");
        lab.post("/api/v1/vms/web/stop");
        assertThat(guest.appendLineToDisk("after the snapshot")).contains(3L);
        assertThat(cluster.vm("web").path("explanation").asString())
                .contains("shutdown is waiting");
        unblockAndAwaitSnapshot();
        awaitVmState("Stopped");

        // After a revert, starting the VM first copies the snapshot's disk. Stopping the VM must
        // cancel that copy.
        runBelay("vm revert web four --yes");
        Files.createFile(COPYING_BLOCKED_MARKER);
        lab.post("/api/v1/vms/web/start");
        awaitCondition(() -> cluster.vm("web").at("/transfer/totalBytes").asLong() > 0);
        lab.post("/api/v1/vms/web/stop");
        awaitVmState("Stopped");
        Files.delete(COPYING_BLOCKED_MARKER);
        lab.post("/api/v1/vms/web/start");
        awaitProtected();
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(2);

        startBlockedSnapshot("five");
        var bootId = guest.bootId();
        lab.shutDown(cluster.serverOf("web"));
        cluster.awaitReachable(guest);
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    private void startBlockedSnapshot(String name) throws IOException {
        Files.createFile(COPYING_BLOCKED_MARKER);
        runBelay("vm snapshot web " + name);
        awaitCondition(() -> latestTask().path("totalBytes").asLong() > 0);
    }

    private void unblockAndAwaitSnapshot() throws IOException {
        Files.delete(COPYING_BLOCKED_MARKER);
        awaitTaskOutcome("DONE");
    }

    private JsonNode awaitTaskOutcome(String expectedState) {
        awaitCondition(() -> !latestTask().path("state").asString().equals("RUNNING"));
        var task = latestTask();
        assertThat(task.path("state").asString()).as("%s", task).isEqualTo(expectedState);
        return task;
    }

    private JsonNode latestTask() {
        return lab.get("/api/v1/tasks").orElseThrow().path(0);
    }

    private void awaitVmState(String state) {
        awaitCondition(() -> cluster.vm("web").path("state").asString().equals(state));
    }

    private void awaitProtected() {
        new DebianTestVm(lab, "web", "").awaitProtected();
    }

    private static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(ClusterDriver.TIMEOUT).until(condition);
    }

    private void runBelay(String args) throws IOException {
        Script.run(("../../belay " + args + " --lab " + lab.name()).split(" ", -1));
    }
}
