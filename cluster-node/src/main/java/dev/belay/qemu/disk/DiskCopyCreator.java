package dev.belay.qemu.disk;

import dev.belay.backup.BackgroundVerification;
import dev.belay.backup.BackupVerification;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes legs for a VM that starts here, from their images or empty, and enlarges them. Blocks. */
final class DiskCopyCreator {
    private static final Logger log = LoggerFactory.getLogger(DiskCopyCreator.class);

    private final DiskCopyPaths paths;
    private final DiskCopyMarkers markers;
    private final QemuImg qemuImg;
    private final ImportedDisks importedDisks;
    private final CopyMonitor monitor;

    DiskCopyCreator(
            DiskCopyPaths paths,
            DiskCopyMarkers markers,
            QemuImg qemuImg,
            ImportedDisks importedDisks,
            CopyMonitor monitor) {
        this.monitor = monitor;
        this.importedDisks = importedDisks;
        this.paths = paths;
        this.markers = markers;
        this.qemuImg = qemuImg;
    }

    /** All of a VM that never ran. */
    void createForFirstStart(VmName vm, Epoch epoch, List<DiskSpec> disks) throws IOException {
        markers.recordFirstEpoch(vm, epoch);
        // The VM may have had others by then.
        for (var staleDisk :
                markers.readMarker(vm)
                        .filter(marker -> marker.kind() == Marker.Kind.UNUSED)
                        .map(Marker::disks)
                        .orElse(List.of())) {
            Files.deleteIfExists(paths.copyFile(vm, staleDisk));
        }
        markers.writeMarker(
                vm, new Marker(Marker.Kind.UNUSED, epoch, disks.stream().map(DiskSpec::name).toList()));
        for (var disk : disks) {
            Files.deleteIfExists(paths.copyFile(vm, disk));
            create(vm, disk);
        }
    }

    /**
     * Those that a VM got later. What a guest may have written to stays as it is: one that ran for
     * a moment may not be known to have run.
     */
    void createAddedDisks(VmName vm, List<DiskSpec> disks) throws IOException {
        var unusedDiskNames = markers.unusedDisks(vm);
        var disksToCreate =
                disks.stream()
                        .filter(disk ->
                                unusedDiskNames.contains(disk.name()) || !Files.exists(paths.copyFile(vm, disk)))
                        .toList();
        if (disksToCreate.isEmpty()) {
            return;
        }
        markers.writeUnusedDisks(vm, disksToCreate.stream().map(DiskSpec::name).toList());
        for (var disk : disksToCreate) {
            Files.deleteIfExists(paths.copyFile(vm, disk));
            create(vm, disk);
        }
    }

    private void create(VmName vm, DiskSpec disk) throws IOException {
        var copyFile = paths.copyFile(vm, disk);
        // Whole or not at all: a copy that was cut short never gets the leg's name.
        var partialFile = DiskCopyPaths.partialFile(copyFile);
        Files.deleteIfExists(partialFile);
        if (disk.path().isPresent() && !importedDisks.tryLink(vm, disk, partialFile)) {
            var image = disk.path().get();
            qemuImg.requireComplete(disk);
            long bytes = qemuImg.dataBytes(disk, image);
            monitor.runWhenAdmitted(bytes, () -> copy(disk, image, bytes, partialFile));
        }
        enlarge(partialFile, disk);
        Files.move(partialFile, copyFile, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.directory(vm));
    }

    /**
     * Copies an image. If it is part of a backup, this server checks what it reads, however the VM
     * was created.
     */
    private void copy(DiskSpec disk, String image, long bytes, Path target) throws IOException {
        try (var verification =
                new BackgroundVerification(progress -> BackupVerification.verifyImage(Path.of(image), progress))) {
            qemuImg.copy(disk, image, bytes, target);
            var problem =
                    verification.await(verifiedBytes -> {
                        monitor.checkCanceled();
                        monitor.onProgress(verifiedBytes);
                    });
            if (problem.isPresent()) {

                throw new HypervisorException(
                        "The backup in %1$s is damaged: %2$s. Find an intact one with: belay vm backup verify %1$s"
                                .formatted(Path.of(image).getParent(), problem.get()),
                        true);
            }
        } catch (HypervisorException e) {
            Files.deleteIfExists(target);
            throw e;
        }
    }

    /** To what they shall have by now. None ever gets smaller. */
    void enlarge(VmName vm, List<DiskSpec> disks) throws IOException {
        for (var disk : disks) {
            var copyFile = paths.copyFile(vm, disk);
            if (Files.size(copyFile) < disk.sizeMiB() * QemuImg.MIB) {
                enlarge(copyFile, disk);
                log.info("{} was resized to {} MiB", copyFile, disk.sizeMiB());
            }
        }
    }

    private static void enlarge(Path copyFile, DiskSpec disk) throws IOException {
        long length = copyFile.toFile().length();
        DiskCopySpace.setLength(copyFile, disk, Math.max(length, disk.sizeMiB() * QemuImg.MIB));
        DurableFile.force(copyFile, StandardOpenOption.WRITE);
    }
}
