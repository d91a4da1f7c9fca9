package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A process on a server dies: the node's JVM, QEMU, or the guest's kernel inside of it.
 *
 * <p>A lease that also covers the start of a JVM on a machine that is busy with something else: how
 * fast that start is, and that the default lease covers it, is for the benchmark to say.
 */
@Tag("failover")
class ProcessLossTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "processloss",
                    options ->
                            options.withSettings(
                                    "belay { lease.duration = 12s, membership.confirm-refused = 11s }"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void restartedNodeReattachesToRunningVm() throws IOException {
        var guest = cluster.createVm("web", TestVm.Disk.EPHEMERAL);
        var server = cluster.serverOf("web");
        var epoch = cluster.epoch("web");
        var bootId = guest.bootId();
        var initialQemus = cluster.lab().qemus("web");

        cluster.lab().crash(server);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab().lastLogLines(server, 400).stream()
                                .anyMatch(line ->
                                        line.contains("found web e" + epoch)
                                                && line.contains("running")));
        cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);

        // Load on a server must not look like its death.
        assertThat(autogroupNice(cluster.nodePid(server))).isEqualTo(-15);
        assertThat(autogroupNice(initialQemus.getFirst().pid())).isZero();
        assertThat(guest.bootId()).as("boot ID of the guest").isEqualTo(bootId);
        assertThat(cluster.lab().qemus("web")).isEqualTo(initialQemus);
        assertThat(cluster.epoch("web")).isEqualTo(epoch);
        // Adopted means watched: its death is noticed again.
        ProcessHandle.of(initialQemus.getFirst().pid()).orElseThrow().destroyForcibly();
        cluster.awaitNewerEpoch("web", epoch, guest);
        cluster.deleteVm("web");
    }

    /** Writing to such memory waits for the file's disk, and may stop a whole JVM for as long. */
    @Test
    void noNodeHasWritableSharedFileMapping() throws IOException {
        for (var node : cluster.lab().status().nodes()) {
            try (var maps =
                    Files.lines(Path.of("/proc/" + cluster.nodePid(node.name()) + "/maps"))) {
                assertThat(maps).noneMatch(mapping -> mapping.matches("\\S+ .w.s .* /(?!dev/|memfd:).*"));
            }
        }
    }

    /** Nice value of the process's session, by which the kernel shares the processor first. */
    private static int autogroupNice(long pid) throws IOException {
        var group = Files.readString(Path.of("/proc/" + pid + "/autogroup")).strip();
        return Integer.parseInt(group.substring(group.lastIndexOf(' ') + 1));
    }

    @Test
    void vmSurvivesThreeConsecutiveNodeCrashes() {
        var guest = cluster.createVm("sturdy", TestVm.Disk.SHARED);
        var server = cluster.serverOf("sturdy");
        var epoch = cluster.epoch("sturdy");
        var initialQemus = cluster.lab().qemus("sturdy");
        try (var history = VmHistoryChecker.start(cluster.lab(), "sturdy", guest, TestVm.Disk.SHARED)) {
            for (int crash = 1; crash <= 3; crash++) {
                cluster.lab().crash(server);
                cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);
            }

            cluster.awaitReachable(guest);
            assertThat(cluster.lab().qemus("sturdy")).isEqualTo(initialQemus);
            assertThat(cluster.epoch("sturdy")).isEqualTo(epoch);
            assertThat(history.bootCount()).isEqualTo(1);
            history.check();
        }
        cluster.deleteVm("sturdy");
    }

    /**
     * Its lease lasts for many seconds more, in which it would say that it has the VM's address.
     */
    @Test
    void blocksPrimaryOutputWhenNodeProcessExits() {
        try (var lockstepVm = LockstepVmDriver.create(cluster.lab())) {
            var primary = lockstepVm.primary();
            assertThat(cluster.lab().openTaps(primary)).isNotEmpty();

            lockstepVm.assertUninterruptedWithWrites(() -> cluster.lab().crashWithoutRestart(primary), lockstepVm.secondary());

            assertThat(cluster.lab().openTaps(primary)).isEmpty();
            cluster.lab().start(primary);
            cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        }
        cluster.deleteVm(LockstepVmDriver.VM);
    }

    @Test
    void vmFailsOverWhenNodeProcessStaysDown() {
        var guest = cluster.createVmWithOneLine("orphan");
        var server = cluster.serverOf("orphan");
        var epoch = cluster.epoch("orphan");

        cluster.lab().crashWithoutRestart(server);
        cluster.awaitNewerEpoch("orphan", epoch, guest);

        cluster.assertFailedOverAfterRefusedConnections("orphan", guest, server);
        // Whether its leash or the patience with its node ended first: the report says what was
        // seen.
        assertThat(cluster.stepDescriptions(cluster.lastFailoverReport("orphan")))
                .anyMatch(step ->
                        step.contains("watchdogs accept connections")
                                || step.contains("no Belay processes"));
        cluster.lab().start(server);
        cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);
        cluster.deleteVm("orphan");
    }

    @Test
    void vmRestartsOnSameServerWhenQemuCrashes() {
        var guest = cluster.createVmWithOneLine("killed");
        var server = cluster.serverOf("killed");
        var epoch = cluster.epoch("killed");

        ProcessHandle.of(cluster.lab().qemus("killed").getFirst().pid())
                .orElseThrow()
                .destroyForcibly();
        cluster.awaitNewerEpoch("killed", epoch, guest);

        assertThat(cluster.serverOf("killed")).isEqualTo(server);
        assertThat(guest.lineCount()).isEqualTo(1);
        assertThat(cluster.lastFailoverReport("killed").path("cause").asText()).contains("QEMU exited");
        cluster.assertSingleQemu("killed");
        cluster.deleteVm("killed");
    }

    @Test
    void vmRestartsAfterGuestKernelPanic() {
        var guest = cluster.createVm("panics", TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch("panics");
        var bootId = guest.bootId();

        guest.panic();
        cluster.awaitNewerEpoch("panics", epoch, guest);

        assertThat(guest.bootId()).isNotEqualTo(bootId);
        assertThat(cluster.lastFailoverReport("panics").path("cause").asText()).contains("kernel panic");
        cluster.deleteVm("panics");
    }

    @Test
    void stoppedVmStaysStoppedUntilStarted() {
        var guest = cluster.createVm("stopped", TestVm.Disk.EPHEMERAL);
        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/stopped/stop", "");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm("stopped").path("state").asText().equals("Stopped"));
        assertThat(cluster.lab().serversRunning("stopped")).isEmpty();

        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/stopped/start", "");
        cluster.awaitRunning("stopped");
        await().atMost(Duration.ofSeconds(120)).until(guest::isReachable);
        cluster.deleteVm("stopped");
    }
}
