package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests failover when a whole server fails without warning. The cluster first fences the server: it
 * stops renewing the server's lease and waits for the lease to expire. The VM then restarts
 * elsewhere with a higher epoch. The API's failover forecast calls this outcome "BOOTS".
 */
@Tag("failover")
class ServerLossTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void failsOverAfterPowerCutWithoutLosingWrites() {
        var guest = cluster.createVm("web", TestVm.Disk.SHARED);
        var originalServer = cluster.serverOf("web");
        var initialEpoch = cluster.epoch("web");
        for (int line = 1; line <= 20; line++) {
            assertThat(guest.appendLineToDisk("line " + line)).contains((long) line);
        }

        var forecast = cluster.awaitFailoverForecast(originalServer, "web", "BOOTS");

        cluster.lab().cutPower(originalServer);
        cluster.awaitNewerEpoch("web", initialEpoch, guest);

        assertThat(cluster.serverOf("web"))
                .isEqualTo(cluster.otherServer(originalServer))
                .as("matches the forecast")
                .isEqualTo(forecast.path("server").asString());
        cluster.assertSingleQemu("web");
        assertThat(guest.diskLineCount()).as("lines on the guest's disk").isEqualTo(20);
        var report = cluster.lastFailoverReport("web");
        assertThat(report.path("from").asString()).isEqualTo(originalServer);
        assertThat(report.path("to").asString()).isEqualTo(cluster.otherServer(originalServer));
        assertThat(report.path("totalMs").asLong()).isPositive();
        assertThat(cluster.stepDescriptions(report))
                .anyMatch(step -> step.startsWith("no heartbeats from " + originalServer))
                .anyMatch(step -> step.startsWith("fencing " + originalServer))
                .anyMatch(step -> step.contains("lease expired during"))
                .anyMatch(
                        step -> step.contains("running on " + cluster.otherServer(originalServer)));
        assertThat(
                        report.path("steps")
                                .valueStream()
                                .mapToLong(step -> step.path("tookMs").asLong(-1))
                                .max()
                                .orElse(-1))
                .as("duration of the longest step")
                .isPositive();

        cluster.lab().start(originalServer);
        cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
        assertThat(cluster.serverOf("web"))
                .as("server of the VM after the failed server rejoins")
                .isEqualTo(cluster.otherServer(originalServer));
        cluster.assertSingleQemu("web");
        // Poll, because the server reports ready before the other nodes consider it a failover
        // target.
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var vm = cluster.vm("web");
                    assertThat(vm.path("protection").asString())
                            .as("%s", vm)
                            .isEqualTo("PROTECTED");
                });
        cluster.deleteVm("web");
    }

    @Test
    void fencesServerThatRefusesConnectionsAfterAllProcessesExit() {
        var guest = cluster.createVmWithDiskData("db");
        var originalServer = cluster.serverOf("db");
        var initialEpoch = cluster.epoch("db");

        cluster.lab().killProcesses(originalServer);
        cluster.awaitNewerEpoch("db", initialEpoch, guest);

        cluster.assertFailedOverAfterNodeCrash("db", guest, originalServer);
        assertThat(cluster.stepDescriptions(cluster.lastFailoverReport("db")))
                .anyMatch(step -> step.contains("no Belay processes"))
                .anyMatch(step -> step.startsWith("fencing " + originalServer))
                // Refused connections do not prove that the VMs have stopped, so the cluster must
                // wait for the lease to expire.
                .anyMatch(step -> step.contains("lease expired during"));
        cluster.lab().start(originalServer);
        cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
        cluster.deleteVm("db");
    }

    /**
     * The paused server's QEMU resumes after the lease has expired and tries to send packets. These
     * packets must not reach a client. The VM uses an ephemeral disk, because the paused server
     * would keep a shared disk locked.
     */
    @Test
    @Tag("smoke")
    void pausedServerSendsNothingAfterLeaseExpires() {
        var guest = cluster.createVm("pausable", TestVm.Disk.EPHEMERAL);
        var originalServer = cluster.serverOf("pausable");
        var initialEpoch = cluster.epoch("pausable");
        try (var historyChecker =
                VmHistoryChecker.start(cluster.lab(), "pausable", guest, TestVm.Disk.EPHEMERAL)) {
            cluster.lab().pause(originalServer);
            cluster.awaitNewerEpoch("pausable", initialEpoch, guest);
            var bootId = guest.bootId();
            new StaleQemu(cluster.lab(), "pausable", originalServer).resumeAndAwaitTraffic();
            cluster.lab().resume(originalServer);

            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().serversRunning("pausable"))
                                    .containsExactly(cluster.otherServer(originalServer)));
            cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
            assertThat(guest.bootId()).isEqualTo(bootId);
            historyChecker.check();
        }
        cluster.deleteVm("pausable");
    }
}
