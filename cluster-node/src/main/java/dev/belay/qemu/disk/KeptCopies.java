package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps what a sync must not destroy (safety rule 47). Each bad copy, and each set of overwritten
 * sectors, gets a directory beside the VM's own. Its note says what it is. It records no first
 * epoch, so no VM owns it, and {@code belay vm disks} can remove it. All methods block.
 */
final class KeptCopies {
    private static final Logger log = LoggerFactory.getLogger(KeptCopies.class);

    static final String NOTE_FILE = "README";
    static final String RANGES_SUFFIX = ".ranges";

    private static final int MAX_NOTE_LENGTH = 500;
    private static final long MAX_SPARE_BYTES = 1L << 30;

    private final DiskCopyPaths paths;
    private final QemuImg qemuImg;
    private final String server;

    KeptCopies(DiskCopyPaths paths, QemuImg qemuImg, String server) {
        this.server = server;
        this.paths = paths;
        this.qemuImg = qemuImg;
    }

    /**
     * Moves disks out of the VM's directory, with any overlays that hold their latest writes.
     *
     * @param cause completes the sentence "The copy ..."
     */
    Path setAside(VmName vm, Epoch epoch, List<String> disks, String cause) throws IOException {
        var directory =
                create(
                        paths.keptDirectory(vm, epoch, "bad"),
                        "Set aside, because the copy of VM '%s' %s\n\nTo use it after all:\n1. Stop the VM. Unless all its disks are here, let the rebuild finish first.\n2. Delete %s/mark.json, if it exists.\n3. Move the files from here to %3$s.\n4. Run: belay vm start %1$s --copy-on %4$s\n"
                                .formatted(vm, cause, paths.directory(vm), server));
        var unmerged =
                DiskCopyMarkers.readMarker(paths.directory(vm))
                        .filter(marker -> marker.kind() == Marker.Kind.UNMERGED_OVERLAY);
        if (unmerged.isPresent()) {
            // Without it, a start from the returned files would discard their overlays.
            DiskCopyMarkers.writeMarker(
                    directory,
                    new Marker(
                            unmerged.get().kind(),
                            unmerged.get().epoch(),
                            unmerged.get().disks().stream().filter(disks::contains).toList()));
        }
        for (var disk : disks) {
            var diskFile = paths.diskFile(vm, disk);
            var files = new ArrayList<>(DiskCopyPaths.overlays(paths.directory(vm), disk));
            files.addFirst(diskFile);
            ChangeMap.of(diskFile).delete();
            for (var file : files) {
                Files.move(
                        file,
                        directory.resolve(file.getFileName()),
                        StandardCopyOption.ATOMIC_MOVE);
            }
        }
        DurableFile.force(directory);
        DurableFile.force(paths.directory(vm));
        log.warn("The copy of {} {}. Its disks {} were moved to {}", vm, cause, disks, directory);
        return directory;
    }

    static Path create(Path directory, String note) throws IOException {
        DurableFile.write(directory.resolve(NOTE_FILE), note);
        DurableFile.force(directory.resolveSibling(""));
        return directory;
    }

    /** Returns what the directory holds, or empty if this class did not create it. */
    static Optional<String> readNote(Path directory) throws IOException {
        var file = directory.resolve(NOTE_FILE);
        if (!DiskCopyPaths.isKeptDirectory(directory) || !Files.exists(file)) {
            return Optional.empty();
        }
        try (var in = Files.newInputStream(file)) {
            return new String(in.readNBytes(MAX_NOTE_LENGTH), UTF_8).lines().findFirst();
        }
    }

    /** Deletes what describes a removed disk, and the note with the last one. */
    static void onDiskRemoved(Path directory, String disk) throws IOException {
        if (DiskCopyPaths.isKeptDirectory(directory)) {
            Files.deleteIfExists(directory.resolve(disk + RANGES_SUFFIX));
            if (DiskCopyPaths.diskNames(directory).isEmpty()) {
                Files.deleteIfExists(directory.resolve(NOTE_FILE));
            }
        }
    }

    /**
     * Throws unless the disks can be rebuilt beside their kept files. A sync that fills the file
     * system would pause the server's other VMs.
     */
    void requireRoomToRebuild(VmName vm, List<String> disks) throws IOException {
        var kept =
                paths.setAsideDirectories(vm).stream()
                        .filter(DiskCopyPaths::isKeptDirectory)
                        .toList();
        long neededBytes = 0;
        for (var disk : kept.isEmpty() ? List.<String>of() : disks) {
            long keptBytes =
                    kept.stream()
                            .mapToLong(directory ->
                                    allocatedBytes(disk, DiskCopyPaths.diskFile(directory, disk)))
                            .max()
                            .orElse(0);
            neededBytes += Math.max(0, keptBytes - allocatedBytes(disk, paths.diskFile(vm, disk)));
        }
        if (neededBytes > 0 && !hasRoom(paths.root(), neededBytes)) {
            throw new HypervisorException(
                    "Rebuilding the copy of %1$s needs about %2$d MiB in %3$s, beside the files that were set aside. Free up space, or list and remove those files: belay vm disks %1$s"
                            .formatted(vm, Math.ceilDiv(neededBytes, QemuImg.MIB), paths.root()),
                    true);
        }
    }

    private long allocatedBytes(String disk, Path file) {
        return file.toFile().length() == 0 ? 0 : qemuImg.allocatedBytes(disk, file);
    }

    /** Leaves some space for the thin disks of running VMs. */
    static boolean hasRoom(Path directory, long bytes) {
        var file = directory.toFile();
        return bytes + Math.min(MAX_SPARE_BYTES, file.getTotalSpace() / 20)
                <= file.getUsableSpace();
    }
}
