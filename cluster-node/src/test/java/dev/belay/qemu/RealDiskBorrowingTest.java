package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.os.BootClock;
import dev.belay.os.TimeMark;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests disk borrowing with real guests: when a VM's local disk fails, the guest keeps running on
 * the mirror's copy. Epoch 1 identifies the guest on {@code lab.a}, and epoch 2 its mirror on
 * {@code lab.b}. These tests need root and the BELAY_* environment variables.
 */
@Tag("disks")
@Timeout(900)
class RealDiskBorrowingTest {
    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        lab.useSpec(lab.spec().withLevel(ProtectionLevel.COMPONENT), PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private void startMirrored() throws Exception {
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(2), lab.replicaId(1)));
    }

    /**
     * Keeps a live migration alive by resending the VM's protection level. A real cluster sends
     * this message every second, and a server aborts the migration if the messages stop.
     */
    private void sendKeepAlive() {
        lab.a.hypervisor().pairs().onCoordinatorContact(lab.replicaId(1));
    }

    private void borrowMirrorDisks() {
        awaitResult(lab.a.hypervisor().pairs().borrowDisks(lab.replicaId(1), lab.replicaId(2)));
    }

    /** Asserts that QEMU's only named block nodes are the guest's disk and the mirror's copy. */
    private void assertUsesOnlyMirrorDisk() {
        assertThat(lab.qmp(lab.a, 1).blockNodes().keySet())
                .filteredOn(blockNode -> !blockNode.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "lent0.e2");
    }

    @Test
    void qemuHasPriorityWhileItSwitchesDisks() throws Exception {
        startMirrored();
        var qemu = lab.qemuProcess(lab.a, 1);
        PairLab.sendSignal(qemu, "STOP");

        PairLab.assertRaisesPriority(
                qemu, lab.a.hypervisor().pairs().borrowDisks(lab.replicaId(1), lab.replicaId(2)));
    }

    @Test
    void guestSurvivesLocalDiskFailureWithoutDataLoss() throws Exception {
        startMirrored();
        long acknowledgedWrites;
        try (var echoClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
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
            diskClient.awaitMoreReplies(30);
            echoClient.awaitMoreReplies(10);
            assertUsesOnlyMirrorDisk();
            borrowMirrorDisks();
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + echoClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());

            lab.a.simulateNodeRestart();
            assertThat(awaitResult(lab.a.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.DiskBorrower(lab.replicaId(2)));
            // Retry until the restarted node has reconnected to QEMU.
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .ignoreExceptions()
                    .untilAsserted(this::borrowMirrorDisks);
            diskClient.awaitMoreReplies(20);
            echoClient.assertNoFailure();
            diskClient.assertNoFailure();
            lab.replicaProcess(lab.b, 2, Role.STORAGE).destroyForcibly();
            assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class).peer())
                    .isEqualTo(lab.replicaId(2));
            acknowledgedWrites = diskClient.lastSequenceNumber();
        }
        awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .stop(lab.replicaId(1).vm(), lab.replicaId(1).epoch(), StopMode.KILL));
        lab.start(lab.b, 3);
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
    }

    @Test
    void switchesToMirrorWithoutWaitingForHungDisk() throws Exception {
        startMirrored();
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            var localDaemon = lab.replicaProcess(lab.a, 1, Role.STORAGE);
            PairLab.sendSignal(localDaemon, "STOP");
            borrowMirrorDisks();
            diskClient.awaitMoreReplies(20);
            assertUsesOnlyMirrorDisk();
        }
    }

    private PairAddress prepareMigrationTarget() {
        return awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.replicaId(2),
                                lab.replicaId(1),
                                PairPurpose.MIGRATION,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    /** Turns the migration target back into a plain mirror. */
    private void discardMigrationTarget() {
        awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.replicaId(2),
                                lab.replicaId(1),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    @Test
    void migrationTargetSurvivesExpiredLeaseAndLateGrants() throws Exception {
        startMirrored();
        borrowMirrorDisks();
        var address = prepareMigrationTarget();
        sendKeepAlive();
        awaitResult(
                lab.a
                        .hypervisor()
                        .pairs()
                        .sync(lab.replicaId(1), lab.replicaId(2), address, (_, _) -> {}));
        var target = lab.replicaProcess(lab.b, 2, Role.QEMU);
        var waiter =
                Awaitility.await().atMost(Duration.ofMinutes(1)).failFast(() -> !target.isAlive());

        lab.b.stopRenewingLease();
        waiter.until(() -> isStopped(target));
        // These grants are nearly used up when they arrive, for longer than a resume may take.
        var congestionEnds = TimeMark.after(Duration.ofSeconds(7));
        waiter.until(() -> {
            lab.b
                    .hypervisor()
                    .replicas()
                    .extendDeadline(
                            lab.replicaId(2).incarnation(),
                            BootClock.nanos() + Duration.ofMillis(800).toNanos());
            return congestionEnds.hasPassed();
        });
        lab.b.resumeRenewingLease();
        waiter.until(() -> !isStopped(target));

        awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(10);
        }
    }

    private static boolean isStopped(ProcessHandle process) throws IOException {
        return Files.readString(Path.of("/proc/" + process.pid() + "/status"))
                .contains("State:\tT");
    }

    @Test
    void guestMigratesToMirrorAfterFailedFirstAttempt() throws Exception {
        startMirrored();
        try (var echoClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            borrowMirrorDisks();
            diskClient.awaitMoreReplies(10);
            var staleAddress = prepareMigrationTarget();
            discardMigrationTarget();
            diskClient.awaitMoreReplies(10);
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(1),
                                                    lab.replicaId(2),
                                                    staleAddress,
                                                    (_, _) -> {})))
                    .hasMessageContaining("could not be migrated to its mirror");
            diskClient.awaitMoreReplies(10);

            var startNanos = System.nanoTime();
            sendKeepAlive();
            awaitResult(
                    lab.a
                            .hypervisor()
                            .pairs()
                            .sync(
                                    lab.replicaId(1),
                                    lab.replicaId(2),
                                    prepareMigrationTarget(),
                                    (_, _) -> {}));
            borrowMirrorDisks();
            assertThat(lab.qmp(lab.a, 1).runState())
                    .as("the source after a cancellation that came too late")
                    .isEqualTo("postmigrate");
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            System.out.printf(
                    "measured: migration took %d ms%n",
                    (System.nanoTime() - startNanos) / 1_000_000);
            awaitResult(
                    lab.a
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(1).vm(), lab.replicaId(1).epoch(), StopMode.KILL));
            diskClient.awaitMoreReplies(30);
            echoClient.awaitMoreReplies(10);
            echoClient.assertNoFailure();
            diskClient.assertNoFailure();
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + echoClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            assertThat(lab.b.hypervisor().replicas().runningReplicas())
                    .singleElement()
                    .satisfies(status ->
                            assertThat(status.pairRole()).isEqualTo(new PairRole.Alone()));
            lab.sync(lab.b, 2, lab.a, 3);
            diskClient.awaitMoreReplies(10);
        }
    }
}
