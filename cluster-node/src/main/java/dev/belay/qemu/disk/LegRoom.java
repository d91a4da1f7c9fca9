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
public final class LegRoom {
    private static final long KIB = 1024;

    /** Preallocation leaves this much for thin disks. */
    private static final long SPARE = KIB * QemuImg.MIB;

    private final LegPaths paths;
    private final QemuImg images;

    public LegRoom(QemuSettings settings) {
        paths = new LegPaths(settings);
        images = new QemuImg(settings);
    }

    /** Whether there can be room for a disk. */
    public sealed interface Room {}

    public record Enough() implements Room {}

    /** There is, until the guest has written much. */
    public record Little(String why) implements Room {}

    /** There never can be. */
    public record None(String why) implements Room {}

    /** Looks at what there is in all: what is free may change until the disk is made. */
    public Room of(VmName vm, DiskSpec disk) throws IOException {
        long size = images.size(disk);
        var scarce =
                tooFullToReserve(
                        images,
                        paths.leg(vm, disk),
                        Files.createDirectories(paths.root()),
                        disk,
                        size);
        if (scarce.isPresent()) {
            return new None(scarce.get());
        }
        if (paths.leg(vm, disk).toFile().length() >= size) {
            return new Enough();
        }
        var folder = Files.createDirectories(paths.root());
        var full = DiskSensor.full(folder);
        if (full.isPresent()) {
            return new None(
                    "Disk '%s' cannot be stored in %s: %s"
                            .formatted(disk.name(), folder, full.get()));
        }
        var tooLarge = tooLarge(folder, disk, size);
        if (tooLarge.isPresent()) {
            return new None(tooLarge.get());
        }
        long all = Files.getFileStore(folder).getTotalSpace();
        if (size <= all) {
            return new Enough();
        }
        long data = disk.path().map(image -> images.used(disk.name(), Path.of(image))).orElse(0L);
        return data > all
                ? new None(
                        "The image for disk '%s' contains %s of data, but the file system at %s has a capacity of only %s. Store the disks on a larger file system."
                                .formatted(disk.name(), amount(data), folder, amount(all)))
                : new Little(
                        "Disk '%s' can grow to %s, but the file system at %s has a capacity of only %s. The VM is paused if the file system fills up"
                                .formatted(disk.name(), amount(size), folder, amount(all)));
    }

    /**
     * Tells why a backup does not fit now. The disks of a VM that it replaces stay, so their space
     * does not count.
     */
    public Optional<String> tooFullToRestore(VmSpec spec) {
        long needed =
                spec.disks().stream()
                        .filter(disk -> disk.kind() == DiskKind.MIRRORED && disk.sizeMiB() > 0)
                        .flatMap(disk -> disk.path().stream())
                        .map(image -> new BackupDirectory(Path.of(image).resolveSibling("")))
                        .distinct()
                        .mapToLong(BackupDirectory::restoredBytes)
                        .sum();
        long free = needed == 0 ? 0 : paths.root().toFile().getUsableSpace();
        return Optional.of(
                        "The backup needs %s in %s, but only %s are free. Free up space; belay vm disks lists orphaned disks."
                                .formatted(amount(needed), paths.root(), amount(free)))
                .filter(_ -> needed > free);
    }

    /** Reserves the disk's space if it asks for that. Returns why it does not fit. */
    static Optional<String> reserve(QemuImg images, Path leg, DiskSpec disk) throws IOException {
        var scarce = tooFullToReserve(images, leg, leg.resolveSibling(""), disk, Files.size(leg));
        if (disk.preallocate()
                && scarce.isEmpty()
                && !SparseFile.allocate(leg, 0, Files.size(leg))) {
            return Optional.of(
                    "The file system of %s does not support preallocation.".formatted(leg));
        }
        return scarce;
    }

    private static Optional<String> tooFullToReserve(
            QemuImg images, Path leg, Path directory, DiskSpec disk, long size) throws IOException {
        if (!disk.preallocate()) {
            return Optional.empty();
        }
        long needed = size - (Files.exists(leg) ? images.used(disk.name(), leg) : 0);
        long free = Files.getFileStore(directory).getUsableSpace();
        return needed <= Math.max(0, free - SPARE)
                ? Optional.empty()
                : Optional.of(
                        "Preallocating disk '%s' needs %s and 1 GiB to spare in %s, but only %s are free. Free up space or remove preallocate."
                                .formatted(disk.name(), amount(needed), directory, amount(free)));
    }

    /** Makes a file as long as a disk, with nothing in what is new of it. */
    static void setLength(Path file, DiskSpec disk, long length) throws IOException {
        try (var open = new RandomAccessFile(file.toFile(), "rw")) {
            open.setLength(length);
        } catch (IOException e) {
            var why = tooLarge(file.resolveSibling(""), disk, length);
            if (why.isPresent()) {
                throw new HypervisorException(why.get(), true);
            }
            throw e;
        }
    }

    private static Optional<String> tooLarge(Path folder, DiskSpec disk, long size)
            throws IOException {
        long most = largestFile(folder, size);
        return most < size
                ? Optional.of(
                        "Disk '%s' is %s, but the file system at %s has a maximum file size of %s. Reduce the disk size (sizeMiB is in MiB) or store the disks on another file system, such as XFS."
                                .formatted(disk.name(), amount(size), folder, amount(most)))
                : Optional.empty();
    }

    /** The largest file that can be made there, in bytes, or {@code wished} if that can. */
    private static long largestFile(Path folder, long wished) throws IOException {
        var file = Files.createTempFile(folder, ".size", "");
        try (var probe = new RandomAccessFile(file.toFile(), "rw")) {
            if (canHave(probe, wished)) {
                return wished;
            }
            if (!canHave(probe, 1)) {
                // Something else is wrong there, and the disk's sensor tells it.
                return wished;
            }
            long most = 0;
            for (long step = Long.highestOneBit(wished); step >= QemuImg.MIB; step /= 2) {
                most += canHave(probe, most + step) ? step : 0;
            }
            return most;
        } finally {
            Files.delete(file);
        }
    }

    private static boolean canHave(RandomAccessFile file, long length) {
        try {
            file.setLength(length);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static String amount(long bytes) {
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
