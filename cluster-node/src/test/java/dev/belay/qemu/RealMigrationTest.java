package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the live migration of real guests. These tests need root and the BELAY_* environment
 * variables.
 *
 * <p>Migration reuses three lockstep operations. {@code sync} transfers the VM and leaves it paused
 * on both servers. {@code awaitSync} confirms that the target has received the VM. {@code goSolo}
 * resumes the VM on one server.
 *
 * <p>The integer in calls such as {@code replicaId(2)} is an epoch, which identifies one instance
 * of the VM.
 */
@Tag("disks")
@Timeout(900)
class RealMigrationTest {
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

    private void startWithDisk(DiskKind kind) throws Exception {
        startWithDisk(disk(kind));
    }

    private void startWithDisk(DiskSpec diskSpec) throws Exception {
        lab.useSpec(
                withDisks(lab.spec().withLevel(ProtectionLevel.RESTART), List.of(diskSpec)),
                PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
    }

    private DiskSpec disk(DiskKind kind) throws IOException {
        if (kind != DiskKind.SHARED) {
            return new DiskSpec(
                    "root", kind, Optional.empty(), kind.isCreatedByBelay() ? "raw" : "", 32);
        }
        var image = lab.a.dir.resolve("shared.raw");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(32 * QemuImg.MIB);
        }
        return new DiskSpec("root", kind, Optional.of(image.toString()), "raw", 0);
    }

    private static VmSpec withDisks(VmSpec spec, List<DiskSpec> disks) {
        return spec.withDisks(disks);
    }

    private void migrate(QemuLab from, int sourceEpoch, QemuLab to, int targetEpoch) {
        var timings = lab.sync(from, sourceEpoch, to, targetEpoch);
        awaitResult(
                to.hypervisor()
                        .pairs()
                        .awaitSync(lab.replicaId(targetEpoch), lab.replicaId(sourceEpoch)));
        var sourceKilled = kill(from, sourceEpoch);
        var resumeTimings =
                awaitResult(
                        to.hypervisor()
                                .pairs()
                                .goSolo(lab.replicaId(targetEpoch), lab.replicaId(sourceEpoch)));
        awaitResult(sourceKilled);
        printTimings(timings);
        printTimings(resumeTimings);
    }

    private CompletionStage<?> kill(QemuLab server, int epoch) {
        var replicaId = lab.replicaId(epoch);
        return server.hypervisor()
                .replicas()
                .stop(replicaId.vm(), replicaId.epoch(), StopMode.KILL);
    }

    private static void printTimings(List<Timing> timings) {
        System.out.println("measured: " + timings);
    }

    /**
     * The test guest counts requests to port 7 in memory, and requests to port 8 on its disk. With
     * {@code fastPath}, QEMU opens the disk file without a storage daemon.
     */
    @ParameterizedTest
    @CsvSource({
        "SHARED,false",
        "EPHEMERAL,false",
        "MIRRORED,false",
        "SHARED,true",
        "EPHEMERAL,true",
        "MIRRORED,true"
    })
    void migratingAwayAndBackPreservesMemoryDiskAndConnections(DiskKind kind, boolean fastPath)
            throws Exception {
        startWithDisk(disk(kind).withFastPath(fastPath));
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            migrate(lab.a, 1, lab.b, 2);
            assertThat(lab.progressReports).contains("MIGRATION 100");
            diskClient.awaitMoreReplies(20);
            memoryClient.awaitMoreReplies(20);
            assertThat(lab.a.hypervisor().replicas().runningReplicas()).isEmpty();
            migrate(lab.b, 2, lab.a, 3);
            diskClient.awaitMoreReplies(20);
            memoryClient.awaitMoreReplies(20);
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            memoryClient.assertNoFailure();
            diskClient.assertNoFailure();
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            var storedLines = lab.storedLineCount();
            // The count is not exact, because the client keeps writing, one line per request.
            assertThat(storedLines)
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
    }

