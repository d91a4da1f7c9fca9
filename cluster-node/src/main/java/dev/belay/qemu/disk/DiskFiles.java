package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.SparseFile;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageTruncationCheck;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Locates and prepares a VM's disk files on this server. Each instance of the VM has its own
 * number, the epoch. All methods that access files are blocking.
 */
public final class DiskFiles {
    private record BlockSize(Object fileKey, long bytes, TimeMark expiry) {}

    /**
     * Looking up a block size parses all mounts, and the disk's probe file needs it every second.
     */
    private static volatile @Nullable BlockSize lastBlockSize;

    private final QemuSettings settings;
    private final DiskCopyFiles diskCopies;
    private final CopyListener listener;

    public DiskFiles(QemuSettings settings) {
        this(settings, CopyListener.NONE);
    }

    public DiskFiles(QemuSettings settings, CopyListener listener) {
        this.settings = settings;
        this.listener = listener;
        this.diskCopies = new DiskCopyFiles(settings, CopyMonitor.NONE, listener);
    }

    public static Path overlayDirectory(Path disksDir) {
        return disksDir.resolve("ephemeral");
    }

    /**
     * Returns the path of the overlay file that receives an ephemeral disk's writes. The name
     * includes the epoch, so a new instance never shares the file with an old instance that is
     * still exiting.
     */
    static Path overlayFile(Path disksDir, VmName vm, DiskSpec disk, Epoch epoch) {
        return overlayDirectory(disksDir).resolve(vm + "-" + disk.name() + "." + epoch + ".qcow2");
    }

    public Path file(VmName vm, DiskSpec disk, Epoch epoch) {
        return switch (disk.kind()) {
            case EPHEMERAL -> overlayFile(settings.disksDir(), vm, disk, epoch);
            case MIRRORED -> diskCopies.paths().diskFile(vm, disk);
            case SHARED, LOCAL -> Path.of(disk.path().orElseThrow());
        };
    }

    public static String formatOf(DiskSpec disk) {
        return switch (disk.kind()) {
            case EPHEMERAL -> "qcow2";
            case MIRRORED -> "raw";
            case SHARED, LOCAL -> disk.format();
        };
    }

    public List<Path> ephemeralOverlays(VmSpec spec, Epoch epoch) {
        return spec.disks().stream()
                .filter(disk -> disk.kind() == DiskKind.EPHEMERAL)
                .map(disk -> overlayFile(settings.disksDir(), spec.name(), disk, epoch))
                .toList();
    }

    public void prepareForStart(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        prepareForStart(spec, epoch, history, CopyMonitor.NONE);
    }

    public void prepareForStart(VmSpec spec, Epoch epoch, DiskHistory history, CopyMonitor monitor)
            throws IOException {
        if (!history.hasVmRun()) {
            spec.disks().stream()
                    .filter(disk -> disk.kind() == DiskKind.EPHEMERAL)
                    .forEach(new ImageTruncationCheck(settings)::requireNotTruncated);
        }
        new DiskCopyFiles(settings, monitor, listener).prepareForStart(spec, epoch, history);
        createEphemeralOverlays(spec, epoch);
    }

    public void createEphemeralOverlays(VmSpec spec, Epoch epoch) throws IOException {
        for (var disk : spec.disks()) {
            if (disk.kind() == DiskKind.EPHEMERAL) {
                Files.createDirectories(overlayDirectory(settings.disksDir()));
                createOverlay(disk, overlayFile(settings.disksDir(), spec.name(), disk, epoch));
            }
        }
    }

    /**
     * Returns the indexes of the writable shared disks, which only one server may use at a time.
     */
    public static List<Integer> writableSharedDiskIndexes(VmSpec spec) {
        return diskIndexes(spec, DiskSpec::isWritableShared);
    }

    /**
     * Returns the indexes of the disks that a migration target cannot open until the migration has
     * completed.
     */
    public static List<Integer> indexesOpenedAfterMigration(VmSpec spec) {
        return diskIndexes(
                spec,
                disk ->
                        disk.kind() == DiskKind.SHARED
                                ? !disk.readOnly()
                                : disk.kind() == DiskKind.EPHEMERAL && disk.fastPath());
    }

