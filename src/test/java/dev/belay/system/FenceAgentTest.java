package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.FenceBehavior;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests failover with working and faulty fence agents. A fence agent powers off an unresponsive
 * server so that its VMs can safely start elsewhere. Without an agent, the cluster waits until the
 * server's lease expires.
 */
@Tag("failover")
class FenceAgentTest {
    private static final String VM = "fenced";

    @Test
    void workingAgentPowersServerOffAndConfirmsFencing() {
        try (var lab = startLab(FenceBehavior.WORKS)) {
            var cluster = new ClusterDriver(lab);
            var guest = cluster.createVm(VM, TestVm.Disk.SHARED);
            var originalServer = cluster.serverOf(VM);
            var epoch = cluster.epoch(VM);
            try (var historyChecker = VmHistoryChecker.start(lab, VM, guest, TestVm.Disk.SHARED)) {
                // Cut only the network, so that the VM is running when the agent is invoked.
                lab.cutNetwork(originalServer, Lab.Direction.BOTH);
                cluster.awaitNewerEpoch(VM, epoch, guest);

                assertThat(failoverSteps(cluster))
                        .anyMatch(step -> step.contains("powered the server off"));
                assertThat(lab.processIds(originalServer)).isEmpty();
                lab.healNetwork(originalServer);
                lab.start(originalServer);
                lab.awaitReady(ClusterDriver.TIMEOUT);
                historyChecker.check();
            }
        }
    }

    @Test
    void fallsBackToLeaseExpiryWhenAgentHangs() {
        try (var lab = startLab(FenceBehavior.HANGS)) {
            assertThat(failoverStepsAfterPowerCut(lab))
                    .anyMatch(step ->
                            step.contains("lease expired")
                                    && step.contains("before any fence agent"));
        }
    }

    @Test
    void fallsBackToLeaseExpiryWhenAgentIsMissing() {
        try (var lab = startLab(FenceBehavior.MISSING)) {
            assertThat(failoverStepsAfterPowerCut(lab))
                    .anyMatch(step ->
                            step.contains("lease expired")
                                    && step.contains("no-such-agent could not be run"));
        }
    }

    /**
     * If an agent falsely confirms a power-off, the VM runs twice until the original server's lease
     * expires. Belay cannot prevent this, but the failover report shows which confirmation Belay
     * trusted.
     */
    @Test
    void falsePowerOffConfirmationIsTrustedAndReported() {
        try (var lab = startLab(FenceBehavior.LIES)) {
            var cluster = new ClusterDriver(lab);
            var guest = cluster.createVm(VM, TestVm.Disk.EPHEMERAL);
            var originalServer = cluster.serverOf(VM);
            var epoch = cluster.epoch(VM);

            lab.cutNetwork(originalServer, Lab.Direction.BOTH);
            cluster.awaitNewerEpoch(VM, epoch, guest);

            assertThat(failoverSteps(cluster))
                    .anyMatch(step ->
                            step.contains("fencing of " + originalServer)
                                    && step.contains("powered the server off"));
            // The server is still on, but its watchdog pauses the VM's old QEMU process once the
            // lease expires.
            assertThat(lab.processIds(originalServer)).isNotEmpty();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(lab.unpausedQemuProcesses(VM))
                                    .extracting(Lab.Qemu::node)
                                    .containsExactly(cluster.otherServer(originalServer)));
            lab.healNetwork(originalServer);
            lab.awaitReady(ClusterDriver.TIMEOUT);
            cluster.assertSingleQemu(VM);
        }
    }

    private static Lab startLab(FenceBehavior behavior) {
        var options =
                LabOptions.of("fence", 2, 1)
                        .withStartupTimeout(ClusterDriver.TIMEOUT)
                        .withFenceAgents(behavior)
                        .withSettings("belay.fencing.after-silence = 1s")
                        .boundToThisProcess();
        return Lab.up(options);
    }

    private static List<String> failoverStepsAfterPowerCut(Lab lab) {
        var cluster = new ClusterDriver(lab);
        var guest = cluster.createVm(VM, TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch(VM);
        lab.cutPower(cluster.serverOf(VM));
        cluster.awaitNewerEpoch(VM, epoch, guest);
        cluster.assertSingleQemu(VM);
        return failoverSteps(cluster);
    }

    private static List<String> failoverSteps(ClusterDriver cluster) {
        return cluster.stepDescriptions(cluster.lastFailoverReport(VM));
    }
}
