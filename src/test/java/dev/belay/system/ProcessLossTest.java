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
 * Tests recovery from a crash of the node's JVM, QEMU or the guest kernel. A VM's epoch increases
 * whenever the VM restarts.
 *
 * <p>A server pauses its VMs unless its node process renews a lease in time. This test lengthens
 * the lease so that it outlasts a JVM restart on a busy machine. The benchmarks verify that the
 * default lease is normally long enough.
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
        var initialEpoch = cluster.epoch("web");
        var bootId = guest.bootId();
        var initialQemus = cluster.lab().qemuProcesses("web");

        cluster.lab().crashNodeProcess(server);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab().lastLogLines(server, 400).stream()
                                .anyMatch(line ->
                                        line.contains("found web e" + initialEpoch)
                                                && line.contains("running")));
        cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);

        // The node has a higher priority than QEMU, so that busy guests cannot starve the node and
        // make it appear to have failed.
        assertThat(autogroupNice(cluster.nodePid(server))).isEqualTo(-15);
        assertThat(autogroupNice(initialQemus.getFirst().pid())).isZero();
        assertThat(guest.bootId()).as("boot ID of the guest").isEqualTo(bootId);
        assertThat(cluster.lab().qemuProcesses("web")).isEqualTo(initialQemus);
        assertThat(cluster.epoch("web")).isEqualTo(initialEpoch);
        // The node monitors the reattached QEMU, and detects its exit.
        ProcessHandle.of(initialQemus.getFirst().pid()).orElseThrow().destroyForcibly();
        cluster.awaitNewerEpoch("web", initialEpoch, guest);
        cluster.deleteVm("web");
    }

    /** A write to a memory-mapped file can block on the disk and stall the whole JVM. */
    @Test
    void noNodeHasWritableSharedFileMapping() throws IOException {
        for (var node : cluster.lab().status().nodes()) {
            try (var maps =
                    Files.lines(Path.of("/proc/" + cluster.nodePid(node.name()) + "/maps"))) {
                assertThat(maps)
                        .noneMatch(mapping -> mapping.matches("\\S+ .w.s .* /(?!dev/|memfd:).*"));
            }
        }
    }

    /**
     * Returns the nice value of the process's session, which takes precedence over per-process
     * priorities.
     */
    private static int autogroupNice(long pid) throws IOException {
        var group = Files.readString(Path.of("/proc/" + pid + "/autogroup")).strip();
        return Integer.parseInt(group.substring(group.lastIndexOf(' ') + 1));
    }

    @Test
    void vmSurvivesThreeConsecutiveNodeCrashes() {
        var guest = cluster.createVm("sturdy", TestVm.Disk.SHARED);
        var server = cluster.serverOf("sturdy");
        var initialEpoch = cluster.epoch("sturdy");
        var initialQemus = cluster.lab().qemuProcesses("sturdy");
        try (var historyChecker =
                VmHistoryChecker.start(cluster.lab(), "sturdy", guest, TestVm.Disk.SHARED)) {
            for (int crash = 1; crash <= 3; crash++) {
                cluster.lab().crashNodeProcess(server);
                cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);
            }

            cluster.awaitReachable(guest);
            assertThat(cluster.lab().qemuProcesses("sturdy")).isEqualTo(initialQemus);
            assertThat(cluster.epoch("sturdy")).isEqualTo(initialEpoch);
            assertThat(historyChecker.bootCount()).isEqualTo(1);
            historyChecker.check();
        }
        cluster.deleteVm("sturdy");
    }

    /**
     * The secondary takes over when the primary's node process exits. The old primary's output must
     * be blocked at once, or its guest would keep answering ARP requests until the lease expires.
     */
    @Test
    void blocksPrimaryNetworkOutputWhenNodeProcessExits() {
        try (var lockstepVm = LockstepVmDriver.create(cluster.lab())) {
            var primary = lockstepVm.primary();
            assertThat(cluster.lab().unblockedTaps(primary)).isNotEmpty();

            lockstepVm.assertUninterruptedWithWrites(
                    () -> cluster.lab().crashWithoutRestart(primary), lockstepVm.secondary());

            assertThat(lockstepVm.qemuProcessOn(primary))
                    .matches(PacketFilterMonitor::isSilencedByRelay);
            cluster.lab().start(primary);
            cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        }
        cluster.deleteVm(LockstepVmDriver.VM);
    }

    @Test
    void vmFailsOverWhenNodeProcessStaysDown() {
        var guest = cluster.createVmWithDiskData("orphan");
        var server = cluster.serverOf("orphan");
        var initialEpoch = cluster.epoch("orphan");

        cluster.lab().crashWithoutRestart(server);
        cluster.awaitNewerEpoch("orphan", initialEpoch, guest);

        cluster.assertFailedOverAfterNodeCrash("orphan", guest, server);
        assertThat(cluster.epoch("orphan")).as("no start failed").isEqualTo(initialEpoch + 1);
        assertThat(cluster.stepDescriptions(cluster.lastFailoverReport("orphan")))
                .anyMatch(step -> step.contains("watchdogs accept connections"));
        cluster.lab().start(server);
        cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);
        cluster.deleteVm("orphan");
    }

    @Test
    void vmRestartsOnSameServerWhenQemuCrashes() {
        var guest = cluster.createVmWithDiskData("killed");
        var server = cluster.serverOf("killed");
        var initialEpoch = cluster.epoch("killed");

        ProcessHandle.of(cluster.lab().qemuProcesses("killed").getFirst().pid())
                .orElseThrow()
                .destroyForcibly();
        cluster.awaitNewerEpoch("killed", initialEpoch, guest);

        assertThat(cluster.serverOf("killed")).isEqualTo(server);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(cluster.lastFailoverReport("killed").path("cause").asString())
                .contains("QEMU exited");
        cluster.assertSingleQemu("killed");
        cluster.deleteVm("killed");
    }

    @Test
    void vmRestartsAfterGuestKernelPanic() {
        var guest = cluster.createVm("panics", TestVm.Disk.EPHEMERAL);
        var initialEpoch = cluster.epoch("panics");
        var bootId = guest.bootId();

        guest.panic();
        cluster.awaitNewerEpoch("panics", initialEpoch, guest);

        assertThat(guest.bootId()).isNotEqualTo(bootId);
        assertThat(cluster.lastFailoverReport("panics").path("cause").asString())
                .contains("kernel panic");
        cluster.deleteVm("panics");
    }

    @Test
    void stoppedVmStaysStoppedUntilStarted() {
        var guest = cluster.createVm("stopped", TestVm.Disk.EPHEMERAL);
        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/stopped/stop", "");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm("stopped").path("state").asString().equals("Stopped"));
        assertThat(cluster.lab().serversRunning("stopped")).isEmpty();

        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/stopped/start", "");
        cluster.awaitRunning("stopped");
        await().atMost(Duration.ofSeconds(120)).until(guest::isReachable);
        cluster.deleteVm("stopped");
    }
}
