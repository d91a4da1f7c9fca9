package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskCopyInspection;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests real guests whose disks are mirrored to a second server. These tests need root and the
 * BELAY_* environment variables.
 *
 * <p>A sync brings the mirror up to date. After the mirror is lost, {@code goSolo} lets the guest
 * continue alone. QEMU's dirty bitmaps then record the writes for the next sync.
 *
 * <p>Arguments such as {@code (lab.a, 1)} identify a replica by its server and its epoch (a
 * sequence number). The guest stores a line on its disk for each request to port 8.
 */
@Tag("disks")
@Timeout(900)
class RealMirrorTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        // Each flush of the mirror clears a dirty bitmap. Make flushes rare, so that the dirty byte
        // count cannot shrink between two readings.
        lab =
                new PairLab(
                        PairSettingsBuilder.builder(PairSettings.DEFAULT)
                                .peerFlushInterval(Duration.ofHours(1))
                                .build());
        lab.useSpec(lab.spec().withLevel(ProtectionLevel.RESTART), PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    /** Syncs a mirror and returns whether the sync was incremental. */
    private boolean syncMirror(
            QemuLab primaryServer, int primaryEpoch, QemuLab mirrorServer, int mirrorEpoch) {
        var startNanos = System.nanoTime();
        var timings = lab.sync(primaryServer, primaryEpoch, mirrorServer, mirrorEpoch);
        awaitResult(
                mirrorServer
                        .hypervisor()
                        .pairs()
                        .awaitSync(lab.replicaId(mirrorEpoch), lab.replicaId(primaryEpoch)));
        printElapsed("mirrored, " + timings, startNanos);
        // "leg0L" is the block node of the first disk's local copy. No bitmap may remain on it,
        // because a bitmap there would not record the mirrored writes.
        assertThat(
                        lab.qmp(primaryServer, primaryEpoch)
                                .bitmapNames("leg0L." + lab.replicaId(primaryEpoch).epoch()))
                .isEmpty();
        return timings.getFirst().step().contains("KiB that had changed");
    }

    /**
     * Returns how many bytes the mirror may be missing, according to the block node's dirty
     * bitmaps.
     */
    private long dirtyBytes(String blockNode) {
        return Collections.max(lab.qmp(lab.a, 1).dirtyBytesByBitmap(blockNode).values());
    }

    private static void printElapsed(String label, long startNanos) {
        System.out.printf(
                "measured: %s %d ms%n", label, (System.nanoTime() - startNanos) / 1_000_000);
    }

    private void continueWithoutMirror(int mirrorEpoch, long lostAtNanos) {
        printElapsed("time from mirror loss to detection", lostAtNanos);
        awaitResult(
                lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(mirrorEpoch)));
        printElapsed("time from mirror loss until the guest resumed", lostAtNanos);
    }

    private static Path rootDiskFile(QemuLab server) {
        return server.settings.disksDir().resolve("legs").resolve(PairLab.VM).resolve("root.raw");
    }

    private void assertCopiesIdentical() throws IOException {
        var qmp = lab.qmp(lab.a, 1);
        qmp.run("stop");
        assertThat(Files.mismatch(rootDiskFile(lab.a), rootDiskFile(lab.b))).isEqualTo(-1);
        qmp.run("cont");
    }

    private void assertStandalone() {
        var qmp = lab.qmp(lab.a, 1);
        assertThat(qmp.blockNodes().keySet())
                .filteredOn(blockNode -> !blockNode.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "leg0L.e1");
        assertThat(qmp.blockJobs()).isEmpty();
        assertThat(qmp.runState()).isEqualTo("running");
    }

    @Test
    void restartFromMirrorKeepsAllAcknowledgedWrites() throws Exception {
        lab.start(lab.a, 1);
        long acknowledgedWrites;
        try (var echoClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(20);
            assertThat(syncMirror(lab.a, 1, lab.b, 2)).isFalse();
            assertThat(lab.progressReports).contains("MIRROR 100");
            assertThat(lab.a.hypervisor().replicas().runningReplicas())
                    .allSatisfy(status ->
                            assertThat(status.pairRole())
                                    .isEqualTo(new PairRole.Primary(lab.replicaId(2))));
            assertThat(lab.b.hypervisor().replicas().runningReplicas())
                    .allSatisfy(status ->
                            assertThat(status.pairRole())
                                    .isEqualTo(new PairRole.Secondary(lab.replicaId(1))))
                    .hasSize(1);
            diskClient.awaitMoreReplies(30);
            echoClient.awaitMoreReplies(10);
            assertCopiesIdentical();

            var lostAtNanos = System.nanoTime();
            lab.replicaProcess(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.awaitEvent(lab.b, ReplicaEvent.Exited.class);
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            continueWithoutMirror(2, lostAtNanos);
            diskClient.awaitMoreReplies(20);
            assertStandalone();

            assertThat(syncMirror(lab.a, 1, lab.b, 3)).as("incremental sync").isTrue();
            diskClient.awaitMoreReplies(20);
            assertCopiesIdentical();
            // Missed heartbeats from the mirror's node do not by themselves end the mirroring.
            assertThat(lab.a.hypervisor().pairs().onPeerSilent(lab.replicaId(1))).isFalse();
            diskClient.awaitMoreReplies(20);
            // Now simulate a hang. Unlike a killed daemon, a paused daemon leaves its connection
            // open.
            lostAtNanos = System.nanoTime();
            var mirrorDaemon = lab.replicaProcess(lab.b, 3, Role.STORAGE);
            PairLab.sendSignal(mirrorDaemon, "STOP");
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            continueWithoutMirror(3, lostAtNanos);
            mirrorDaemon.destroyForcibly();
            diskClient.awaitMoreReplies(20);
            assertStandalone();
            System.out.println(
                    "measured: max latency in ms (memory, disk): "
                            + echoClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());

            assertThat(syncMirror(lab.a, 1, lab.b, 4)).as("incremental sync").isTrue();
            diskClient.awaitMoreReplies(20);
            assertCopiesIdentical();
            echoClient.assertNoFailure();
            diskClient.assertNoFailure();
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.Exited.class);
            acknowledgedWrites = diskClient.lastSequenceNumber();
        }
        lab.start(lab.b, 5);
        // One line may have been written but not acknowledged.
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
    }

    @Test
    void localDiskFailureIsNotReportedAsMirrorLoss() throws Exception {
        lab.start(lab.a, 1);
        long acknowledgedWrites;
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(20);
            lab.replicaProcess(lab.a, 1, Role.STORAGE).destroyForcibly();
            var event = lab.a.nextEvent(Duration.ofSeconds(30));
            assertThat(event).isInstanceOf(ReplicaEvent.DiskFailed.class);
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

    /**
     * The local disk is not marked as failed, because the next write to the sector usually repairs
     * it.
     */
    @Test
    void mirrorServesReadOfUnreadableLocalSector() throws Exception {
        // Use a sector of the superblock, because reading an unallocated sector would not reach the
        // injected fault.
        var sector = 2;
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            DiskFaultInjector.failSectorReads(lab.storageQmp(lab.a, 1), 0, sector);
            DiskFaultInjector.readSector(lab.qmp(lab.a, 1), 0, sector);
            assertThat(qemuLogTail()).contains("read 512/512 bytes");
            diskClient.awaitMoreReplies(10);
            lab.replicaProcess(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            diskClient.awaitMoreReplies(10);
            assertThat(lab.a.events).isEmpty();
            assertStandalone();
        }
    }

    @Test
    void syncFailsOnUnreadableSectorButGuestContinues() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(5);
            DiskFaultInjector.failSectorReads(lab.storageQmp(lab.a, 1), 0, 2);
            for (var mirrorEpoch = 2; mirrorEpoch <= 4; mirrorEpoch++) {
                var attemptEpoch = mirrorEpoch;
                assertThatThrownBy(() -> lab.sync(lab.a, 1, lab.b, attemptEpoch))
                        .hasMessageContaining("could not replicate");
                diskClient.awaitMoreReplies(10);
                assertStandalone();
            }
            assertThat(lab.a.events).isEmpty();
        }
    }

    /** The guest gets the error and keeps running, as on a physical machine. */
    @Test
    void standaloneGuestReceivesReadError() throws Exception {
        var spec = lab.spec();
        lab.useSpec(spec.withKernelBoot(Optional.empty()));
        awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .start(lab.replicaId(1), lab.spec(), DiskHistory.NONE));
        Files.write(rootDiskFile(lab.a), new byte[] {1}, StandardOpenOption.WRITE);
        var qmp = lab.qmp(lab.a, 1);
        // Wait until the firmware has read the boot sector, because an earlier reset would make the
        // firmware hang.
        awaitNonzeroBlockStat(qmp, "rd_operations");
        DiskFaultInjector.failSectorReads(lab.storageQmp(lab.a, 1), 0, 0);
        qmp.run("system_reset");
        awaitNonzeroBlockStat(qmp, "failed_rd_operations");
        assertThat(qmp.runState()).isEqualTo("running");
        assertThat(lab.a.events).isEmpty();
    }

    private static void awaitNonzeroBlockStat(PairQmp qmp, String counter) {
        Awaitility.await()
                .atMost(TIMEOUT)
                .until(() -> qmp.run("query-blockstats").at("/0/stats/" + counter).asLong() > 0);
    }

    private String qemuLogTail() {
        var replicaId = lab.replicaId(1);
        return ReplicaFiles.of(lab.a.settings.runDir(), replicaId.vm(), replicaId.epoch())
                .logTail(Role.QEMU);
    }

    /**
     * During a sync, QEMU's error events name the copy job's block node and do not identify the
     * disk. Belay reports the failed disk only after the sync has ended.
     */
    @Test
    void localDiskFailureDuringSyncAbortsSyncAndIsReported() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(5);
            assertThatThrownBy(() -> awaitResult(syncWithFault(this::breakLocalDisk)))
                    .hasMessageContaining("local disk failed");
            assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.DiskFailed.class).disk())
                    .isEqualTo("root");
        }
    }

    private CompletionStage<?> syncWithFault(Runnable fault) {
        var injected = new AtomicBoolean();
        return lab.a
                .hypervisor()
                .pairs()
                .sync(
                        lab.replicaId(1),
                        lab.replicaId(2),
                        prepareMirror(2),
                        (_, _) -> {
                            if (injected.compareAndSet(false, true)) {
                                fault.run();
                            }
                        });
    }

    private void breakLocalDisk() {
        DiskFaultInjector.failAll(lab.storageQmp(lab.a, 1), 0, "write");
        Awaitility.await()
                .atMost(TIMEOUT)
                .until(() -> lab.qmp(lab.a, 1).runState().equals("io-error"));
    }

    /**
     * Interrupting a sync in the middle of a write can crash QEMU. The crash is rare, so the test
     * interrupts several syncs. {@code
     * GLIBC_TUNABLES=glibc.malloc.perturb=165:glibc.malloc.tcache_count=0} makes the crash more
     * likely.
     */
    @Test
    void guestSurvivesInterruptedSyncs() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(5);
            var lastEpoch = 7;
            for (var mirrorEpoch = 2; mirrorEpoch <= lastEpoch; mirrorEpoch++) {
                runInterruptedSync(mirrorEpoch);
                diskClient.awaitMoreReplies(5);
                assertStandalone();
            }
            // A partial copy can neither be booted nor serve as the base of an incremental sync.
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.b
                                            .hypervisor()
                                            .replicas()
                                            .start(
                                                    lab.replicaId(lastEpoch + 1),
                                                    lab.spec(),
                                                    DiskHistory.HAS_RUN)))
                    .hasMessageContaining("are incomplete");
            assertThat(syncMirror(lab.a, 1, lab.b, lastEpoch + 2)).as("incremental sync").isFalse();
            diskClient.awaitMoreReplies(20);
            assertCopiesIdentical();
        }
    }

    @Test
    void oldCopyStaysUsableUntilPrimaryWritesToIt() throws Exception {
        var vm = lab.spec().name();
        var copies = new DiskCopyFiles(lab.b.settings);
        copies.prepareForStart(lab.spec(), new Epoch(1), DiskHistory.NONE);
        copies.markInUse(vm);
        lab.start(lab.a, 1);

        var address = prepareMirror(2);
        assertThat(DiskCopyInspection.inspect(lab.b.settings, vm, DiskHistory.HAS_RUN).problem())
                .isEmpty();

        awaitResult(
                lab.a
                        .hypervisor()
                        .pairs()
                        .sync(lab.replicaId(1), lab.replicaId(2), address, (_, _) -> {}));
        assertThat(
                        DiskCopyInspection.inspect(lab.b.settings, vm, DiskHistory.HAS_RUN)
                                .problem()
                                .orElseThrow())
                .contains("incomplete");
    }

    private PairAddress prepareMirror(int mirrorEpoch) {
        return awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.replicaId(mirrorEpoch),
                                lab.replicaId(1),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    private void runInterruptedSync(int mirrorEpoch) throws IOException {
        var address = prepareMirror(mirrorEpoch);
        var mirrorDaemon = lab.replicaProcess(lab.b, mirrorEpoch, Role.STORAGE);
        assertThatThrownBy(() ->
                        awaitResult(
                                lab.a
                                        .hypervisor()
                                        .pairs()
                                        .sync(
                                                lab.replicaId(1),
                                                lab.replicaId(mirrorEpoch),
                                                address,
                                                (_, _) -> mirrorDaemon.destroyForcibly())))
                .isInstanceOfSatisfying(
                        HypervisorException.class, e -> assertThat(e.isRolledBack()).isTrue())
                .hasMessageContaining("could not replicate");
    }

    /**
     * QEMU's "quorum" block driver sends each write to the local disk and the mirror. Detaching the
     * mirror takes two steps. First, a placeholder replaces the mirror in that driver. Then a dirty
     * bitmap starts recording writes for the next sync. A write between these steps must fail,
     * because it would reach neither the mirror nor the bitmap.
     */
    @Test
    @Tag("smoke")
    void noWriteIsAcknowledgedWhileMirrorIsBeingDetached() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(10);
            var qmp = lab.qmp(lab.a, 1);
            var mirrorEpoch = lab.replicaId(2).epoch();
            var quorumNodeName = PairQemuArguments.quorumNodeName(0, mirrorEpoch);
            PairQemuArguments.placeholderNodes(0, mirrorEpoch, qmp.sizeInBytes("vd0"))
                    .forEach(blockNode -> qmp.run("blockdev-add", blockNode));
            qmp.run(
                    "x-blockdev-change",
                    QmpClient.arguments()
                            .put("parent", quorumNodeName)
                            .put("node", PairQemuArguments.placeholderNodeName(0, mirrorEpoch)));
            qmp.blockNodes()
                    .getOrDefault(quorumNodeName, Map.of())
                    .forEach((child, blockNode) -> {
                        if (blockNode.equals(PairQemuArguments.remoteNodeName(0, mirrorEpoch))) {
                            qmp.run(
                                    "x-blockdev-change",
                                    QmpClient.arguments()
                                            .put("parent", quorumNodeName)
                                            .put("child", child));
                        }
                    });
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            // Poll, because QEMU reports the write error before it pauses the guest.
            Awaitility.await().atMost(TIMEOUT).until(() -> qmp.runState().equals("io-error"));
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            diskClient.awaitMoreReplies(20);
            assertStandalone();
            assertThat(syncMirror(lab.a, 1, lab.b, 3)).as("incremental sync").isTrue();
            diskClient.awaitMoreReplies(10);
            assertCopiesIdentical();
        }
    }

    @Test
    void resyncIsIncrementalWhenEnteringAndLeavingLockstep() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(10);
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            diskClient.awaitMoreReplies(10);
            lab.useSpec(lab.spec().withLevel(ProtectionLevel.SYSTEM), PairPurpose.LOCKSTEP);
            for (var secondaryEpoch = 3; secondaryEpoch <= 5; secondaryEpoch++) {
                var timings = lab.sync(lab.a, 1, lab.b, secondaryEpoch);
                assertThat(timings.getFirst().step()).contains("KiB that had changed");
                awaitResult(
                        lab.b
                                .hypervisor()
                                .pairs()
                                .awaitSync(lab.replicaId(secondaryEpoch), lab.replicaId(1)));
                diskClient.awaitMoreReplies(10);
                var epoch = lab.replicaId(secondaryEpoch).epoch();
                lab.qmp(lab.a, 1).run("stop");
                var dirtyBytesInLockstep = dirtyBytes(PairQemuArguments.quorumNodeName(0, epoch));
                assertThat(dirtyBytesInLockstep).isPositive();
                lab.qemuProcess(lab.b, secondaryEpoch).destroyForcibly();
                RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
                awaitResult(
                        lab.a
                                .hypervisor()
                                .pairs()
                                .goSolo(lab.replicaId(1), lab.replicaId(secondaryEpoch)));
                assertThat(dirtyBytes("leg0L.e1"))
                        .as("dirty bytes tracked during and after lockstep")
                        .isGreaterThanOrEqualTo(dirtyBytesInLockstep);
                diskClient.awaitMoreReplies(10);
            }
            lab.useSpec(lab.spec().withLevel(ProtectionLevel.RESTART), PairPurpose.MIRROR);
            assertThat(syncMirror(lab.a, 1, lab.b, 6)).as("incremental sync").isTrue();
            diskClient.awaitMoreReplies(10);
            assertCopiesIdentical();
        }
    }

    @Test
    void rollbackAfterNodeRestartDoesNotBlameLocalDisk() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(5);
            // The pause drains the guest's requests, so the mirror stops before it reads the next.
            lab.qmp(lab.a, 1).run("stop");
            PairLab.sendSignal(lab.replicaProcess(lab.b, 2, Role.STORAGE), "STOP");
            lab.qmp(lab.a, 1).run("cont");
            lab.a.simulateNodeRestart();
            // The node ended while its guest wrote to both copies, but before it saved that stage.
            var files = ReplicaFiles.of(lab.a.settings.runDir(), lab.spec().name(), new Epoch(1));
            var state = PairState.read(files).orElseThrow();
            state.withStage(PairState.Stage.SYNCING).write(files);
            assertThat(files.copyingMarker()).as("as release 0.4.0 leaves it").doesNotExist();
            // A write waits for the mirror, so the rollback makes it fail.
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> hasUnreadRequest(state.secondaryAddress().nbdPort()));

            awaitResult(lab.a.hypervisor().replicas().reattach());

            Awaitility.await().atMost(TIMEOUT).until(() -> PairState.read(files).isEmpty());
            diskClient.awaitMoreReplies(50);
            assertStandalone();
            assertThat(lab.a.events).noneMatch(ReplicaEvent.DiskFailed.class::isInstance);
        }
    }

    /** The first column is the number of bytes that the server has not read. */
    private static boolean hasUnreadRequest(int port) {
        return Tool.run(TIMEOUT, List.of("ss", "-Htn", "state", "established", "sport = :" + port))
                .output()
                .lines()
                .anyMatch(line -> line.matches("[1-9]\\d* .*"));
    }

    @Test
    void primaryAndMirrorAreReattachedAfterNodeRestart() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            syncMirror(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(10);
            lab.a.simulateNodeRestart();
            lab.b.simulateNodeRestart();
            assertThat(awaitResult(lab.a.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Primary(lab.replicaId(2)));
            assertThat(awaitResult(lab.b.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Secondary(lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            assertThat(
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(1),
                                                    lab.replicaId(2),
                                                    PairAddress.forMirror("127.0.0.1", 1),
                                                    (_, _) -> {})))
                    .isEmpty();
            assertCopiesIdentical();
            lab.replicaProcess(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.awaitEvent(lab.b, ReplicaEvent.Exited.class);
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            diskClient.awaitMoreReplies(10);
            assertStandalone();
        }
    }
}
