package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.SparseFile;
import dev.belay.os.Tool;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the disk I/O of real guests: thin provisioning, the comparison of mirrored copies while the
 * guest runs, and disk failures. With the disk option {@code fastPath}, QEMU opens disk files
 * directly instead of through a storage daemon. Arguments such as {@code (lab.a, 1)} identify a
 * replica by server and epoch. {@code goSolo} makes a replica continue without its peer.
 */
@Tag("disks")
@Timeout(900)
class RealDataPathTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long MIB = 1 << 20;
    private static final String FILL_COMMAND =
            "dd if=/dev/%s of=/dev/vdb bs=1M count=8 oflag=direct";

    @AutoClose private final PairLab lab = new PairLab();

    RealDataPathTest() throws IOException {}

    private static long usedMiB(Path file) {
        return Long.parseLong(
                        Tool.run(TIMEOUT, List.of("stat", "-c", "%b", file.toString()))
                                .output()
                                .strip())
                * 512
                / MIB;
    }

    private List<Long> usedMiBOnBothServers() {
        return Stream.of(lab.a, lab.b)
                .map(server -> usedMiB(PairLab.diskFile(server, "data.raw")))
                .toList();
    }

    private void startPaired(DiskSpec dataDisk, PairPurpose purpose) throws InterruptedException {
        lab.useDataDisk(dataDisk, purpose);
        lab.start(lab.a, 1);
        lab.establishPair(lab.a, 1, lab.b, 2);
    }

    private Path startWithSharedDisk(UnaryOperator<DiskSpec> customizer) throws Exception {
        var file = Files.write(lab.a.dir.resolve("shared"), new byte[8 << 20]);
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(file.toString()), "raw", 0);
        lab.useDataDisk(customizer.apply(disk), PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
        return file;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void sharedDiskIsLockedAndTrimFreesItsSpace(boolean fastPath) throws Exception {
        var file = startWithSharedDisk(disk -> disk.withFastPath(fastPath));
        assertThat(lab.storageQmp(lab.a, 1).blockNodes().containsKey("file1")).isEqualTo(!fastPath);
        assertThat(usedMiB(file)).isEqualTo(8);

        lab.runInGuest("blkdiscard /dev/vdb");

        assertThat(usedMiB(file)).isZero();
        assertThatThrownBy(() ->
                        awaitResult(
                                lab.b
                                        .hypervisor()
                                        .replicas()
                                        .start(lab.replicaId(2), lab.spec(), DiskHistory.NONE)))
                .hasMessageContaining("in use by another server");
    }

    @Test
    void preallocatedSharedDiskKeepsItsSpace() throws Exception {
        var file = startWithSharedDisk(disk -> disk.withPreallocate(true));
        lab.runInGuest("blkdiscard /dev/vdb");
        assertThat(usedMiB(file)).isEqualTo(8);
    }

    @ParameterizedTest
    @CsvSource({
        "MIRROR,false,false,8,0",
        "MIRROR,true,false,8,0",
        "LOCKSTEP,false,false,8,0",
        "MIRROR,false,true,32,32"
    })
    void writingZerosFreesSpaceOnBothCopiesUnlessPreallocated(
            PairPurpose purpose,
            boolean fastPath,
            boolean preallocate,
            long filledMiB,
            long zeroedMiB)
            throws Exception {
        startPaired(
                PairLab.disk("data").withFastPath(fastPath).withPreallocate(preallocate), purpose);
        lab.runInGuest(FILL_COMMAND.formatted("urandom"));
        assertThat(usedMiBOnBothServers()).containsOnly(filledMiB);
        lab.runInGuest(FILL_COMMAND.formatted("zero"));
        assertThat(usedMiBOnBothServers()).containsOnly(zeroedMiB);
    }

    @Test
    void fragmentedDiskIsCopiedExactlyAndStaysThin() throws Exception {
        lab.useDataDisk(PairLab.disk("data"), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        var daemon = lab.replicaProcess(lab.a, 1, ReplicaFiles.Role.STORAGE);
        assertThat(Files.readString(Path.of("/proc/" + daemon.pid() + "/maps")))
                .contains("belay-seek.so", "[aio]");
        for (long piece = 0; piece < 128; piece++) {
            SparseFile.allocate(
                    PairLab.diskFile(lab.a, "data.raw"), (piece * 37 % 128) << 16, 1 << 16);
        }
        lab.runInGuest(FILL_COMMAND.formatted("urandom"));
        lab.establishPair(lab.a, 1, lab.b, 2);

        assertThat(PairLab.diskFile(lab.b, "data.raw"))
                .hasSameBinaryContentAs(PairLab.diskFile(lab.a, "data.raw"));
        assertThat(usedMiBOnBothServers()).containsOnly(8L);
    }

    private CompletionStage<Void> switchToMirrorDisks() {
        return lab.a.hypervisor().pairs().borrowDisks(lab.replicaId(1), lab.replicaId(2));
    }

    @Test
    void guestSurvivesFastPathDiskFailure() throws Exception {
        try (var drive = SimulatedDrive.mountFor(lab.a)) {
            startPaired(PairLab.disk("data").withFastPath(true), PairPurpose.MIRROR);
            try (var client = new SequenceCheckingClient(lab.guestAddress(), 8)) {
                client.awaitMoreReplies(10);
                drive.cutPower();
                RealPairTest.awaitEvent(lab.a, ReplicaEvent.DiskFailed.class);
                awaitResult(switchToMirrorDisks());
                client.awaitMoreReplies(10);
                client.assertNoFailure();
            }
        }
    }

    @Test
    void diskThatItsGuestHasLeftTakesNoMirrorUntilItResponds() throws Exception {
        try (var drive = SimulatedDrive.mountFor(lab.a)) {
            startPaired(PairLab.disk("data"), PairPurpose.MIRROR);
            drive.hang();
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.DiskUnresponsive.class);
            awaitResult(switchToMirrorDisks());
            lab.kill(lab.a, 1);
            lab.kill(lab.b, 2);
            lab.start(lab.b, 3);

            assertThatThrownBy(() -> lab.establishPair(lab.b, 3, lab.a, 4))
                    .hasMessageContaining("is not responding");

            drive.endHang();
            var epoch = new AtomicInteger(4);
            await().atMost(TIMEOUT)
                    .ignoreExceptionsMatching(e -> e.toString().contains("is not responding"))
                    .untilAsserted(
                            () -> lab.establishPair(lab.b, 3, lab.a, epoch.incrementAndGet()));
        }
    }

    @Test
    void hungFastPathDiskCausesRestartWithoutDataLoss() throws Exception {
        try (var drive = SimulatedDrive.mountFor(lab.a)) {
            startPaired(PairLab.disk("data").withFastPath(true), PairPurpose.MIRROR);
            var qemu = lab.qemuProcess(lab.a, 1);
            long acknowledgedWrites;
            try (var client = new SequenceCheckingClient(lab.guestAddress(), 8)) {
                client.awaitMoreReplies(10);
                drive.hang();
                RealPairTest.awaitEvent(lab.a, ReplicaEvent.DiskUnresponsive.class);
                // Restart the node during the hang. FastPathTest covers the case without a restart.
                awaitResult(lab.a.simulateNodeRestart().replicas().reattach());
                assertThatThrownBy(() -> awaitResult(switchToMirrorDisks()))
                        .isInstanceOf(HypervisorException.class);
                assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.Exited.class).toString())
                        .contains("fast-path disk");
                acknowledgedWrites = client.lastSequenceNumber();
            }
            lab.kill(lab.a, 1);
            lab.start(lab.b, 3);
            assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);

            assertThatThrownBy(() -> lab.establishPair(lab.b, 3, lab.a, 4))
                    .hasMessageContaining("still waiting");
            drive.endHang();
            await().atMost(TIMEOUT).until(() -> !qemu.isAlive());
            assertThat(lab.establishPair(lab.b, 3, lab.a, 5)).startsWith("compared");
        }
    }

    /**
     * Compares the copies on both servers. The last output line gives the number of differing bytes
     * per disk.
     */
    private DataChannel verifyCopies(int peerEpoch, boolean repair) {
        awaitResult(
                        lab.b
                                .hypervisor()
                                .inspector()
                                .verifyDiskCopies(
                                        lab.replicaId(peerEpoch), repair, Optional.empty()))
                .close();
        return awaitResult(
                lab.a
                        .hypervisor()
                        .inspector()
                        .verifyDiskCopies(lab.replicaId(1), repair, Optional.empty()));
    }

    private static String lastLine(DataChannel channel) throws IOException {
        var last = "";
        for (var line = channel.read(); line.length > 0; line = channel.read()) {
            last = new String(line, StandardCharsets.UTF_8);
        }
        return last;
    }

    @ParameterizedTest
    @CsvSource({"MIRROR,false", "MIRROR,true", "LOCKSTEP,false"})
    void verificationRepairsDamageAndIgnoresInFlightWrites(PairPurpose purpose, boolean fastPath)
            throws Exception {
        startPaired(PairLab.disk("data").withFastPath(fastPath), purpose);
        lab.startWriters(256);
        lab.awaitWrites(lab.a, 1, 200);
        for (int run = 0; run < 3; run++) {
            assertThat(lastLine(verifyCopies(2, true)))
                    .contains("{\"root\":0,\"data\":0}", "\"repaired\":false");
        }
        try (var copy = new RandomAccessFile(PairLab.diskFile(lab.b, "data.raw").toFile(), "rws")) {
            copy.seek(20 * MIB + 7);
            copy.write(1);
            assertThat(lastLine(verifyCopies(2, false)))
                    .contains("\"data\":512", "\"repaired\":false");
            assertThat(lab.a.events).noneMatch(ReplicaEvent.PeerLost.class::isInstance);
            assertThat(reportedProblems()).contains("The disk copies of web differ");

            var repairOutput = verifyCopies(2, true);
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            lab.kill(lab.b, 2);
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            assertThat(lab.establishPair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");

            assertThat(lastLine(repairOutput)).contains("\"data\":512", "\"repaired\":true");
            copy.seek(20 * MIB + 7);
            assertThat(copy.read()).isZero();
        }
        assertThat(reportedProblems()).doesNotContain("differ");
        assertThat(lastLine(verifyCopies(3, true))).contains("\"data\":0");
    }

    private String reportedProblems() {
        return lab.a.hypervisor().inspector().concerns(lab.replicaId(1).server()).toString();
    }

    @Test
    void resyncFixesDifferencesThatVerificationLeftUnrepaired() throws Exception {
        startPaired(PairLab.disk("data"), PairPurpose.MIRROR);
        var mirrorFile = PairLab.diskFile(lab.b, "data.raw");
        Files.write(mirrorFile, new byte[] {1}, StandardOpenOption.SYNC);
        assertThat(lastLine(verifyCopies(2, false))).contains("\"data\":512");

        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));

        assertThat(lab.establishPair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");
        assertThat(Files.mismatch(mirrorFile, PairLab.diskFile(lab.a, "data.raw"))).isNegative();
    }

    @ParameterizedTest
    @CsvSource({"flush, a flush of its disk failed", "write, a write to its disk failed"})
    void mirrorWhoseDiskFailsIsLostAndLendsNoDisks(String ioType, String reason) throws Exception {
        startPaired(PairLab.disk("data"), PairPurpose.MIRROR);
        DiskFaultInjector.failAll(lab.storageQmp(lab.b, 2), 1, ioType);
        Thread.startVirtualThread(() -> {
            try {
                lab.runInGuest(FILL_COMMAND.formatted("urandom"));
            } catch (IOException _) {
                // The guest pauses at its first write after the loss, and may never answer.
            }
        });

        assertThat(RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class).toString())
                .contains(reason);
        assertCannotBorrowDisks();
        awaitResult(lab.a.simulateNodeRestart().replicas().reattach());
        assertCannotBorrowDisks();
    }

    private void assertCannotBorrowDisks() {
        var pairs = lab.a.hypervisor().pairs();
        assertThatThrownBy(() -> awaitResult(pairs.borrowDisks(lab.replicaId(1), lab.replicaId(2))))
                .hasMessageContaining("the mirror's disk has failed a write or flush");
    }
}
