package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.decision.DiskHistory;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.SparseFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageTruncationCheck;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The files under a replica's disks. Blocks. */
public final class DiskFiles {
    private final QemuSettings settings;
    private final DiskCopyFiles diskCopies;

    public DiskFiles(QemuSettings settings) {
        this.settings = settings;
        this.diskCopies = new DiskCopyFiles(settings);
    }

    public static Path overlayDirectory(Path disksDir) {
        return disksDir.resolve("ephemeral");
    }

    /** Carries the epoch: an old replica that dies slowly never shares a file with a new one. */
    static Path overlayFile(Path disksDir, VmName vm, DiskSpec disk, Epoch epoch) {
        return overlayDirectory(disksDir).resolve(vm + "-" + disk.name() + "." + epoch + ".qcow2");
    }

    public Path file(VmName vm, DiskSpec disk, Epoch epoch) {
        return switch (disk.kind()) {
            case EPHEMERAL -> overlayFile(settings.disksDir(), vm, disk, epoch);
            case MIRRORED -> diskCopies.paths().copyFile(vm, disk);
            case SHARED, LOCAL -> Path.of(disk.path().orElseThrow());
        };
    }

    public static String format(DiskSpec disk) {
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

    /** Makes the overlays and empty disks of this epoch, and legs ready. */
    public void prepare(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        prepare(spec, epoch, history, CopyMonitor.NONE);
    }

    /** Likewise, and lets the caller follow the copies and merges. */
    public void prepare(VmSpec spec, Epoch epoch, DiskHistory history, CopyMonitor monitor) throws IOException {
        if (!history.hasRun()) {
            spec.disks().stream()
                    .filter(disk -> disk.kind() == DiskKind.EPHEMERAL)
                    .forEach(new ImageTruncationCheck(settings)::requireComplete);
        }
        new DiskCopyFiles(settings, monitor).prepareForStart(spec, epoch, history);
        createEphemeralOverlays(spec, epoch);
    }

    private void createEphemeralOverlays(VmSpec spec, Epoch epoch) throws IOException {
        for (var disk : spec.disks()) {
            if (disk.kind() == DiskKind.EPHEMERAL) {
                Files.createDirectories(overlayDirectory(settings.disksDir()));
                createOverlay(disk, overlayFile(settings.disksDir(), spec.name(), disk, epoch));
            }
        }
    }

    /** Numbers of those that servers reach together, and only one may use. */
    public static List<Integer> writableSharedIndexes(VmSpec spec) {
        return indexes(spec, disk -> disk.kind() == DiskKind.SHARED && !disk.readOnly());
    }

    /** Numbers of disks that a migration target's QEMU can open only once the guest has arrived. */
    public static List<Integer> openedAfterMigrationIndexes(VmSpec spec) {
        return indexes(
                spec,
                disk ->
                        disk.kind() == DiskKind.SHARED
                                ? !disk.readOnly()
                                : disk.kind() == DiskKind.EPHEMERAL && disk.fastPath());
    }

    /** Numbers of disks that a server can open while the VM runs on another one. */
    public static List<Integer> concurrentlyOpenableIndexes(VmSpec spec) {
        return indexes(spec, disk -> disk.kind().isMade() || disk.readOnly());
    }

    /** Numbers of disks that another server gets with the VM. */
    public static List<Integer> copiedOnMigrationIndexes(VmSpec spec) {
        return indexes(spec, disk -> disk.kind().isMade());
    }

    private static List<Integer> indexes(VmSpec spec, Predicate<DiskSpec> filter) {
        return IntStream.range(0, spec.disks().size())
                .filter(index -> filter.test(spec.disks().get(index)))
                .boxed()
                .toList();
    }

    /** From here on the guest may write to them. */
    public void markInUse(RunRight runRight) throws IOException {
        diskCopies.markInUse(runRight.vm());
    }

    /** Sizes of the {@link #openedAfterMigrationIndexes} disks in bytes, by their numbers. */
    public Map<Integer, Long> sizesOfDisksOpenedAfterMigration(VmSpec spec) {
        var qemuImg = new QemuImg(settings);
        return openedAfterMigrationIndexes(spec).stream()
                .collect(Collectors.toMap(index -> index, index -> qemuImg.size(spec.disks().get(index))));
    }

    /**
     * Makes what the other server of a VM that runs fills, before this one goes on with it.
     *
     * @return as of {@link DiskCopyFiles#prepareForSync}
     */
    public Optional<Epoch> prepareMigrationTarget(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        var baseEpoch = diskCopies.prepareForSync(spec, epoch, history, false);
        createEphemeralOverlays(spec, epoch);
        return baseEpoch;
    }

    /**
     * Makes what the second of a pair needs: legs, which its primary fills.
     *
     * @return as of {@link DiskCopyFiles#prepareForSync}
     */
    public Optional<Epoch> prepareSecondary(VmSpec spec, Epoch epoch, DiskHistory history)
            throws IOException {
        return diskCopies.prepareForSync(spec, epoch, history, true);
    }

    /** Makes what a mirror needs: likewise, but no guest of its own will write. */
    public Optional<Epoch> prepareMirror(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        return diskCopies.prepareForSync(spec, epoch, history, false);
    }

    private void createOverlay(DiskSpec disk, Path overlay) throws IOException {
        Files.deleteIfExists(overlay);
        var command = QemuImgCommand.of(settings, "create", "-q", "-f", "qcow2");
        disk.path().ifPresent(image -> command.with("-b", image, "-F", disk.format()));
        command.with(overlay.toString());
        if (disk.sizeMiB() > 0) {
            command.with(disk.sizeMiB() + "M");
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
     * Whether the file system can bypass the page cache; some in-memory ones and overlays cannot.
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
     * Whether Java can do the same with blocks of this size. It wants multiples of what the file
     * system calls a block, and ZFS calls a whole record that.
     */
    static boolean supportsDirectIoBlockSize(Path file, int bytes) {
        try {
            return Files.getFileStore(file).getBlockSize() <= bytes;
        } catch (IOException e) {
            return false;
        }
    }
}