    /**
     * Returns the indexes of the disks that a server can open while the VM runs on another server.
     */
    public static List<Integer> concurrentlyOpenableIndexes(VmSpec spec) {
        return diskIndexes(spec, disk -> disk.kind().isCreatedByBelay() || disk.readOnly());
    }

    /** Returns the indexes of the disks that a mirror lacks, and opens to receive a migration. */
    public static List<Integer> indexesAddedToMirror(VmSpec spec) {
        return concurrentlyOpenableIndexes(spec).stream()
                .filter(index -> !spec.mirroredDiskIndexes().contains(index))
                .toList();
    }

    public static List<Integer> indexesCopiedOnMigration(VmSpec spec) {
        return diskIndexes(spec, disk -> disk.kind().isCreatedByBelay());
    }

    private static List<Integer> diskIndexes(VmSpec spec, Predicate<DiskSpec> filter) {
        return IntStream.range(0, spec.disks().size())
                .filter(index -> filter.test(spec.disks().get(index)))
                .boxed()
                .toList();
    }

    /** Records that the guest may write to its disks from now on. */
    public void markInUse(ReplicaId replicaId) throws IOException {
        diskCopies.markInUse(replicaId.vm());
    }

    /**
     * Prepares the files into which a migration source copies the VM's disks.
     *
     * @return the epoch of the data that is already in the files, if it can serve as the base of an
     *     incremental sync
     */
    public Optional<Epoch> prepareMigrationTarget(VmSpec spec, Epoch epoch, DiskHistory history)
            throws IOException {
        var baseEpoch = diskCopies.prepareForSync(spec, epoch, history, false);
        createEphemeralOverlays(spec, epoch);
        return baseEpoch;
    }

    /**
     * Prepares the disk copies and overlays of a lockstep secondary.
     *
     * @return the base epoch, as for {@link #prepareMigrationTarget}
     */
    public Optional<Epoch> prepareSecondary(VmSpec spec, Epoch epoch, DiskHistory history)
            throws IOException {
        return diskCopies.prepareForSync(spec, epoch, history, true);
    }

    /**
     * Prepares the disk copies of a mirror, which runs no guest and therefore needs no overlays.
     */
    public Optional<Epoch> prepareMirror(VmSpec spec, Epoch epoch, DiskHistory history)
            throws IOException {
        return diskCopies.prepareForSync(spec, epoch, history, false);
    }

    private void createOverlay(DiskSpec disk, Path overlay) throws IOException {
        Files.deleteIfExists(overlay);
        var command = QemuImgCommand.of(settings, "create", "-q", "-f", "qcow2");
        disk.path().ifPresent(image -> command.withArgs("-b", image, "-F", disk.format()));
        command.withArgs(overlay.toString());
        if (disk.sizeMiB() > 0) {
            command.withArgs(disk.sizeMiB() + "M");
        }
        var result = command.run(settings.timeout());
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    "Disk '"
                            + disk.name()
                            + "' could not be created at "
                            + overlay
                            + ": "
                            + result.errorMessage(),
                    true);
        }
    }

    /**
     * Returns whether the file can be accessed with direct I/O. Some in-memory and overlay file
     * systems do not support it.
     */
    public static boolean supportsDirectIo(Path file) {
        try (var _ = FileChannel.open(file, StandardOpenOption.READ, ExtendedOpenOption.DIRECT)) {
            // Direct I/O is known to stall guests on ZFS.
            return !SparseFile.isOnZfs(file);
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /**
     * Returns whether Java's direct I/O accepts blocks of this size. Java requires a multiple of
     * the block size that the file system reports. ZFS reports its record size, which is much
     * larger than a normal block.
     */
    static boolean supportsDirectIoBlockSize(Path file, int blockBytes) {
        try {
            var key = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
            var known = lastBlockSize;
            if (known == null
                    || !Objects.equals(known.fileKey(), key)
                    || known.expiry().hasPassed()) {
                known =
                        new BlockSize(
                                key,
                                Files.getFileStore(file).getBlockSize(),
                                TimeMark.after(Duration.ofMinutes(1)));
                lastBlockSize = known;
            }
            return known.bytes() <= blockBytes;
        } catch (IOException e) {
            return false;
        }
    }
}
