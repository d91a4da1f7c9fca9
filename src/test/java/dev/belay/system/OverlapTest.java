package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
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

/** Long operations that meet, with a real guest. A gate in front of qemu-img makes copies long. */
@Tag("backup")
class OverlapTest {
    private static final Path GATE = Path.of("target/overlap/closed").toAbsolutePath();

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "overlap",
                    options -> options.withEnvironment(Map.of("BELAY_QEMU_IMG", gatedQemuImg())));

    private final Lab lab = LAB.lab();
    private final Cluster cluster = new Cluster(lab);

    private static String gatedQemuImg() {
        try {
            var directory = Files.createDirectories(GATE.resolveSibling(""));
            Files.deleteIfExists(GATE);
            Script.standIn(
                    directory,
                    "qemu-img",
                    """
                    #!/bin/sh
                    case $1 in convert | rebase) while [ -e '%s' ]; do sleep 0.05; done ;; esac
                    exec '%s' "$@"
                    """
                            .formatted(GATE, System.getenv("BELAY_QEMU_IMG")));
            return directory.resolve("qemu-img").toString();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void plannedChangesWaitForASnapshotButAKillOrShutdownDoesNot() throws IOException {
        var guest = cluster.create("web", TestVm.Disk.MIRRORED);
        awaitProtected();
        guest.append("first");

        snapshot("one");
        var target = cluster.other(cluster.server("web"));
        lab.post("/api/v1/vms/web/move?to=" + target);
        assertThat(cluster.vm("web").at("/transfer/waitingFor").asText()).contains("snapshot");
        for (var job : List.of("verify", "backup?to=" + lab.sharedFolder())) {
            assertThat(Api.call(lab, "POST", "/api/v1/vms/web/" + job, "").detail())
                    .contains("migration of VM 'web'");
        }
        finish();
        until(() -> cluster.server("web").equals(target));
        awaitProtected();

        snapshot("two");
        assertThat(lab.post("/api/v1/vms/web/stop?kill=true").at("/warnings/0").asText())
                .contains("aborts the snapshot");
        assertThat(awaitTask("FAILED").path("message").asText()).contains("powered off");
        Files.delete(GATE);
        awaitState("Stopped");
        lab.post("/api/v1/vms/web/start");
        awaitProtected();
        cluster.awaitAnswer(guest);

        belay("vm snapshot web three --wait");
        guest.append("second");
        snapshot("four");
        lab.post("/api/v1/vms/web/stop");
        assertThat(guest.append("after the snapshot")).contains(3L);
        assertThat(cluster.vm("web").path("explanation").asText()).contains("shutdown is waiting");
        finish();
        awaitState("Stopped");

        // A stop cancels the copy that a start is waiting for.
        belay("vm revert web four --yes");
        Files.createFile(GATE);
        lab.post("/api/v1/vms/web/start");
        until(() -> cluster.vm("web").at("/transfer/totalBytes").asLong() > 0);
        lab.post("/api/v1/vms/web/stop");
        awaitState("Stopped");
        Files.delete(GATE);
        lab.post("/api/v1/vms/web/start");
        awaitProtected();
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isEqualTo(2);

        snapshot("five");
        var boot = guest.bootId();
        lab.shutDown(cluster.server("web"));
        cluster.awaitAnswer(guest);
        assertThat(guest.bootId()).isEqualTo(boot);
    }

    private void snapshot(String name) throws IOException {
        Files.createFile(GATE);
        belay("vm snapshot web " + name);
        until(() -> task().path("totalBytes").asLong() > 0);
    }

    private void finish() throws IOException {
        Files.delete(GATE);
        awaitTask("DONE");
    }

    private JsonNode awaitTask(String state) {
        until(() -> !task().path("state").asText().equals("RUNNING"));
        var task = task();
        assertThat(task.path("state").asText()).as("%s", task).isEqualTo(state);
        return task;
    }

    private JsonNode task() {
        return lab.get("/api/v1/tasks").orElseThrow().path(0);
    }

    private void awaitState(String state) {
        until(() -> cluster.vm("web").path("state").asText().equals(state));
    }

    private void awaitProtected() {
        new DebianServer(lab, "web", "").awaitProtected();
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(Cluster.PATIENCE).until(condition);
    }

    private void belay(String words) throws IOException {
        Script.run(("../../belay " + words + " --lab " + lab.name()).split(" ", -1));
    }
}
