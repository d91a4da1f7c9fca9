package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Gatherers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Fills two servers with VMs that never boot, and so never touch their memory. */
@Tag("failover")
class CapacityPolicyTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("capacity");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void refusesTheStartThatDoesNotFitButNeverAFailover(@TempDir Path directory)
            throws IOException {
        int serverMiB = cluster.node("alpha").path("memoryMiB").asInt();
        int vmMiB = serverMiB * 2 / 5;
        var names = List.of("a", "b", "c");
        var batch =
                names.stream()
                        .map(name ->
                                "{'name': '%s', 'memoryMiB': %d, 'disks': [{'name': 'root', 'kind': 'mirrored', 'sizeMiB': 8}]}"
                                        .formatted(name, vmMiB)
                                        .replace('\'', '"'))
                        .toList()
                        .toString();
        assertThat(cluster.belay("cluster capacity --enforce")).contains("is enforced");

        assertThat(RawApi.call(lab, "POST", "/api/v1/vms", batch).errorText())
                .contains("would stay down", (3 * vmMiB - serverMiB) + " MiB");
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms?start=false", batch).status())
                .isEqualTo(201);
        var statuses =
                names.stream()
                        .gather(
                                Gatherers.mapConcurrent(
                                        3,
                                        name ->
                                                RawApi.call(
                                                                lab,
                                                                "POST",
                                                                "/api/v1/vms/" + name + "/start",
                                                                "")
                                                        .status()))
                        .toList();
        assertThat(statuses).containsExactlyInAnyOrder(202, 202, 409);

        var file =
                Files.writeString(
                        directory.resolve("d.yaml"),
                        "{name: d, memoryMiB: %d, disks: [{name: root, kind: mirrored, sizeMiB: 8}]}"
                                .formatted(vmMiB));
        assertThatThrownBy(() -> cluster.belay("apply --dry-run -f " + file))
                .hasMessageContaining("--override-capacity");
        assertThat(cluster.belay("apply --dry-run --override-capacity -f " + file))
                .contains("create VM d");

        var started = names.get(statuses.indexOf(202));
        cluster.awaitRunning(started);
        var backups = Files.createDirectory(directory.resolve("backups"));
        cluster.belay("vm backup %s --to %s".formatted(started, backups));
        String restore;
        try (var entries = Files.list(backups)) {
            restore =
                    "vm restore --as e "
                            + entries.filter(entry -> Files.exists(entry.resolve("vm.json")))
                                    .findFirst()
                                    .orElseThrow();
        }
        assertThatThrownBy(() -> cluster.belay(restore))
                .hasMessageContaining("--override-capacity");
        cluster.belay(restore + " --override-capacity");
        cluster.awaitRunning("e");
        cluster.deleteVm("e");

        cluster.belay("vm start --override-capacity " + names.get(statuses.indexOf(409)));
        assertThat(cluster.belay("cluster capacity")).contains("would stay down");
        for (var name : names) {
            cluster.awaitField(name, "secondary", "alpha|bravo");
            cluster.awaitRunning(name);
        }
        var fuller = names.stream().map(cluster::serverOf).sorted().toList().get(1);
        lab.cutPower(fuller);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        names.stream().filter(name -> !lab.qemuProcesses(name).isEmpty()).count()
                                == 2);
    }
}
