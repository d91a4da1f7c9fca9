package dev.belay.qemu.disk;

import dev.belay.decision.replica.CopyStamp;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskFile;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists and removes this server's copies of mirrored disks. This includes orphaned copies, whose
 * directory may have been set aside (renamed).
 *
 * <p>Successive VMs can have the same name. Their directories are distinguished by the epoch (run
 * number) in which each directory was first used. All methods block.
 */
public final class DiskCopyInventory {
    private static final Logger log = LoggerFactory.getLogger(DiskCopyInventory.class);

    private final DiskCopyPaths paths;
    private final QemuImg qemuImg;
    private final CopyStamps stamps;

    public DiskCopyInventory(QemuSettings settings) {
        paths = new DiskCopyPaths(settings);
        qemuImg = new QemuImg(settings);
        stamps = new CopyStamps(settings);
    }

    public List<DiskFile> listAll() throws IOException {
        var files = new ArrayList<DiskFile>();
        for (var directory : paths.directories()) {
            paths.vmOf(directory).ifPresent(vm -> files.addAll(listDirectory(directory, vm)));
        }
        return files;
    }

    /**
     * Returns a warning for each old disk that a new VM could reuse. Such a disk was left by a VM
     * of the same name while this server belonged to another cluster. The current cluster has no
     * record of which server has the newest copy, so the operator has to choose.
     */
    public List<String> previousClusterWarnings(VmSpec spec) throws IOException {
        var vm = spec.name();
        var warnings = new ArrayList<String>();
        var blankDiskNames =
                spec.disks().stream()
                        .filter(disk -> disk.kind() == DiskKind.MIRRORED && disk.path().isEmpty())
                        .map(DiskSpec::name)
                        .toList();
        for (var directory :
                Files.exists(paths.directory(vm))
                        ? List.<Path>of()
                        : paths.setAsideDirectories(vm)) {
            if (paths.isFromPreviousCluster(vm, directory)) {
                for (var disk : DiskCopyPaths.diskNames(directory)) {
                    if (blankDiskNames.contains(disk)) {
                        warnings.add(reuseHint(vm, directory, disk));
                    }
                }
            }
        }
        return warnings;
    }

    private static String reuseHint(VmName vm, Path directory, String diskName) throws IOException {
        var copyFile = DiskCopyPaths.diskFile(directory, diskName);
        return "The VM starts with new disks. VM '%s' from a previous cluster left its disk '%s' at %s, last modified %s%s. To reuse that disk, find the newest version across all servers and specify a copy of it as the disk's image"
                .formatted(
                        vm,
                        diskName,
                        copyFile,
                        lastModified(copyFile),
                        isComplete(DiskCopyMarkers.readMarker(directory), diskName)
                                ? ""
                                : " (incomplete)");
    }

    private static Instant lastModified(Path copyFile) throws IOException {
        return Files.getLastModifiedTime(copyFile).toInstant().truncatedTo(ChronoUnit.SECONDS);
    }

    /**
     * Returns false if the directory's marker file flags the disk as unfinished. An {@code UNUSED}
     * marker is ignored: it means only that no guest has used the disk yet.
     */
    private static boolean isComplete(Optional<Marker> marker, String diskName) {
        return marker.filter(existingMarker -> existingMarker.kind() != Marker.Kind.UNUSED)
                .filter(existingMarker -> existingMarker.disks().contains(diskName))
                .isEmpty();
    }

    private static boolean isShortened(Path directory, String disk) throws IOException {
        return Files.size(DiskCopyPaths.diskFile(directory, disk))
                < CopyStamps.lastKnown(directory, CopyStamps.read(directory), disk)
                        .map(CopyStamp.FileIdentity::size)
                        .orElse(1L);
    }

    /**
     * Lists the copies in one directory. An error is only logged, so that the other directories are
     * still listed.
     */
    private List<DiskFile> listDirectory(Path directory, VmName vm) {
        var files = new ArrayList<DiskFile>();
        try {
            var firstEpoch = DiskCopyMarkers.firstEpoch(directory);
            var marker = DiskCopyMarkers.readMarker(directory);
            var intactDisks = IntactDisks.in(directory);
            // Belay 0.4.0 could not receive it.
            var note = KeptCopies.readNote(directory).filter(_ -> stamps.counters().isEnabled());
            for (var diskName : DiskCopyPaths.diskNames(directory).stream().sorted().toList()) {
                var copyFile = DiskCopyPaths.diskFile(directory, diskName);
                files.add(
                        new DiskFile(
                                vm,
                                diskName,
                                copyFile.toString(),
                                !directory.equals(paths.directory(vm)),
                                firstEpoch,
                                mebibytes(Files.size(copyFile)),
                                mebibytes(qemuImg.allocatedBytes(diskName, copyFile)),
                                lastModified(copyFile),
                                (isComplete(marker, diskName) || intactDisks.contains(diskName))
                                        && !isShortened(directory, diskName)
                                        && !Files.exists(
                                                directory.resolve(
                                                        diskName + KeptCopies.RANGES_SUFFIX)),
                                note));
            }
        } catch (IOException | HypervisorException e) {
            log.warn("Cannot scan {}", directory, e);
        }
        return files;
    }

    private static int mebibytes(long bytes) {
        return (int) Math.min(Integer.MAX_VALUE, (bytes + QemuImg.MIB - 1) / QemuImg.MIB);
    }

    /**
     * Removes the copy if it still exists. If it was the last copy in its directory, the metadata
     * is removed too.
     *
     * @throws HypervisorException if the file now belongs to another VM
     */
    public void remove(DiskFile file) throws IOException {
        var directory =
                file.movedAside()
                        ? paths.setAsideDirectories(file.vm()).stream()
                                .filter(candidate -> file.path().startsWith(candidate + "/"))
                                .findFirst()
                                .orElse(paths.directory(file.vm()))
                        : paths.directory(file.vm());
        var copyFile = DiskCopyPaths.diskFile(directory, file.disk());
        if (!copyFile.toString().equals(file.path()) || !Files.exists(copyFile)) {
            return;
        }
        if (!DiskCopyMarkers.firstEpoch(directory).equals(file.firstEpoch())) {
            throw new HypervisorException(
                    copyFile + " now belongs to another VM. Nothing was removed.", false);
        }
        for (var overlay : DiskCopyPaths.overlays(directory, file.disk())) {
            Files.deleteIfExists(overlay);
        }
        ChangeMap.of(copyFile).delete();
        deleteWithoutWaiting(copyFile);
        stamps.forget(directory, file.disk());
        KeptCopies.onDiskRemoved(directory, file.disk());
        log.warn("{} was removed at an operator's request", copyFile);
        if (DiskCopyPaths.diskNames(directory).isEmpty()) {
            DiskCopyPaths.removeMetadata(directory);
        }
        DurableFile.force(paths.root());
    }

    /**
     * Deletes the file while holding it open, then closes it in the background. The file system
     * frees the space only on that close, which can take minutes.
     */
    private static void deleteWithoutWaiting(Path file) throws IOException {
        var channel = FileChannel.open(file);
        try {
            Files.delete(file);
        } finally {
            Threads.daemon("free " + file.getFileName())
                    .start(() -> {
                        try {
                            channel.close();
                        } catch (IOException e) {
                            log.warn("Could not free the space of {}", file, e);
                        }
                    });
        }
    }
}
