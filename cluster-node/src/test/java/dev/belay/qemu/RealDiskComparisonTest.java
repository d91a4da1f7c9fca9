package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests how disk mirroring resumes when a server has outdated disk copies and there is no record of
 * which blocks have changed. Belay compares checksums and copies only the blocks that differ. These
 * tests need root and the BELAY_* environment variables.
 *
 * <p>In calls such as {@code lab.start(lab.a, 1)}, the number is the epoch, which identifies one
 * replica of the VM. In file and block node names, "leg" means a disk copy: "leg1L.e3" is the local
 * copy of disk 1 in epoch 3.
 */
@Tag("disks")
@Timeout(900)
class RealDiskComparisonTest {
    private static final int MIB = 1 << 20;
    private static final int DATA_MIB = 48;
    private static final Pattern COMPARISON_STEP =
            Pattern.compile("compared .* and copied the (\\d+) KiB that differed.*");

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    /** Sets up two disks. The guest writes to the first, and the second is full of random data. */
    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        var image = lab.a.dir.resolve("image");
        var bytes = new byte[DATA_MIB * MIB];
        new Random(68).nextBytes(bytes);
        Files.write(image, bytes);
        var spec = lab.spec();
        lab.useSpec(
                spec.withDisks(
                                List.of(
                                        PairLab.disk("root"),
                                        new DiskSpec(
                                                "data",
                                                DiskKind.MIRRORED,
                                                Optional.of(image.toString()),
                                                "raw",
                                                DATA_MIB)))
                        .withLevel(ProtectionLevel.RESTART),
                PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private static Path vmDirectory(QemuLab server) {
        return server.settings.disksDir().resolve("legs").resolve(PairLab.VM);
    }

    private static Path diskFile(QemuLab server, String diskName) {
        return vmDirectory(server).resolve(diskName + ".raw");
    }

    /**
     * Pauses the guest on {@code lab.b}, and asserts that the disk copies on both servers are
     * identical.
     */
    private void assertCopiesIdentical(int epoch) throws IOException {
        var qmp = lab.qmp(lab.b, epoch);
        qmp.run("stop");
        for (var diskName : List.of("root", "data")) {
            assertThat(Files.mismatch(diskFile(lab.a, diskName), diskFile(lab.b, diskName)))
                    .as(diskName)
                    .isEqualTo(-1);
        }
        qmp.run("cont");
    }

    private static void writeByte(Path diskFile, int offset, int value) throws IOException {
        try (var file = new RandomAccessFile(diskFile.toFile(), "rw")) {
            file.seek(offset);
            file.write(value);
        }
    }

    /**
     * Fails the VM over to {@code lab.b}, and then changes a few bytes in the disk copies on {@code
     * lab.a}.
     */
    private void failOverAndModifyOldCopies() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            assertThat(lab.sync(lab.a, 1, lab.b, 2).getFirst().step())
                    .as("first sync, when no earlier copy exists")
                    .isEqualTo("copied the disks");
            awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(2), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.Exited.class);
        }
        lab.start(lab.b, 3);
        // Simulate writes that the disk lost or that were never acknowledged.
        writeByte(diskFile(lab.a, "data"), 20 * MIB, 1);
        writeByte(diskFile(lab.a, "data"), DATA_MIB * MIB - 1, 1);
        // The copy on lab.b has a hole at this offset.
        writeByte(diskFile(lab.a, "root"), 31 * MIB, 1);
    }

    private long parseCopiedKib(String stepDescription) {
        var matcher = COMPARISON_STEP.matcher(stepDescription);
        assertThat(matcher.matches()).as(stepDescription).isTrue();
        return Long.parseLong(matcher.group(1));
    }

    @Test
    void copiesOnlyDifferencesAfterFailover() throws Exception {
        failOverAndModifyOldCopies();
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(10);
            var stepDescription = lab.sync(lab.b, 3, lab.a, 4).getFirst().step();
            System.out.println("measured: " + stepDescription);
            assertThat(parseCopiedKib(stepDescription)).isBetween(512L, DATA_MIB * 1024L / 4);
            awaitResult(lab.a.hypervisor().pairs().awaitSync(lab.replicaId(4), lab.replicaId(3)));
            diskClient.awaitMoreReplies(10);
            assertCopiesIdentical(3);
            assertThat(lab.qmp(lab.b, 3).bitmapNames("leg1L.e3")).isEmpty();

            // Entering lockstep also compares the copies. Without deleting base.json, the sync
            // could use tracked changes and skip the comparison.
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(3), lab.replicaId(4)));
            diskClient.awaitMoreReplies(10);
            Files.delete(vmDirectory(lab.a).resolve("base.json"));
            lab.useSpec(lab.spec().withLevel(ProtectionLevel.SYSTEM), PairPurpose.LOCKSTEP);
            stepDescription = lab.sync(lab.b, 3, lab.a, 5).getFirst().step();
            System.out.println("measured: " + stepDescription);
            assertThat(parseCopiedKib(stepDescription)).isBetween(1L, DATA_MIB * 1024L / 4);
            awaitResult(lab.a.hypervisor().pairs().awaitSync(lab.replicaId(5), lab.replicaId(3)));
            diskClient.awaitMoreReplies(10);
            diskClient.assertNoFailure();
        }
    }

    @Test
    void interruptedComparisonLeavesNoBlockNodesOrBitmaps() throws Exception {
        failOverAndModifyOldCopies();
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(10);
            var address = prepareMirror();
            var mirrorDaemon = lab.replicaProcess(lab.a, 4, Role.STORAGE);
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.b
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(3),
                                                    lab.replicaId(4),
                                                    address,
                                                    (_, _) -> mirrorDaemon.destroyForcibly())))
                    .hasMessageContaining("could not replicate");
            var qmp = lab.qmp(lab.b, 3);
            assertThat(qmp.blockNodes().keySet())
                    .filteredOn(blockNode -> !blockNode.startsWith("#"))
                    .containsExactlyInAnyOrder("vd0", "leg0L.e3", "vd1", "leg1L.e3");
            assertThat(qmp.bitmapNames("leg0L.e3")).isEmpty();
            assertThat(qmp.bitmapNames("leg1L.e3")).isEmpty();
            diskClient.awaitMoreReplies(10);

            parseCopiedKib(lab.sync(lab.b, 3, lab.a, 5).getFirst().step());
            awaitResult(lab.a.hypervisor().pairs().awaitSync(lab.replicaId(5), lab.replicaId(3)));
            diskClient.awaitMoreReplies(10);
            assertCopiesIdentical(3);
        }
    }

    private PairAddress prepareMirror() {
        return awaitResult(
                lab.a
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.replicaId(4),
                                lab.replicaId(3),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
    }

    /** Simulates a mirror server that runs an earlier Belay version. */
    @Test
    void copiesWholeDiskWhenPeerHasNoChecksumExport() throws Exception {
        assertFullCopyAfter(() ->
                lab.storageQmp(lab.a, 4)
                        .run("block-export-del", QmpClient.arguments().put("id", "sums1")));
    }

    /** Simulates a restart of the mirror server's node process during the comparison. */
    @Test
    void copiesWholeDiskWhenPeerSendsNoChecksums() throws Exception {
        var files = ReplicaFiles.of(lab.a.settings.runDir(), lab.replicaId(4).vm(), new Epoch(4));
        assertFullCopyAfter(() -> {
            Files.delete(files.checksumExchangeFile(0));
            Files.delete(files.checksumExchangeFile(1));
        });
    }

    private void assertFullCopyAfter(Await.Step fault) throws Exception {
        failOverAndModifyOldCopies();
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(10);
            var address = prepareMirror();
            fault.run();
            var sync =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .sync(lab.replicaId(3), lab.replicaId(4), address, (_, _) -> {});
            assertThat(awaitResult(sync).getFirst().step()).isEqualTo("copied the disks");
            awaitResult(lab.a.hypervisor().pairs().awaitSync(lab.replicaId(4), lab.replicaId(3)));
            diskClient.awaitMoreReplies(10);
            assertCopiesIdentical(3);
            assertThat(lab.qmp(lab.b, 3).bitmapNames("leg1L.e3")).isEmpty();
        }
    }
}
