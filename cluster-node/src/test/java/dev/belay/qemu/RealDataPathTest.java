package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.PairPurpose;
import dev.belay.os.SparseFile;
import dev.belay.os.Tool;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.GuestLine;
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
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Thin provisioning, the fast path's failures and online verification, with real guests. */
@Tag("disks")
@Timeout(900)
class RealDataPathTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final long MIB = 1 << 20;
    private static final String FILL = "dd if=/dev/%s of=/dev/vdb bs=1M count=8 oflag=direct";

    @AutoClose private final PairLab lab = new PairLab();

    RealDataPathTest() throws IOException {}

    private static long usedMib(Path file) {
        return Long.parseLong(
                        Tool.run(PATIENCE, List.of("stat", "-c", "%b", file.toString()))
                                .output()
                                .strip())
                * 512
                / MIB;
    }

    private List<Long> usedByBoth() {
        return Stream.of(lab.a, lab.b).map(on -> usedMib(PairLab.file(on, "data.raw"))).toList();
    }

    private void paired(DiskSpec data, PairPurpose purpose) throws InterruptedException {
        lab.withDataDisk(data, purpose);
        lab.start(lab.a, 1);
        lab.pair(lab.a, 1, lab.b, 2);
    }

    private Path startWithSharedDisk(UnaryOperator<DiskSpec> options) throws Exception {
        var file = Files.write(lab.a.dir.resolve("shared"), new byte[8 << 20]);
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(file.toString()), "raw", 0);
        lab.withDataDisk(options.apply(disk), PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
        return file;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSharedDiskIsLockedAndTrimFreesItsSpace(boolean fastPath) throws Exception {
        var file = startWithSharedDisk(disk -> disk.withFastPath(fastPath));
        assertThat(lab.disks(lab.a, 1).nodes().containsKey("file1")).isEqualTo(!fastPath);
        assertThat(usedMib(file)).isEqualTo(8);

        lab.inGuest("blkdiscard /dev/vdb");

        assertThat(usedMib(file)).isZero();
        assertThatThrownBy(() ->
                        get(
                                lab.b
                                        .hypervisor()
                                        .replicas()
                                        .start(lab.right(2), lab.spec(), Past.NONE)))
                .hasMessageContaining("in use by another server");
    }

    @Test
    void aPreallocatedSharedDiskKeepsItsSpace() throws Exception {
        var file = startWithSharedDisk(disk -> disk.withPreallocate(true));
        lab.inGuest("blkdiscard /dev/vdb");
        assertThat(usedMib(file)).isEqualTo(8);
    }

    @ParameterizedTest
    @CsvSource({
        "MIRROR,false,false,8,0",
        "MIRROR,true,false,8,0",
        "LOCKSTEP,false,false,8,0",
        "MIRROR,false,true,32,32"
    })
    void zerosFreeSpaceOnBothCopiesUnlessPreallocated(
            PairPurpose purpose, boolean fastPath, boolean preallocate, long filled, long zeroed)
            throws Exception {
        paired(PairLab.disk("data").withFastPath(fastPath).withPreallocate(preallocate), purpose);
        lab.inGuest(FILL.formatted("urandom"));
        assertThat(usedByBoth()).containsOnly(filled);
        lab.inGuest(FILL.formatted("zero"));
        assertThat(usedByBoth()).containsOnly(zeroed);
    }

    @Test
    void aFragmentedDiskIsCopiedExactlyAndStaysThin() throws Exception {
        lab.withDataDisk(PairLab.disk("data"), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        var daemon = lab.program(lab.a, 1, ReplicaFiles.Role.STORAGE);
        assertThat(Files.readString(Path.of("/proc/" + daemon.pid() + "/maps")))
                .contains("belay-seek.so", "[aio]");
        for (long piece = 0; piece < 128; piece++) {
            SparseFile.allocate(PairLab.file(lab.a, "data.raw"), (piece * 37 % 128) << 16, 1 << 16);
        }
        lab.inGuest(FILL.formatted("urandom"));
        lab.pair(lab.a, 1, lab.b, 2);

        assertThat(PairLab.file(lab.b, "data.raw"))
                .hasSameBinaryContentAs(PairLab.file(lab.a, "data.raw"));
        assertThat(usedByBoth()).containsOnly(8L);
    }

    private CompletionStage<Void> borrow() {
        return lab.a.hypervisor().pairs().borrowDisks(lab.right(1), lab.right(2));
    }

    @Test
    void aFastPathDiskThatFailsCostsTheGuestNothing() throws Exception {
        try (var drive = TestDrive.under(lab.a)) {
            paired(PairLab.disk("data").withFastPath(true), PairPurpose.MIRROR);
            try (var client = new Chatter(lab.guestAddress(), 8)) {
                client.awaitMore(10);
                drive.cutPower();
                RealPairTest.await(lab.a, ReplicaEvent.DiskFailed.class);
                get(borrow());
                client.awaitMore(10);
                client.check();
            }
        }
    }

    @Test
    void aFastPathDiskThatHangsCostsARestartButNoData() throws Exception {
        try (var drive = TestDrive.under(lab.a)) {
            paired(PairLab.disk("data").withFastPath(true), PairPurpose.MIRROR);
            var qemu = lab.qemu(lab.a, 1);
            long acknowledged;
            try (var client = new Chatter(lab.guestAddress(), 8)) {
                client.awaitMore(10);
                drive.hang();
                RealPairTest.await(lab.a, ReplicaEvent.DiskSilent.class);
                // FastPathTest covers a node that stays connected.
                get(lab.a.reopen().replicas().adopt());
                assertThatThrownBy(() -> get(borrow())).isInstanceOf(HypervisorException.class);
                assertThat(RealPairTest.await(lab.a, ReplicaEvent.Ended.class).toString())
                        .contains("fast-path disk");
                acknowledged = client.total();
            }
            lab.kill(lab.a, 1);
            lab.start(lab.b, 3);
            assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);

            assertThatThrownBy(() -> lab.pair(lab.b, 3, lab.a, 4))
                    .hasMessageContaining("still waiting");
            drive.recover();
            await().atMost(PATIENCE).until(() -> !qemu.isAlive());
            assertThat(lab.pair(lab.b, 3, lab.a, 5)).startsWith("compared");
        }
    }

    private GuestLine verify(int peer, boolean repair) {
        get(lab.b.hypervisor().look().verify(lab.right(peer), repair)).close();
        return get(lab.a.hypervisor().look().verify(lab.right(1), repair));
    }

    private static String result(GuestLine lines) throws IOException {
        var last = "";
        for (var line = lines.read(); line.length > 0; line = lines.read()) {
            last = new String(line, StandardCharsets.UTF_8);
        }
        return last;
    }

    @ParameterizedTest
    @CsvSource({"MIRROR,false", "MIRROR,true", "LOCKSTEP,false"})
    void verificationIgnoresWritesInFlightAndRepairsDamage(PairPurpose purpose, boolean fastPath)
            throws Exception {
        paired(PairLab.disk("data").withFastPath(fastPath), purpose);
        lab.startWriters(256);
        lab.awaitWrites(lab.a, 1, 200);
        for (int run = 0; run < 3; run++) {
            assertThat(result(verify(2, true)))
                    .contains("{\"root\":0,\"data\":0}", "\"repaired\":false");
        }
        try (var copy = new RandomAccessFile(PairLab.file(lab.b, "data.raw").toFile(), "rws")) {
            copy.seek(20 * MIB + 7);
            copy.write(1);
            assertThat(result(verify(2, false))).contains("\"data\":512", "\"repaired\":false");
            assertThat(lab.a.events).noneMatch(ReplicaEvent.PartnerLost.class::isInstance);
            assertThat(concerns()).contains("The disk copies of web differ");

            var repair = verify(2, true);
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            lab.kill(lab.b, 2);
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            assertThat(lab.pair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");

            assertThat(result(repair)).contains("\"data\":512", "\"repaired\":true");
            copy.seek(20 * MIB + 7);
            assertThat(copy.read()).isZero();
        }
        assertThat(concerns()).doesNotContain("differ");
        assertThat(result(verify(3, true))).contains("\"data\":0");
    }

    private String concerns() {
        return lab.a.hypervisor().look().concerns(lab.right(1).server()).toString();
    }

    @Test
    void differencesThatWereOnlyReportedAreCopiedByTheNextSync() throws Exception {
        paired(PairLab.disk("data"), PairPurpose.MIRROR);
        var mirror = PairLab.file(lab.b, "data.raw");
        Files.write(mirror, new byte[] {1}, StandardOpenOption.SYNC);
        assertThat(result(verify(2, false))).contains("\"data\":512");

        get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));

        assertThat(lab.pair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");
        assertThat(Files.mismatch(mirror, PairLab.file(lab.a, "data.raw"))).isNegative();
    }

    @Test
    void aFailedFlushOutdatesTheMirror() throws Exception {
        paired(PairLab.disk("data"), PairPurpose.MIRROR);
        BadDisk.refuse(lab.disks(lab.b, 2), 1, "flush");
        lab.inGuest(FILL.formatted("urandom"));

        assertThat(RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class).toString())
                .contains("a flush of its disk failed");
    }
}
