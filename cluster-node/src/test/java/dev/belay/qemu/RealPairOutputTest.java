package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the packet filter of a lockstep guest.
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
    void restartedNodeRemovesIpv6RuleOfPreviousRelease() throws Exception {
        lab.start(lab.a, 1);
        awaitIpv6Reachable();
        lab.dropIpv6InPacketFilter(lab.a);
        assertThat(lab.isReachableOverIpv6(NO_REPLY_TIMEOUT)).isFalse();

        awaitResult(lab.a.simulateNodeRestart().replicas().reattach());
        lab.a.hypervisor().pairs().onCoordinatorContact(lab.replicaId(1));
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

    private void awaitIpv6Reachable() throws InterruptedException {
        for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                !lab.isReachableOverIpv6(NO_REPLY_TIMEOUT); ) {
            assertThat(System.nanoTime()).isLessThan(deadlineNanos);
            Thread.sleep(20);
        }
    }
}
