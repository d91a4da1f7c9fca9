package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests lockstep with a real guest that has two CPUs, two disks and two NICs. A replica is
 * identified by its server ({@code lab.a} or {@code lab.b}) and its epoch number. A block node such
 * as "leg0L.e3" is the local copy of disk 0 in epoch 3. This test needs root and the BELAY_*
 * environment variables.
 */
@Tag("lockstep")
@Timeout(900)
class RealMultiDevicePairTest {
    private static final int LATENCY_BUDGET_MILLIS = 150;

    private static final Duration CLOCK_TOLERANCE = Duration.ofSeconds(1);

    private static final String SECOND_NIC_MAC = "52:54:00:78:01:11";

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        lab.useSpec(
                withTwoOfEachDevice(lab.spec())
                        .withLatencyBudgetMillis(Optional.of(LATENCY_BUDGET_MILLIS)));
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    /**
     * Adds a second CPU, disk and NIC. The guest writes to the second disk. Each NIC answers ARP
     * requests only for its own address.
     */
    private VmSpec withTwoOfEachDevice(VmSpec spec) {
        var nic = spec.nics().getFirst();
        return spec.withCpus(2)
                .withGuestAgent(true)
                .withKernelBoot(
                        PairLab.bootWithArgument(
                                spec,
                                "belay.disk=/dev/vdb belay.ip1="
                                        + secondNicAddress()
                                        + "/24 sysctl.net.ipv4.conf.all.arp_ignore=1"))
                .withDisks(List.of(PairLab.disk("root"), PairLab.disk("data")))
                .withNics(
                        List.of(nic, new NicSpec(nic.bridge(), SECOND_NIC_MAC, Optional.empty())));
    }

    private String secondNicAddress() {
        return lab.a.secondSubnetAddress(10);
    }

    @Test
    void guestSurvivesFailoverInBothDirections() throws Exception {
        lab.start(lab.a, 1);
        try (var echoClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var secondNicClient = new SequenceCheckingClient(secondNicAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            secondNicClient.awaitMoreReplies(1);
            assertThat(neighborEntry(secondNicAddress())).contains(SECOND_NIC_MAC);
            makeGuestClockLag();
            awaitCorrectClock();
            lab.sync(lab.a, 1, lab.b, 2);
            await().atMost(Duration.ofMinutes(1))
                    .untilAsserted(() ->
                            assertThat(lab.a.hypervisor().inspector().lockstepStatistics())
                                    .extracting(LockstepStatistics::checkpointIntervalMillis)
                                    .containsExactly((long) LATENCY_BUDGET_MILLIS));
            awaitReplies(echoClient, secondNicClient, diskClient);
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            takeOver(lab.b, 2, 1);
            awaitReplies(echoClient, secondNicClient, diskClient);
            awaitCorrectClock();
            lab.sync(lab.b, 2, lab.a, 3);
            awaitReplies(echoClient, secondNicClient, diskClient);
            lab.qemuProcess(lab.b, 2).destroyForcibly();
            takeOver(lab.a, 3, 2);
            awaitReplies(echoClient, secondNicClient, diskClient);
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            var storedLines = lab.storedLineCount();
            // The count is inexact because the client keeps writing.
            assertThat(storedLines)
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
        var qmp = lab.qmp(lab.a, 3);
        assertThat(qmp.blockJobs()).isEmpty();
        assertThat(qmp.blockNodes().keySet())
                .filteredOn(blockNode -> !blockNode.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "vd1", "leg0L.e3", "leg1L.e3");
        awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .stop(lab.replicaId(3).vm(), lab.replicaId(3).epoch(), StopMode.KILL));
    }

    /** Pauses the guest for a while, which also stops its clock. */
    private void makeGuestClockLag() {
        var qmp = lab.qmp(lab.a, 1);
        qmp.run("stop");
        var stoppedAtNanos = System.nanoTime();
        await().atMost(Duration.ofSeconds(60))
                .until(() -> System.nanoTime() - stoppedAtNanos > 2 * CLOCK_TOLERANCE.toNanos());
        qmp.run("cont");
    }

    private void awaitCorrectClock() {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(
                                        Duration.between(
                                                        Instant.ofEpochMilli(guestTimeMillis()),
                                                        Instant.now())
                                                .abs())
                                .isLessThan(CLOCK_TOLERANCE));
    }

    private long guestTimeMillis() throws IOException {
        try (var connection = IdleEchoConnection.connect(lab.guestAddress(), 9, 10_000)) {
            connection.readLine(); // Skip the greeting.
            return new BigDecimal(connection.request("!time")).movePointRight(3).longValue();
        }
    }

    private static String neighborEntry(String address) {
        return Tool.run(Duration.ofSeconds(30), List.of("ip", "neigh", "show", address)).output();
    }

    private static void awaitReplies(SequenceCheckingClient... clients) throws Exception {
        for (var client : clients) {
            client.awaitMoreReplies(20);
        }
    }

    /**
     * Waits until the surviving replica detects the loss of its peer, and lets it continue alone.
     */
    private void takeOver(QemuLab server, int survivorEpoch, int failedEpoch) throws Exception {
        RealPairTest.awaitEvent(server, ReplicaEvent.PeerLost.class);
        awaitResult(
                server.hypervisor()
                        .pairs()
                        .goSolo(lab.replicaId(survivorEpoch), lab.replicaId(failedEpoch)));
    }
}
