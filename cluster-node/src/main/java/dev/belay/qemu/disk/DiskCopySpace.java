package dev.belay.qemu.disk;

import dev.belay.backup.BackupDirectory;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.SparseFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;

/**
 * Checks and reserves space for this server's copies of mirrored disks. A copy is either
 * preallocated or thin (a sparse file). A thin disk may be larger than the free space. All methods
 * block.
 */
public final class DiskCopySpace {
    private static final long KIB = 1024;

    /** Preallocation leaves this much space free for thin disks. */
    private static final long SPARE_BYTES = KIB * QemuImg.MIB;

    private final DiskCopyPaths paths;
    private final QemuImg qemuImg;

    public DiskCopySpace(QemuSettings settings) {
        paths = new DiskCopyPaths(settings);
        qemuImg = new QemuImg(settings);
    }

    public sealed interface CapacityResult {}

    public record Sufficient() implements CapacityResult {}

    /** The disk fits for now, but can outgrow the file system. */
    public record Overcommitted(String reason) implements CapacityResult {}

    public record Insufficient(String reason) implements CapacityResult {}

    /**
     * Checks whether the disk fits. A thin disk is compared with the file system's total capacity,
     * because the free space may change before the disk is created.
     */
    public CapacityResult checkCapacity(VmName vm, DiskSpec disk) throws IOException {
        long sizeBytes = qemuImg.sizeBytes(disk);
        var preallocationProblem =
                preallocationProblem(
                        qemuImg,
                        paths.diskFile(vm, disk),
                        Files.createDirectories(paths.root()),
                        disk,
                        sizeBytes);
        if (preallocationProblem.isPresent()) {
            return new Insufficient(preallocationProblem.get());
        }
        if (paths.diskFile(vm, disk).toFile().length() >= sizeBytes) {
            return new Sufficient();
        }
        var directory = Files.createDirectories(paths.root());
        var spaceProblem = DiskSensor.findSpaceProblem(directory);
        if (spaceProblem.isPresent()) {
            return new Insufficient(
                    "Disk '%s' cannot be stored in %s: %s"
                            .formatted(disk.name(), directory, spaceProblem.get()));
        }
        var fileSizeProblem = fileSizeProblem(directory, disk, sizeBytes);
        if (fileSizeProblem.isPresent()) {
            return new Insufficient(fileSizeProblem.get());
        }
        long totalBytes = Files.getFileStore(directory).getTotalSpace();
        if (sizeBytes <= totalBytes) {
            return new Sufficient();
        }
        long dataBytes =
                disk.path()
                        .map(image -> qemuImg.allocatedBytes(disk.name(), Path.of(image)))
                        .orElse(0L);
        return dataBytes > totalBytes
                ? new Insufficient(
                        "The image for disk '%s' contains %s of data, but the file system at %s has a capacity of only %s. Store the disks on a larger file system."
                                .formatted(
                                        disk.name(),
                                        formatSize(dataBytes),
                                        directory,
                                        formatSize(totalBytes)))
                : new Overcommitted(
                        "Disk '%s' can grow to %s, but the file system at %s has a capacity of only %s. The VM is paused if the file system fills up"
                                .formatted(
                                        disk.name(),
                                        formatSize(sizeBytes),
                                        directory,
                                        formatSize(totalBytes)));
    }

    /**
     * Returns an error message if there is not enough free space to restore the VM's disks from
     * their backup. A restore keeps the old disks, so it cannot reuse their space.
     */
    public Optional<String> spaceProblemForRestore(VmSpec spec) {
        long neededBytes =
                spec.disks().stream()
                        .filter(disk -> disk.kind() == DiskKind.MIRRORED && disk.sizeMiB() > 0)
                        .flatMap(disk -> disk.path().stream())
                        .map(image -> new BackupDirectory(Path.of(image).resolveSibling("")))
                        .distinct()
                        .mapToLong(BackupDirectory::restoredSizeBytes)
                        .sum();
        long freeBytes = neededBytes == 0 ? 0 : paths.root().toFile().getUsableSpace();
        return Optional.of(
                        "The backup needs %s in %s, but only %s are free. Free up space; belay vm disks lists orphaned disks."
                                .formatted(
                                        formatSize(neededBytes),
                                        paths.root(),
                                        formatSize(freeBytes)))
                .filter(_ -> neededBytes > freeBytes);
    }

