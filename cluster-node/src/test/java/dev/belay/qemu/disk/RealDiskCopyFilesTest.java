package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a server's copies of mirrored disks with the real qemu-img. The copies are stored in {@code
 * data/legs}. There, {@code since.json} identifies the VM that owns them and {@code mark.json}
 * records their state.
 *
 * <p>Epochs number the successive instances of a VM. A copy's base epoch is the epoch of its last
 * sync, and an incremental sync starts from there. {@code prepareForSync} returns the base epoch,
 * if any. If that method's last argument is true, it also creates overlays: qcow2 files that hold
 * the latest writes of a lockstep secondary.
 */
@Tag("disks")
class RealDiskCopyFilesTest {
    private static final int MIB = 1024 * 1024;
    private static final Epoch EPOCH = new Epoch(8);
    private static final VmName VM = new VmName("web");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyFiles diskCopies;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @BeforeEach
    void setUp() {
        settings = QemuLab.settings(dir, "leg", "BELAY_QEMU");
        diskCopies = new DiskCopyFiles(settings);
    }

    private static VmSpec spec(DiskSpec... disks) {
        return VmSpec.of(VM, 64).withDisks(List.of(disks)).withLevel(ProtectionLevel.SYSTEM);
    }

    private static DiskSpec disk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    }

    private void runQemuImg(String... args) {
        var command = new ArrayList<>(List.of(settings.qemuImg().toString()));
        command.addAll(List.of(args));
        var result = Tool.run(Duration.ofSeconds(20), command);
        assertThat(result.isSuccess()).describedAs(result.errorMessage()).isTrue();
    }

    /** Simulates a guest write that fills 4 KiB with one byte value. */
    private void writeBlock(Path overlay, int offset, int value) {
        runQemuImg(
                "bench",
                "-w",
                "-c",
                "1",
                "-d",
                "1",
                "-s",
                "4096",
                "-o",
                Integer.toString(offset),
                "--pattern=" + value,
                "-f",
                "qcow2",
                overlay.toString());
    }

    private static int readByte(Path copyFile, int offset) throws IOException {
        try (var file = new RandomAccessFile(copyFile.toFile(), "r")) {
            file.seek(offset);
            return file.read();
        }
    }

    @Test
    @Tag("smoke")
    void startMergesOverlaysLeftByTakeover() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true);
        for (var disk : spec.disks()) {
            writeBlock(diskCopies.paths().hiddenOverlay(VM, disk, EPOCH), 0, 65);
            writeBlock(diskCopies.paths().hiddenOverlay(VM, disk, EPOCH), 8192, 65);
            writeBlock(diskCopies.paths().activeOverlay(VM, disk, EPOCH), 8192, 66);
        }
        diskCopies.markOverlaysUnmerged(
                VM, EPOCH, spec.disks().stream().map(DiskSpec::name).toList());
        diskCopies.prepareForStart(spec, EPOCH, DiskHistory.HAS_RUN);
        for (var disk : spec.disks()) {
            assertThat(readByte(diskCopies.paths().diskFile(VM, disk), 0)).isEqualTo(65);
            assertThat(readByte(diskCopies.paths().diskFile(VM, disk), 8192)).isEqualTo(66);
            assertThat(readByte(diskCopies.paths().diskFile(VM, disk), 4096)).isEqualTo(0);
        }
        assertThat(dir.resolve("data/legs/web").toFile().list())
                .containsExactlyInAnyOrder("a.raw", "b.raw", "since.json");
    }

    /**
     * Repeating {@code prepareForSync} is harmless during a sync. After the sync, the call must
     * fail, because it would invalidate a copy that may hold the latest data.
     */
    @Test
    void rejectsSecondSyncForAlreadySyncedEpoch() throws IOException {
        var spec = spec(disk("a"));
        var copyFile = diskCopies.paths().diskFile(VM, spec.disks().getFirst());
        diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true);
        diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true);
        try (var file = new RandomAccessFile(copyFile.toFile(), "rw")) {
            file.writeBytes("newest");
        }
        diskCopies.markSynced(VM, EPOCH);

        assertThatThrownBy(() ->
                        new DiskCopyFiles(settings)
                                .prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true))
                .hasMessageContaining("is stale");
        assertThat(Files.readString(copyFile)).startsWith("newest");
        diskCopies.prepareForStart(spec, EPOCH, DiskHistory.HAS_RUN);

        diskCopies.prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, true);
        assertThat(diskCopies.isSyncing(VM, EPOCH.next())).isTrue();
    }

    /**
     * Preparation fails because the second disk takes its size from a deleted image. The first
     * disk's copy must stay intact, since it may be the only one left.
     */
    @Test
    void syncPreservesExistingCopyWhenImageIsMissing() throws IOException {
        var image = Files.write(dir.resolve("image.raw"), new byte[8192]);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "raw", 0);
        var spec = spec(disk);
        diskCopies.prepareForStart(spec, EPOCH, DiskHistory.NONE);
        diskCopies.markInUse(VM);
        var copyFile = diskCopies.paths().diskFile(VM, disk);
        try (var file = new RandomAccessFile(copyFile.toFile(), "rw")) {
            file.write(68);
        }
        Files.delete(image);

        var diskWithoutCopy = new DiskSpec("b", DiskKind.MIRRORED, disk.path(), "raw", 0);
        var twoDiskSpec = spec.withDisks(List.of(disk, diskWithoutCopy));
        assertThatThrownBy(() ->
                        diskCopies.prepareForSync(
                                twoDiskSpec, EPOCH.next(), DiskHistory.HAS_RUN, false))
                .hasMessageContaining("sizeMiB");

        assertThat(readByte(copyFile, 0)).isEqualTo(68);
        assertThat(diskCopies.isSyncing(VM, EPOCH.next())).isFalse();

        diskCopies.prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, false);

        assertThat(copyFile).hasSize(8192);
        assertThat(readByte(copyFile, 0)).isEqualTo(68);
        assertThat(diskCopies.isSyncing(VM, EPOCH.next())).isTrue();
    }

    /** Creates disk copies that were synced at {@code EPOCH} and have not been modified since. */
    private VmSpec createSyncedCopies() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        assertThat(diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, false)).isEmpty();
        for (var disk : spec.disks()) {
            try (var file =
                    new RandomAccessFile(diskCopies.paths().diskFile(VM, disk).toFile(), "rw")) {
                file.write(68);
            }
        }
        diskCopies.markSynced(VM, EPOCH);
        return spec;
    }

    @Test
    void unmodifiedCopyHasBaseEpoch() throws IOException {
        var spec = createSyncedCopies();
        assertThat(
                        new DiskCopyFiles(settings)
                                .prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, false))
                .contains(EPOCH);
        for (var disk : spec.disks()) {
            assertThat(readByte(diskCopies.paths().diskFile(VM, disk), 0)).isEqualTo(68);
        }
        // The copy remains unusable until the sync completes.
        assertThat(diskCopies.isSyncing(VM, EPOCH.next())).isTrue();
        // The copy has no base epoch, because the interrupted sync may have overwritten parts of
        // it.
        assertThat(diskCopies.prepareForSync(spec, EPOCH.next().next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
        // The copy keeps its contents, so that the sync has to transfer only the differences.
        assertThat(readByte(diskCopies.paths().diskFile(VM, spec.disks().getFirst()), 0))
                .isEqualTo(68);
    }

    @Test
    void possiblyModifiedCopyHasNoBaseEpoch() throws IOException {
        var spec = createSyncedCopies();
        diskCopies.prepareForStart(spec, EPOCH, DiskHistory.HAS_RUN);
        assertThat(diskCopies.prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
        diskCopies.markSynced(VM, EPOCH.next());
        diskCopies.markOverlaysUnmerged(VM, EPOCH.next(), List.of("a"));
        diskCopies.markMerged(VM, EPOCH.next(), spec.disks().getFirst());
        assertThat(diskCopies.prepareForSync(spec, EPOCH.next().next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
    }

    @Test
    void unflushedCopyFromEarlierBootHasNoBaseEpoch() throws IOException {
        var spec = createSyncedCopies();
        var baseFile = dir.resolve("data/legs/web/base.json");
        var bootId = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        assertThat(baseFile).content().contains(bootId);
        Files.writeString(baseFile, Files.readString(baseFile).replace(bootId, "another"));
        assertThat(diskCopies.prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
    }

    @Test
    void recreatesCopyWithWrongSize() throws IOException {
        var spec = createSyncedCopies();
        try (var file =
                new RandomAccessFile(
                        diskCopies.paths().diskFile(VM, spec.disks().getLast()).toFile(), "rw")) {
            file.setLength(512);
        }
        assertThat(diskCopies.prepareForSync(spec, EPOCH.next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
        assertThat(diskCopies.paths().diskFile(VM, spec.disks().getLast())).hasSize(MIB);
    }

    private void startAndWriteFirstByte(int value, DiskSpec disk) throws IOException {
        diskCopies.prepareForStart(spec(disk), EPOCH, DiskHistory.NONE);
        diskCopies.markInUse(VM);
        try (var file =
                new RandomAccessFile(diskCopies.paths().diskFile(VM, disk).toFile(), "rw")) {
            file.write(value);
        }
    }

    /**
     * The history of a VM that reuses a deleted VM's name. The deleted VM's last epoch was {@code
     * EPOCH}.
     */
    private static final DiskHistory RECREATED_VM_HISTORY = new DiskHistory(EPOCH, false);

    private static final Epoch NEXT_EPOCH = EPOCH.next();

    private Path movedAsideFile() {
        return movedAsideDirectory().resolve("a.raw");
    }

    private Path movedAsideDirectory() {
        return dir.resolve("data/legs/web.before-" + NEXT_EPOCH);
    }

    @Test
    void firstStartMovesAsideDisksOfFormerVmWithSameName() throws IOException {
        startAndWriteFirstByte(69, disk("a"));
        var largerDisk = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 2);
        diskCopies.prepareForStart(spec(largerDisk), NEXT_EPOCH, RECREATED_VM_HISTORY);
        assertThat(diskCopies.paths().diskFile(VM, largerDisk)).hasSize(2 * MIB);
        assertThat(readByte(diskCopies.paths().diskFile(VM, largerDisk), 0)).isZero();
        assertThat(readByte(movedAsideFile(), 0)).isEqualTo(69);
    }

    @Test
    void syncMovesAsideDisksOfFormerVmWithSameName() throws IOException {
        startAndWriteFirstByte(69, disk("a"));
        diskCopies.prepareForSync(spec(disk("a")), NEXT_EPOCH, new DiskHistory(EPOCH, true), true);
        assertThat(readByte(diskCopies.paths().diskFile(VM, disk("a")), 0)).isZero();
        assertThat(readByte(movedAsideFile(), 0)).isEqualTo(69);
        // The copy now belongs to the new VM, so a second sync does not move it aside.
        diskCopies.prepareForSync(
                spec(disk("a")), NEXT_EPOCH.next(), new DiskHistory(EPOCH, true), true);
        assertThat(dir.resolve("data/legs").toFile().list()).hasSize(2);
    }

    /** Even an incomplete copy may be the last remaining copy. */
    @Test
    void movesAsideIncompleteCopyOfFormerVm() throws IOException {
        diskCopies.prepareForSync(spec(disk("a")), EPOCH, DiskHistory.HAS_RUN, true);
        diskCopies.prepareForStart(spec(disk("a")), NEXT_EPOCH, RECREATED_VM_HISTORY);
        assertThat(movedAsideFile()).hasSize(MIB);
        assertThat(movedAsideDirectory().toFile().list())
                .containsExactlyInAnyOrder("a.raw", "mark.json", "since.json");
    }

    /**
     * Older releases did not record which VM owns a copy. This release records the owner when the
     * VM next starts.
     */
    @Test
    void movesAsideCopyCreatedByEarlierRelease() throws IOException {
        startAndWriteFirstByte(73, disk("a"));
        Files.delete(dir.resolve("data/legs/web/since.json"));
        diskCopies.prepareForStart(spec(disk("a")), EPOCH, DiskHistory.HAS_RUN);
        diskCopies.prepareForSync(spec(disk("a")), NEXT_EPOCH, new DiskHistory(EPOCH, true), true);
        assertThat(readByte(movedAsideFile(), 0)).isEqualTo(73);
    }

    /**
     * Overlays refer to their backing file by path. Once a copy has been moved aside, that path
     * belongs to the new VM's disk, so a later merge would write to the wrong disk.
     */
    @Test
    void mergesOverlaysBeforeMovingCopyAside() throws IOException {
        var spec = spec(disk("a"));
        diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true);
        writeBlock(diskCopies.paths().activeOverlay(VM, disk("a"), EPOCH), 0, 71);
        diskCopies.markSynced(VM, EPOCH);
        diskCopies.markOverlaysUnmerged(VM, EPOCH, List.of("a"));
        diskCopies.prepareForStart(spec, NEXT_EPOCH, RECREATED_VM_HISTORY);
        assertThat(readByte(movedAsideFile(), 0)).isEqualTo(71);
    }

    /**
     * A missing overlay makes the merge fail, but the new VM must still start. The remaining
     * overlays must not refer to the new VM's disk.
     */
    @Test
    void movesAsideUnmergedCopyWhenOverlayIsMissing() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        diskCopies.prepareForSync(spec, EPOCH, DiskHistory.HAS_RUN, true);
        writeBlock(diskCopies.paths().activeOverlay(VM, disk("b"), EPOCH), 0, 74);
        diskCopies.markSynced(VM, EPOCH);
        diskCopies.markOverlaysUnmerged(VM, EPOCH, List.of("a", "b"));
        Files.delete(diskCopies.paths().hiddenOverlay(VM, disk("a"), EPOCH));
        diskCopies.prepareForStart(spec, NEXT_EPOCH, RECREATED_VM_HISTORY);
        assertThat(readByte(diskCopies.paths().diskFile(VM, disk("b")), 0)).isZero();
        for (var overlay : List.of("b.active.e8.qcow2", "b.hidden.e8.qcow2")) {
            runQemuImg(
                    "commit",
                    "-q",
                    "-d",
                    "-f",
                    "qcow2",
                    movedAsideDirectory().resolve(overlay).toString());
        }
        assertThat(readByte(movedAsideDirectory().resolve("b.raw"), 0)).isEqualTo(74);
        assertThat(readByte(diskCopies.paths().diskFile(VM, disk("b")), 0)).isZero();
    }

    /** If no guest has written to a copy, keeping it would only waste space. */
    @ParameterizedTest
    @ValueSource(longs = {0, 8})
    void discardsUnusedCopyFromFailedFirstStart(long formerVmEpoch) throws IOException {
        diskCopies.prepareForStart(spec(disk("a")), EPOCH, DiskHistory.NONE);
        Files.writeString(diskCopies.paths().diskFile(VM, disk("a")), "partial image");
        diskCopies.prepareForStart(
                spec(disk("a")), NEXT_EPOCH, new DiskHistory(new Epoch(formerVmEpoch), false));
        assertThat(diskCopies.paths().diskFile(VM, disk("a"))).hasSize(MIB);
        assertThat(dir.resolve("data/legs").toFile().list()).containsExactly("web");
    }

    /**
     * A disk recreated from its image would be outdated, and would then be synced over the latest
     * copy.
     */
    @Test
    void doesNotRecreateMissingDiskOfVmThatHasRun() throws IOException {
        startAndWriteFirstByte(70, disk("a"));
        Files.delete(diskCopies.paths().diskFile(VM, disk("a")));
        assertThatThrownBy(() ->
                        diskCopies.prepareForStart(
                                spec(disk("a")), EPOCH.next(), DiskHistory.HAS_RUN))
                .hasMessageContaining("disk 'a' is missing")
                .hasMessageContaining("data/legs/web is damaged");
        assertThat(diskCopies.paths().diskFile(VM, disk("a"))).doesNotExist();
    }

    /**
     * A start can succeed although its reply is lost. The guest may then have written to the disk.
     */
    @Test
    void keepsDiskWhenFirstStartMayHaveSucceeded() throws IOException {
        startAndWriteFirstByte(72, disk("a"));
        diskCopies.prepareForStart(spec(disk("a")), NEXT_EPOCH, DiskHistory.NONE);
        assertThat(readByte(diskCopies.paths().diskFile(VM, disk("a")), 0)).isEqualTo(72);
    }

    /** The copy must not fill the file system, which may also hold the Raft log. */
    @Test
    void rejectsImageThatExceedsFreeSpace() throws IOException {
        var data = dir.resolve("data.raw");
        Files.write(data, "four MiB".repeat(MIB / 2).getBytes(StandardCharsets.US_ASCII));
        // The compressed image is much smaller than its data.
        var image = dir.resolve("image.qcow2");
        runQemuImg("convert", "-c", "-O", "qcow2", data.toString(), image.toString());
        assertThat(image.toFile().length()).isLessThan(MIB);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "qcow2", 1);
        var mountPoint = Files.createDirectories(dir.resolve("data/legs")).toString();
        run("mount", "-t", "tmpfs", "-o", "size=2m", "small", mountPoint);
        try {
            assertThatThrownBy(
                            () -> diskCopies.prepareForStart(spec(disk), EPOCH, DiskHistory.NONE))
                    .hasMessageContaining("needs 4 MiB for a copy")
                    .hasMessageContaining("Free up space");
            assertThat(dir.resolve("data/legs/web").toFile().list())
                    .containsExactlyInAnyOrder("since.json", "mark.json");
        } finally {
            run("umount", mountPoint);
        }
    }

    /** A user might enter the size in bytes instead of MiB. */
    @Test
    void rejectsDiskLargerThanMaximumFileSize() throws IOException {
        var image = dir.resolve("ext4.img");
        runQemuImg("create", "-q", "-f", "raw", image.toString(), "64M");
        var mountPoint = Files.createDirectories(diskCopies.paths().root()).toString();
        run("mkfs.ext4", "-q", "-b", "4096", image.toString());
        run("mount", "-o", "loop", image.toString(), mountPoint);
        try {
            var space = new DiskCopySpace(settings);
            var hugeDisk = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 64 << 20);
            assertThat(space.checkCapacity(VM, hugeDisk))
                    .isInstanceOf(DiskCopySpace.Insufficient.class)
                    .asString()
                    .contains("is 64 TiB", "file size of 15.9 TiB");
            assertThatThrownBy(() ->
                            diskCopies.prepareForStart(spec(hugeDisk), EPOCH, DiskHistory.NONE))
                    .hasMessageContaining("file size of 15.9 TiB");

            var overcommittedDisk =
                    new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 1024);
            assertThat(space.checkCapacity(VM, overcommittedDisk))
                    .isInstanceOf(DiskCopySpace.Overcommitted.class)
                    .asString()
                    .contains("grow to 1 GiB");
            assertThat(space.checkCapacity(VM, disk("b")))
                    .isEqualTo(new DiskCopySpace.Sufficient());
            assertThat(Files.list(Path.of(mountPoint))).allMatch(file -> !file.toFile().isHidden());
        } finally {
            run("umount", mountPoint);
        }
    }

    /** ZFS uses large blocks by default, and XFS supports them from Linux 6.12. */
    @Test
    void supportsFileSystemWithLargeBlocks() throws IOException {
        var image = dir.resolve("large-blocks.img");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(400L * MIB);
        }
        var mountPoint = Files.createDirectories(dir.resolve("large-blocks"));
        assumeThat(tryRun("mkfs.xfs", "-q", "-b", "size=64k", image.toString())).isTrue();
        assumeThat(tryRun("mount", "-o", "loop", image.toString(), mountPoint.toString())).isTrue();
        try {
            assertThat(DiskSensor.findWriteProblem(mountPoint)).isEmpty();
            var copyFile = Files.write(mountPoint.resolve("root.raw"), new byte[] {1});
            assertThat(DiskChecksums.of(copyFile, 5, (_, _) -> {}).diskSize()).isEqualTo(1);
        } finally {
            run("umount", mountPoint.toString());
        }
    }

    private static boolean tryRun(String... command) {
        return Tool.run(Duration.ofSeconds(20), List.of(command)).isSuccess();
    }

    private static void run(String... command) {
        assertThat(Tool.run(Duration.ofSeconds(30), List.of(command)).isSuccess()).isTrue();
    }

    @Test
    void firstStartCopiesImageAndExtendsItSparsely() throws IOException {
        var image = dir.resolve("image.qcow2");
        runQemuImg("create", "-q", "-f", "qcow2", image.toString(), "1M");
        writeBlock(image, 4096, 67);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "qcow2", 64);
        diskCopies.prepareForStart(spec(disk), EPOCH, DiskHistory.NONE);
        var copyFile = diskCopies.paths().diskFile(VM, disk);
        assertThat(readByte(copyFile, 4096)).isEqualTo(67);
        assertThat(copyFile).hasSize(64 * MIB);
        assertThat(512 * allocatedBlocks(copyFile)).isLessThan(2L * MIB);
        diskCopies.markInUse(VM);
        Files.delete(image);
        diskCopies.prepareForStart(spec(disk), EPOCH, DiskHistory.HAS_RUN);
    }

    private static long allocatedBlocks(Path file) {
        var result = Tool.run(Duration.ofSeconds(30), List.of("stat", "-c", "%b", file.toString()));
        return Long.parseLong(result.output().strip());
    }

    private static final DiskSpec ROOT_DISK = disk("a");
    private static final DiskSpec DATA_DISK = disk("b");

    /** The history of a VM that ran with the root disk before the data disk was added. */
    private static final DiskHistory HISTORY_WITH_ADDED_DISK =
            DiskHistory.HAS_RUN.withNewAndOrphanedDisks(List.of("b"), List.of());

    private int firstByte(DiskSpec disk) throws IOException {
        return readByte(diskCopies.paths().diskFile(VM, disk), 0);
    }

    private void writeFirstByte(DiskSpec disk, int value) throws IOException {
        try (var file =
                new RandomAccessFile(diskCopies.paths().diskFile(VM, disk).toFile(), "rw")) {
            file.write(value);
        }
    }

    @Test
    void createsAddedDiskAndKeepsExistingDisks() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        diskCopies.prepareForStart(spec(ROOT_DISK, DATA_DISK), NEXT_EPOCH, HISTORY_WITH_ADDED_DISK);
        assertThat(firstByte(ROOT_DISK)).isEqualTo(65);
        assertThat(firstByte(DATA_DISK)).isZero();

        // An unused disk is recreated at every start, because its image may have changed.
        writeFirstByte(DATA_DISK, 66);
        diskCopies.prepareForStart(
                spec(ROOT_DISK, DATA_DISK), NEXT_EPOCH.next(), HISTORY_WITH_ADDED_DISK);
        assertThat(firstByte(DATA_DISK)).isZero();

        // A disk that is marked as in use is kept, because a guest may have written to it.
        diskCopies.markInUse(VM);
        writeFirstByte(DATA_DISK, 66);
        diskCopies.prepareForStart(
                spec(ROOT_DISK, DATA_DISK), NEXT_EPOCH.next().next(), HISTORY_WITH_ADDED_DISK);
        assertThat(firstByte(DATA_DISK)).isEqualTo(66);
        assertThat(firstByte(ROOT_DISK)).isEqualTo(65);
    }

    @Test
    void doesNotRecreateMissingAddedDiskAfterUse() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        diskCopies.prepareForStart(spec(ROOT_DISK, DATA_DISK), NEXT_EPOCH, HISTORY_WITH_ADDED_DISK);
        diskCopies.markInUse(VM);
        Files.delete(diskCopies.paths().diskFile(VM, DATA_DISK));
        assertThatThrownBy(() ->
                        diskCopies.prepareForStart(
                                spec(ROOT_DISK, DATA_DISK), NEXT_EPOCH.next(), DiskHistory.HAS_RUN))
                .hasMessageContaining("web is damaged: disk 'b' is missing");
    }

    @Test
    void growsDiskAtNextStartAndKeepsData() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        var largerDisk = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 3);
        diskCopies.prepareForStart(spec(largerDisk), NEXT_EPOCH, DiskHistory.HAS_RUN);
        assertThat(diskCopies.paths().diskFile(VM, largerDisk)).hasSize(3 * MIB);
        assertThat(firstByte(largerDisk)).isEqualTo(65);
        // A disk never shrinks.
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH.next(), DiskHistory.HAS_RUN);
        assertThat(diskCopies.paths().diskFile(VM, largerDisk)).hasSize(3 * MIB);
    }

    /** The data disk was detached from the VM before this server became the sync target. */
    @Test
    void syncMergesLeftoverOverlaysOfDetachedDisk() throws IOException {
        diskCopies.prepareForSync(spec(ROOT_DISK, DATA_DISK), EPOCH, DiskHistory.HAS_RUN, true);
        writeBlock(diskCopies.paths().activeOverlay(VM, DATA_DISK, EPOCH), 0, 71);
        diskCopies.markSynced(VM, EPOCH);
        diskCopies.markOverlaysUnmerged(VM, EPOCH, List.of("a", "b"));
        diskCopies.prepareForSync(spec(ROOT_DISK), NEXT_EPOCH, DiskHistory.HAS_RUN, true);
        assertThat(firstByte(DATA_DISK)).isEqualTo(71);
    }

    /**
     * The first VM's disks are moved aside when a second VM with the same name starts. A third VM
     * then inherits them.
     */
    @Test
    void restoresInheritedDisksThatWereMovedAside() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH, RECREATED_VM_HISTORY);
        diskCopies.markInUse(VM);
        writeFirstByte(ROOT_DISK, 66);

        var inheritingHistory =
                new DiskHistory(
                        NEXT_EPOCH,
                        true,
                        List.of(new DiskHistory.EpochRange(Epoch.NONE, EPOCH)),
                        List.of(),
                        List.of(),
                        Optional.empty());
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH.next(), inheritingHistory);
        assertThat(firstByte(ROOT_DISK)).isEqualTo(65);
        assertThat(readByte(dir.resolve("data/legs/web.before-e10/a.raw"), 0)).isEqualTo(66);
        // The disks now belong to the inheriting VM, so another start keeps them.
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH.next().next(), inheritingHistory);
        assertThat(firstByte(ROOT_DISK)).isEqualTo(65);
    }

    /**
     * The directory "shop.before-e1.of-web" is left behind if the node crashes while transferring
     * the disks of "web" to the new VM "shop".
     */
    @ParameterizedTest
    @ValueSource(strings = {"web", "shop.before-e1.of-web"})
    void vmWithDifferentNameInheritsDisks(String directoryName) throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        diskCopies.markSynced(VM, EPOCH);
        var copiesRoot = dir.resolve("data/legs");
        if (!directoryName.equals("web")) {
            Files.move(copiesRoot.resolve("web"), copiesRoot.resolve(directoryName));
        }
        var newVmName = new VmName("shop");
        var orphanedDisks =
                new OrphanedDisks(
                        List.of(ROOT_DISK),
                        Set.of(),
                        List.of(new DiskHistory.EpochRange(Epoch.NONE, EPOCH)),
                        false);
        var spec = VmSpec.of(newVmName, 64).withDisks(List.of(ROOT_DISK));
        var firstEpoch = new Epoch(1);
        var history = DiskHistory.NONE.withDisksInheritedFrom(VM, orphanedDisks);
        if (directoryName.equals("web")) {
            assertThatThrownBy(() -> diskCopies.prepareForStart(spec, firstEpoch, history))
                    .hasMessageContaining("'web' is using the disks");
            OpenCopy.supersede(copiesRoot.resolve("web"));
        }
        diskCopies.prepareForStart(spec, firstEpoch, history);
        assertThat(readByte(diskCopies.paths().diskFile(newVmName, ROOT_DISK), 0)).isEqualTo(65);
        assertThat(copiesRoot.toFile().list()).containsExactly("shop");
        // The disks now belong to the new VM, and use its epochs.
        diskCopies.prepareForStart(spec, firstEpoch.next(), DiskHistory.HAS_RUN);
        diskCopies.prepareForSync(spec, firstEpoch.next().next(), DiskHistory.HAS_RUN, false);
    }

    @Test
    void inventoryListsFilesAndRemovesThemWithTheirMarkers() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH, RECREATED_VM_HISTORY);
        diskCopies.markInUse(VM);
        var inventory = new DiskCopyInventory(settings);

        var files = inventory.listAll();
        assertThat(files).extracting(DiskFile::movedAside).containsExactly(false, true);
        assertThat(files).allMatch(file -> file.vm().equals(VM) && file.complete());
        assertThat(files)
                .extracting(DiskFile::firstEpoch)
                .containsExactly(Optional.of(NEXT_EPOCH), Optional.of(EPOCH));

        inventory.remove(files.getLast());
        inventory.remove(files.getLast());
        assertThat(dir.resolve("data/legs").toFile().list()).containsExactly("web");
    }

    /** Another VM with the same name starts after the file is listed. */
    @Test
    void refusesToRemoveFileThatNowBelongsToAnotherVm() throws IOException {
        startAndWriteFirstByte(65, ROOT_DISK);
        var inventory = new DiskCopyInventory(settings);
        var staleEntry = inventory.listAll().getFirst();
        diskCopies.prepareForStart(spec(ROOT_DISK), NEXT_EPOCH, RECREATED_VM_HISTORY);
        assertThatThrownBy(() -> inventory.remove(staleEntry)).hasMessageContaining("another VM");
    }
}
