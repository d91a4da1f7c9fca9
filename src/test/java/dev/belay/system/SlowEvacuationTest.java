package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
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

    @Test
    void shutdownWaitsWhileMigrationProgresses() {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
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
}
