package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.os.Tool;
import dev.belay.qemu.network.TapNames;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the packet filter of a lockstep guest. QEMU cannot compare the IPv6 output of the primary
 * and the secondary, so by default the filter drops it while a VM is in lockstep or has protection
 * level SYSTEM.
 *
 * <p>The numbers passed to the lab are epochs, each of which identifies a replica. {@code goSolo}
 * makes a replica continue without its peer. These tests need root, IPv6 and the BELAY_*
 * environment variables.
 */
@Tag("lockstep")
@Timeout(900)
class RealPairOutputTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** A guest whose output is not blocked replies within milliseconds. */
    private static final Duration NO_REPLY_TIMEOUT = Duration.ofSeconds(1);

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    @Test
    void ipv6IsBlockedOnlyInLockstepOrAtLevelSystem() throws Exception {
        var systemLevelSpec = lab.spec();
        lab.useSpec(systemLevelSpec.withLevel(ProtectionLevel.RESTART));
        lab.start(lab.a, 1);
        awaitIpv6Reachable();
        lab.useSpec(systemLevelSpec);
        lab.sync(lab.a, 1, lab.b, 2);
        assertIpv6Blocked(lab.a);
        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
        lab.a.hypervisor().pairs().setProtectionLevel(lab.replicaId(1), ProtectionLevel.SYSTEM);
        assertIpv6Blocked(lab.a);
        lab.a.hypervisor().pairs().setProtectionLevel(lab.replicaId(1), ProtectionLevel.RESTART);
        awaitIpv6Reachable();

        // A restarted node has no record of the rules that are installed in the kernel.
        lab.a.simulateNodeRestart();
        awaitResult(lab.a.hypervisor().replicas().reattach());
        setLevelAndAwaitFilterRule(lab.a, lab.replicaId(1), ProtectionLevel.SYSTEM);
        assertIpv6Blocked(lab.a);
        lab.a.simulateNodeRestart();
        awaitResult(lab.a.hypervisor().replicas().reattach());
        lab.a.hypervisor().pairs().setProtectionLevel(lab.replicaId(1), ProtectionLevel.RESTART);
        awaitIpv6Reachable();

        lab.sync(lab.a, 1, lab.b, 3);
        // A delayed, outdated level change must not unblock IPv6 during lockstep.
        lab.a.hypervisor().pairs().setProtectionLevel(lab.replicaId(1), ProtectionLevel.RESTART);
        assertIpv6Blocked(lab.a);
        lab.qemuProcess(lab.a, 1).destroyForcibly();
        RealPairTest.awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
        awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(3), lab.replicaId(1)));
        assertIpv6Blocked(lab.b);
        lab.b.hypervisor().pairs().setProtectionLevel(lab.replicaId(3), ProtectionLevel.RESTART);
        awaitIpv6Reachable();
    }

    /**
     * A primary that has lost contact with its secondary must block its output, because the
     * secondary may have taken over. This test only simulates the loss, and the two QEMU processes
     * stay connected. A restarted node can therefore detect the loss only from its persisted state.
     */
    @Test
    void restartedNodeKeepsOutputBlockedAndReportsPeerLossAgain() throws Exception {
        lab.start(lab.a, 1);
        assertThat(lab.isReachableOverIpv4(TIMEOUT)).isTrue();
        lab.sync(lab.a, 1, lab.b, 2);
        lab.a.hypervisor().pairs().onPeerSilent(lab.replicaId(1));

        lab.a.simulateNodeRestart();
        awaitResult(lab.a.hypervisor().replicas().reattach());

        assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class).reason())
                .contains("before the node restarted");
        assertThat(lab.isReachableOverIpv4(NO_REPLY_TIMEOUT)).isFalse();
        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
        await().atMost(TIMEOUT).until(() -> lab.isReachableOverIpv4(TIMEOUT));
    }

    /** Asserts that the guest receives IPv6 packets but its replies are dropped. */
    private void assertIpv6Blocked(QemuLab server) {
        var initialCount = droppedIpv6PacketCount(server);
        assertThat(lab.isReachableOverIpv6(NO_REPLY_TIMEOUT)).isFalse();
        await().atMost(TIMEOUT).until(() -> droppedIpv6PacketCount(server) > initialCount);
        assertThat(lab.isReachableOverIpv4(TIMEOUT)).isTrue();
    }

    private void awaitIpv6Reachable() throws InterruptedException {
        for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                !lab.isReachableOverIpv6(NO_REPLY_TIMEOUT); ) {
            assertThat(System.nanoTime()).isLessThan(deadlineNanos);
            Thread.sleep(20);
        }
    }

    private static void setLevelAndAwaitFilterRule(
            QemuLab server, ReplicaId replicaId, ProtectionLevel level)
            throws InterruptedException {
        server.hypervisor().pairs().setProtectionLevel(replicaId, level);
        for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                !filterRules(server).contains("ether type != ");
                Thread.sleep(20)) {
            assertThat(System.nanoTime()).isLessThan(deadlineNanos);
        }
    }

    private static long droppedIpv6PacketCount(QemuLab server) {
        return filterRules(server)
                .lines()
                .filter(line -> line.contains("ether type != "))
                .mapToLong(line ->
                        Long.parseLong(line.replaceAll(".* packets (\\d+) .*", "$1").strip()))
                .sum();
    }

    private static String filterRules(QemuLab server) {
        return Tool.run(
                        TIMEOUT,
                        List.of(
                                "nft",
                                "list",
                                "table",
                                "netdev",
                                TapNames.of(server.settings).filterTableName()))
                .output();
    }
}
