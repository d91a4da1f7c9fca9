package dev.belay.qemu.disk;

import dev.belay.backup.BackupDirectory;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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
 * Compares a mirrored disk with the file system that is to hold it, as a file of the disk's size.
 * Such a file takes room only for what was written to it, so a disk may be larger than what is
 * free. Blocks.
 */
public final class DiskCopySpace {
    private static final long KIB = 1024;

    /** Preallocation leaves this much for thin disks. */
    private static final long SPARE_BYTES = KIB * QemuImg.MIB;

    private final DiskCopyPaths paths;
    private final QemuImg qemuImg;

    public DiskCopySpace(QemuSettings settings) {
        paths = new DiskCopyPaths(settings);
        qemuImg = new QemuImg(settings);
    }

    /** Whether there can be room for a disk. */
    public sealed interface CapacityResult {}

    public record Sufficient() implements CapacityResult {}

    /** There is, until the guest has written much. */
    public record Overcommitted(String reason) implements CapacityResult {}

    /** There never can be. */
    public record Insufficient(String reason) implements CapacityResult {}

    /** Looks at what there is in all: what is free may change until the disk is made. */
    public CapacityResult checkCapacity(VmName vm, DiskSpec disk) throws IOException {
        long size = qemuImg.size(disk);
        var shortage =
                preallocationProblem(
                        qemuImg,
                        paths.copyFile(vm, disk),
                        Files.createDirectories(paths.root()),
                        disk,
                        size);
        if (shortage.isPresent()) {
            return new Insufficient(shortage.get());
        }
        if (paths.copyFile(vm, disk).toFile().length() >= size) {
            return new Sufficient();
        }
        var directory = Files.createDirectories(paths.root());
        var spaceProblem = DiskSensor.spaceProblem(directory);
        if (spaceProblem.isPresent()) {
            return new Insufficient(
                    "Disk '%s' cannot be stored in %s: %s"
                            .formatted(disk.name(), directory, spaceProblem.get()));
        }
        var fileSizeProblem = fileSizeProblem(directory, disk, size);
        if (fileSizeProblem.isPresent()) {
            return new Insufficient(fileSizeProblem.get());
        }
        long totalBytes = Files.getFileStore(directory).getTotalSpace();
        if (size <= totalBytes) {
            return new Sufficient();
        }
        long dataBytes = disk.path().map(image -> qemuImg.allocatedBytes(disk.name(), Path.of(image))).orElse(0L);
        return dataBytes > totalBytes
                ? new Insufficient(
                        "The image for disk '%s' contains %s of data, but the file system at %s has a capacity of only %s. Store the disks on a larger file system."
                                .formatted(disk.name(), formatSize(dataBytes), directory, formatSize(totalBytes)))
                : new Overcommitted(
                        "Disk '%s' can grow to %s, but the file system at %s has a capacity of only %s. The VM is paused if the file system fills up"
                                .formatted(disk.name(), formatSize(size), directory, formatSize(totalBytes)));
    }

    /**
     * Tells why a backup does not fit now. The disks of a VM that it replaces stay, so their space
     * does not count.
     */
    public Optional<String> restoreProblem(VmSpec spec) {
        long neededBytes =
                spec.disks().stream()
                        .filter(disk -> disk.kind() == DiskKind.MIRRORED && disk.sizeMiB() > 0)
                        .flatMap(disk -> disk.path().stream())
                        .map(image -> new BackupDirectory(Path.of(image).resolveSibling("")))
                        .distinct()
                        .mapToLong(BackupDirectory::restoredBytes)
                        .sum();
        long freeBytes = neededBytes == 0 ? 0 : paths.root().toFile().getUsableSpace();
        return Optional.of(
                        "The backup needs %s in %s, but only %s are free. Free up space; belay vm disks lists orphaned disks."
                                .formatted(formatSize(neededBytes), paths.root(), formatSize(freeBytes)))
                .filter(_ -> neededBytes > freeBytes);
    }

    /** Reserves the disk's space if it asks for that. Returns why it does not fit. */
    static Optional<String> preallocate(QemuImg qemuImg, Path copyFile, DiskSpec disk) throws IOException {
        var shortage = preallocationProblem(qemuImg, copyFile, copyFile.resolveSibling(""), disk, Files.size(copyFile));
        if (disk.preallocate()
                && shortage.isEmpty()
                && !SparseFile.allocate(copyFile, 0, Files.size(copyFile))) {
            return Optional.of(
                    "The file system of %s does not support preallocation.".formatted(copyFile));
        }
        return shortage;
    }

    private static Optional<String> preallocationProblem(
            QemuImg qemuImg, Path copyFile, Path directory, DiskSpec disk, long size) throws IOException {
        if (!disk.preallocate()) {
            return Optional.empty();
        }
        long neededBytes = size - (Files.exists(copyFile) ? qemuImg.allocatedBytes(disk.name(), copyFile) : 0);
        long freeBytes = Files.getFileStore(directory).getUsableSpace();
        return neededBytes <= Math.max(0, freeBytes - SPARE_BYTES)
                ? Optional.empty()
                : Optional.of(
                        "Preallocating disk '%s' needs %s and 1 GiB to spare in %s, but only %s are free. Free up space or remove preallocate."
                                .formatted(disk.name(), formatSize(neededBytes), directory, formatSize(freeBytes)));
    }

    /** Makes a file as long as a disk, with nothing in what is new of it. */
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

    private static Optional<String> fileSizeProblem(Path directory, DiskSpec disk, long size)
            throws IOException {
        long maxBytes = probeMaxFileSize(directory, size);
        return maxBytes < size
                ? Optional.of(
                        "Disk '%s' is %s, but the file system at %s has a maximum file size of %s. Reduce the disk size (sizeMiB is in MiB) or store the disks on another file system, such as XFS."
                                .formatted(disk.name(), formatSize(size), directory, formatSize(maxBytes)))
                : Optional.empty();
    }

    /** The largest file that can be made there, in bytes, or {@code requestedBytes} if that can. */
    private static long probeMaxFileSize(Path directory, long requestedBytes) throws IOException {
        var file = Files.createTempFile(directory, ".size", "");
        try (var probe = new RandomAccessFile(file.toFile(), "rw")) {
            if (trySetLength(probe, requestedBytes)) {
                return requestedBytes;
            }
            if (!trySetLength(probe, 1)) {
                // Something else is wrong there, and the disk's sensor tells it.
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
        var unit = 0;
        while (amount >= KIB && unit < 2) {
            amount /= KIB;
            unit++;
        }
        return String.format(Locale.ROOT, "%.1f", Math.floor(10 * amount) / 10).replace(".0", "")
                + " "
                + "MGT".charAt(unit)
                + "iB";
    }
}
