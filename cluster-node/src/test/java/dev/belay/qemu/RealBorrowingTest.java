package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests disk borrowing with real guests: when a VM's local disk fails, the guest keeps running and
 * uses the mirrored copy on another server. These tests need root and the BELAY_* environment
 * variables.
 */
@Tag("disks")
@Timeout(900)
class RealBorrowingTest {
    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        lab.useSpec(lab.spec().atLevel(ProtectionLevel.COMPONENT), PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private void startMirrored() throws Exception {
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitResult(lab.b.hypervisor().pairs().awaitLockstep(lab.runRight(2), lab.runRight(1)));
    }

    /**
     * Repeats the protection level, as the cluster does every second. Without this keep-alive, the
     * server aborts the migration.
     */
    private void sendKeepAlive() {
        lab.a.hypervisor().pairs().setProtectionLevel(lab.runRight(1), lab.spec().level());
    }

    private void borrowMirrorDisks() {
        awaitResult(lab.a.hypervisor().pairs().borrowDisks(lab.runRight(1), lab.runRight(2)));
    }

    private void assertBorrowing() {
        assertThat(lab.qmp(lab.a, 1).nodes().keySet())
                .filteredOn(blockNode -> !blockNode.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "lent0.e2");
    }

    @Test
    void guestSurvivesLocalDiskFailureWithoutDataLoss() throws Exception {
        startMirrored();
        long acknowledgedWrites;
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitReplies(20);
            DiskFaultInjector.failAll(lab.storageQmp(lab.a, 1), 0, "write");
            var failedAtNanos = System.nanoTime();
            assertThat(lab.a.nextEvent(Duration.ofSeconds(30)))
                    .isInstanceOf(ReplicaEvent.DiskFailed.class);
            System.out.printf(
                    "measured: failure reported after %d ms%n",
                    (System.nanoTime() - failedAtNanos) / 1_000_000);
            borrowMirrorDisks();
            System.out.printf(
                    "measured: guest resumed after %d ms%n",
                    (System.nanoTime() - failedAtNanos) / 1_000_000);
            diskClient.awaitReplies(30);
            memoryClient.awaitReplies(10);
            assertBorrowing();
            borrowMirrorDisks();
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());

            lab.a.reopen();
            assertThat(awaitResult(lab.a.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Borrower(lab.runRight(2)));
            // Retry until the restarted node has reconnected to QEMU.
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .ignoreExceptions()
                    .untilAsserted(this::borrowMirrorDisks);
            diskClient.awaitReplies(20);
            memoryClient.assertNoFailure();
            diskClient.assertNoFailure();
            lab.replicaProcess(lab.b, 2, Role.STORAGE).destroyForcibly();
            assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class).peer())
                    .isEqualTo(lab.runRight(2));
            acknowledgedWrites = diskClient.lastSequenceNumber();
        }
        awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .stop(lab.runRight(1).vm(), lab.runRight(1).epoch(), StopMode.KILL));
        lab.start(lab.b, 3);
        assertThat(lab.recordCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
    }

    @Test
    void switchesToMirrorWithoutWaitingForHungDisk() throws Exception {
        startMirrored();
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitReplies(20);
            var localDaemon = lab.replicaProcess(lab.a, 1, Role.STORAGE);
            PairLab.signal(localDaemon, "STOP");
            borrowMirrorDisks();
            diskClient.awaitReplies(20);
            assertBorrowing();
        }
    }

    private PairAddress prepareMigrationTarget() {
        return awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.runRight(2),
                                lab.runRight(1),
                                PairPurpose.MIGRATION,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    private void discardMigrationTarget() {
        awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.runRight(2),
                                lab.runRight(1),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    @Test
    void guestMigratesToMirrorAfterFailedFirstAttempt() throws Exception {
        startMirrored();
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitReplies(20);
            borrowMirrorDisks();
            diskClient.awaitReplies(10);
            var staleAddress = prepareMigrationTarget();
            discardMigrationTarget();
            diskClient.awaitReplies(10);
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.runRight(1),
                                                    lab.runRight(2),
                                                    staleAddress,
                                                    (_, _) -> {})))
                    .hasMessageContaining("could not be migrated to its mirror");
            diskClient.awaitReplies(10);

            var startNanos = System.nanoTime();
            sendKeepAlive();
            awaitResult(
                    lab.a
                            .hypervisor()
                            .pairs()
                            .sync(
                                    lab.runRight(1),
                                    lab.runRight(2),
                                    prepareMigrationTarget(),
                                    (_, _) -> {}));
            assertThatThrownBy(this::borrowMirrorDisks)
                    .hasMessageContaining("already been migrated");
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.runRight(2), lab.runRight(1)));
            System.out.printf(
                    "measured: migration took %d ms%n",
                    (System.nanoTime() - startNanos) / 1_000_000);
            awaitResult(
                    lab.a
                            .hypervisor()
                            .replicas()
                            .stop(lab.runRight(1).vm(), lab.runRight(1).epoch(), StopMode.KILL));
            diskClient.awaitReplies(30);
            memoryClient.awaitReplies(10);
            memoryClient.assertNoFailure();
            diskClient.assertNoFailure();
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            assertThat(lab.b.hypervisor().replicas().runningReplicas())
                    .singleElement()
                    .satisfies(status ->
                            assertThat(status.pairRole()).isEqualTo(new PairRole.Alone()));
            lab.sync(lab.b, 2, lab.a, 3);
            diskClient.awaitReplies(10);
        }
    }
}
