package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that a server's shutdown waits until its VM has migrated away. A slow link makes the
 * migration take as long as it would for a guest with a lot of memory.
 */
@Tag("failover")
class SlowEvacuationTest {
    @RegisterExtension
    static final LabExtension LAB = new LabExtension("slowevac", options -> options);

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @AfterEach
    void restoreCluster() {
        lab.repairAll();
        lab.nodes().forEach(lab::start);
        lab.awaitReady(ClusterDriver.TIMEOUT);
        lab.servers().forEach(server -> cluster.postServerAction(server, "/activate"));
        cluster.deleteVm("web");
    }

    @Test
    void shutdownWaitsWhileMigrationProgresses() {
        var guest = cluster.createVm("web", TestVm.Disk.EPHEMERAL);
        var bootId = guest.bootId().orElseThrow();
        var server = cluster.serverOf("web");
        lab.limitBandwidth(server, 3);

        var shutdown = CompletableFuture.runAsync(() -> lab.shutDown(server));
        await().atMost(Duration.ofMinutes(5))
                .failFast(shutdown::isDone)
                .until(() ->
                        Files.readString(lab.logFile(server))
                                .contains("while web migrates. This step"));
        lab.healNetwork(server);
        shutdown.join();

        assertThat(cluster.serverOf("web")).isEqualTo(cluster.otherServer(server));
        cluster.awaitReachable(guest);
        assertThat(guest.bootId()).contains(bootId);
    }

    @Test
    void serverActivatedDuringShutdownIsEvacuatedAndAcceptsVmsAfterReboot() throws IOException {
        var guest = cluster.createVm("web", TestVm.Disk.EPHEMERAL);
        var bootId = guest.bootId().orElseThrow();
        var server = cluster.serverOf("web");
        lab.limitBandwidth(server, 3);
        cluster.postServerAction(server, "/maintenance");
        int logLength = Files.readString(lab.logFile(server)).length();

        var shutdown = CompletableFuture.runAsync(() -> lab.shutDown(server));
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        Files.readString(lab.logFile(server))
                                .substring(logLength)
                                .contains("evacuating VMs"));
        var operatorMaintenance = maintenanceStart(server);
        // Unlike postServerAction, this tries another node if the throttled one does not respond.
        lab.post("/api/v1/servers/%s/activate".formatted(server));
        await("the shutdown's own maintenance mode")
                .atMost(Duration.ofSeconds(60))
                .until(() -> !Set.of("", operatorMaintenance).contains(maintenanceStart(server)));
        lab.healNetwork(server);
        shutdown.join();
        lab.start(server);
        lab.awaitReady(ClusterDriver.TIMEOUT);

        awaitState(server, "up");
        assertThat(cluster.serverOf("web")).isEqualTo(cluster.otherServer(server));
        cluster.awaitReachable(guest);
        assertThat(guest.bootId()).contains(bootId);
    }

    @Test
    void operatorMaintenanceOutlastsReboot() {
        cluster.createVm("web", TestVm.Disk.EPHEMERAL);
        var server = cluster.otherServer(cluster.serverOf("web"));
        cluster.postServerAction(server, "/maintenance");
        await().atMost(ClusterDriver.TIMEOUT).until(() -> !maintenanceStart(server).isEmpty());
        var start = maintenanceStart(server);

        lab.shutDown(server);
        lab.start(server);
        lab.awaitReady(ClusterDriver.TIMEOUT);

        awaitState(server, "maintenance");
        assertThat(maintenanceStart(server)).isEqualTo(start);
    }

    private void awaitState(String server, String state) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.node(server).path("state").asString()).isEqualTo(state));
    }

    private String maintenanceStart(String server) {
        return cluster.node(server).at("/maintenance/since").asString();
    }
}