    /** Returns an error message if preallocation fails. */
    static Optional<String> preallocateIfRequested(QemuImg qemuImg, Path diskFile, DiskSpec disk)
            throws IOException {
        var preallocationProblem =
                preallocationProblem(
                        qemuImg, diskFile, diskFile.resolveSibling(""), disk, Files.size(diskFile));
        if (disk.preallocate()
                && preallocationProblem.isEmpty()
                && !SparseFile.allocate(diskFile, 0, Files.size(diskFile))) {
            return Optional.of(
                    "The file system of %s does not support preallocation.".formatted(diskFile));
        }
        return preallocationProblem;
    }

    private static Optional<String> preallocationProblem(
            QemuImg qemuImg, Path diskFile, Path directory, DiskSpec disk, long sizeBytes)
            throws IOException {
        if (!disk.preallocate()) {
            return Optional.empty();
        }
        long neededBytes =
                sizeBytes
                        - (Files.exists(diskFile)
                                ? qemuImg.allocatedBytes(disk.name(), diskFile)
                                : 0);
        long freeBytes = Files.getFileStore(directory).getUsableSpace();
        return neededBytes <= Math.max(0, freeBytes - SPARE_BYTES)
                ? Optional.empty()
                : Optional.of(
                        "Preallocating disk '%s' needs %s and 1 GiB to spare in %s, but only %s are free. Free up space or remove the disk's preallocate setting."
                                .formatted(
                                        disk.name(),
                                        formatSize(neededBytes),
                                        directory,
                                        formatSize(freeBytes)));
    }

    /** Sets the file's length, leaving any added range as a hole. */
    static void setLength(Path file, DiskSpec disk, long length) throws IOException {
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(length);
        } catch (IOException e) {
            var reason = fileSizeProblem(file.resolveSibling(""), disk, length);
            if (reason.isPresent()) {
                throw new HypervisorException(reason.get(), true);
            }
            throw e;
        }
    }

    private static Optional<String> fileSizeProblem(Path directory, DiskSpec disk, long sizeBytes)
            throws IOException {
        long maxBytes = probeMaxFileSize(directory, sizeBytes);
        return maxBytes < sizeBytes
                ? Optional.of(
                        "Disk '%s' is %s, but the file system at %s has a maximum file size of %s. Reduce the disk size (sizeMiB is in MiB) or store the disks on another file system, such as XFS."
                                .formatted(
                                        disk.name(),
                                        formatSize(sizeBytes),
                                        directory,
                                        formatSize(maxBytes)))
                : Optional.empty();
    }

    /** Returns the largest file size that the directory supports, capped at the requested size. */
    private static long probeMaxFileSize(Path directory, long requestedBytes) throws IOException {
        var file = Files.createTempFile(directory, ".size", "");
        try (var probe = new RandomAccessFile(file.toFile(), "rw")) {
            if (trySetLength(probe, requestedBytes)) {
                return requestedBytes;
            }
            if (!trySetLength(probe, 1)) {
                // Even a one-byte file cannot be created, so the size is not the problem. {@link
                // DiskSensor} reports such failures.
                return requestedBytes;
            }
            long maxBytes = 0;
            for (long step = Long.highestOneBit(requestedBytes); step >= QemuImg.MIB; step /= 2) {
                maxBytes += trySetLength(probe, maxBytes + step) ? step : 0;
            }
            return maxBytes;
        } finally {
            Files.delete(file);
        }
    }

    private static boolean trySetLength(RandomAccessFile file, long length) {
        try {
            file.setLength(length);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static String formatSize(long bytes) {
        double amount = (double) bytes / QemuImg.MIB;
        var unitIndex = 0;
        while (amount >= KIB && unitIndex < 2) {
            amount /= KIB;
            unitIndex++;
        }
        return String.format(Locale.ROOT, "%.1f", Math.floor(10 * amount) / 10).replace(".0", "")
                + " "
                + "MGT".charAt(unitIndex)
                + "iB";
    }
}