    /**
     * On the fast path, the disk file is locked by QEMU itself rather than by a storage daemon. The
     * block node "leg0" represents the first disk.
     */
    @Test
    void targetWaitsUntilSourceQemuReleasesDiskLock() throws Exception {
        startWithDisk(disk(DiskKind.SHARED).withFastPath(true));
        lab.establishPair(lab.a, 1, lab.b, 2);
        var resumed = lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1));
        await().atMost(Duration.ofMinutes(1))
                .until(() -> lab.storageQmp(lab.b, 2).blockNodes().containsKey("leg0"));
        assertThat(resumed).isNotDone();

        awaitResult(kill(lab.a, 1));

        awaitResult(resumed);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(5);
        }
    }

    @Test
    void sourceHasPriorityWhileGuestIsPaused() throws Exception {
        startWithDisk(DiskKind.SHARED);
        var qemu = lab.qemuProcess(lab.a, 1);

        var migration =
                lab.startSync(
                        lab.a,
                        1,
                        lab.b,
                        2,
                        (_, percent) -> {
                            if (percent == 100) {
                                PairLab.sendSignal(qemu, "STOP");
                            }
                        });

        PairLab.assertRaisesPriority(qemu, migration);
    }

    @Test
    void migratesGuestWithoutDisks() throws Exception {
        lab.useSpec(
                withDisks(lab.spec().withLevel(ProtectionLevel.RESTART), List.of()),
                PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7)) {
            memoryClient.awaitMoreReplies(20);
            migrate(lab.a, 1, lab.b, 2);
            memoryClient.awaitMoreReplies(20);
            memoryClient.assertNoFailure();
        }
    }

    @Test
    void guestResumesOnSourceWhenMigrationIsAbandoned() throws Exception {
        startWithDisk(DiskKind.SHARED);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            lab.sync(lab.a, 1, lab.b, 2);
            assertThat(lab.qmp(lab.a, 1).runState()).isEqualTo("postmigrate");
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            diskClient.awaitMoreReplies(20);
            assertThat(lab.qmp(lab.b, 2).runState()).isEqualTo("paused");
            awaitResult(kill(lab.b, 2));
            migrate(lab.a, 1, lab.b, 3);
            diskClient.awaitMoreReplies(20);
            memoryClient.assertNoFailure();
            diskClient.assertNoFailure();
        }
    }

    @ParameterizedTest
    @EnumSource(
            value = DiskKind.class,
            names = {"SHARED", "EPHEMERAL"})
    void guestKeepsRunningWhenTargetQemuDies(DiskKind kind) throws Exception {
        startWithDisk(kind);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            var address = awaitResult(prepareTarget(2));
            var targetQemu = lab.qemuProcess(lab.b, 2);
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(1),
                                                    lab.replicaId(2),
                                                    address,
                                                    (_, _) -> targetQemu.destroyForcibly())))
                    .isInstanceOfSatisfying(
                            HypervisorException.class,
                            e -> {
                                assertThat(e).hasMessageContaining("could not be migrated to");
                                assertThat(e.isRolledBack()).isTrue();
                            });
            diskClient.awaitMoreReplies(20);
            assertThat(lab.qmp(lab.a, 1).blockJobs()).isEmpty();
            diskClient.assertNoFailure();
        }
    }

    private CompletionStage<PairAddress> prepareTarget(int epoch) {
        return lab.b
                .hypervisor()
                .pairs()
                .prepareSecondary(
                        lab.replicaId(epoch),
                        lab.replicaId(1),
                        PairPurpose.MIGRATION,
                        lab.spec(),
                        DiskHistory.HAS_RUN);
    }

    /** Simulates a node restart, and waits until the node has reconnected to QEMU. */
    private void restartNode(QemuLab server, int epoch) {
        server.simulateNodeRestart();
        assertThat(awaitResult(server.hypervisor().replicas().reattach())).hasSize(1);
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .until(() -> server.hypervisor().qmp(lab.replicaId(epoch)) != null);
    }

    /** After both nodes restart, only the persisted state shows that the transfer has finished. */
    @Test
    void completesWhenBothNodesRestartBeforeSwitchover() throws Exception {
        startWithDisk(DiskKind.SHARED);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            lab.sync(lab.a, 1, lab.b, 2);
            restartNode(lab.a, 1);
            restartNode(lab.b, 2);
            var address = awaitResult(prepareTarget(2));
            assertThat(
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(1),
                                                    lab.replicaId(2),
                                                    address,
                                                    (_, _) -> {})))
                    .as("the transfer has already finished")
                    .isEmpty();
            assertThat(lab.qmp(lab.a, 1).runState()).isEqualTo("postmigrate");
            awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(2), lab.replicaId(1)));
            var sourceKilled = kill(lab.a, 1);
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            awaitResult(sourceKilled);
            diskClient.awaitMoreReplies(20);
            diskClient.assertNoFailure();
        }
    }

    /**
     * If the target accepted the VM, the missing bridge would cause a failure only after the guest
     * had left the source.
     */
    @Test
    void targetWithoutBridgeIsRejected() throws Exception {
        startWithDisk(DiskKind.SHARED);
        try (var _ = lab.hideBridge()) {
            assertThatThrownBy(() -> awaitResult(prepareTarget(2)))
                    .hasMessageContaining("This server has no bridge '" + lab.a.bridge + "'");
        }
    }

    @Test
    void targetDoesNotResumeIncompleteMigration() throws Exception {
        startWithDisk(DiskKind.SHARED);
        awaitResult(prepareTarget(2));
        assertThatThrownBy(() ->
                        awaitResult(
                                lab.b
                                        .hypervisor()
                                        .pairs()
                                        .goSolo(lab.replicaId(2), lab.replicaId(1))))
                .hasMessageContaining("migration is incomplete");
        assertThat(lab.qmp(lab.b, 2).runState()).isEqualTo("inmigrate");
    }

    /**
     * The file lock protects the disk even if the target is commanded to resume while the source
     * still exists.
     */
    @Test
    void targetWaitsUntilSourceReleasesSharedDisk() throws Exception {
        startWithDisk(DiskKind.SHARED);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            lab.sync(lab.a, 1, lab.b, 2);
            var firstAttempt =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.replicaId(2), lab.replicaId(1))
                            .toCompletableFuture();
            assertThatThrownBy(() -> firstAttempt.get(2, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            assertThat(lab.qmp(lab.b, 2).runState()).isEqualTo("paused");
            // After a restart, the node must continue the interrupted operation.
            restartNode(lab.b, 2);
            var secondAttempt =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.replicaId(2), lab.replicaId(1))
                            .toCompletableFuture();
            assertThatThrownBy(() -> secondAttempt.get(2, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            awaitResult(kill(lab.a, 1));
            awaitResult(secondAttempt);
            diskClient.awaitMoreReplies(20);
            diskClient.assertNoFailure();
        }
    }
}
