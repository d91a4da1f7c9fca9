package dev.belay.qemu.disk;

import dev.belay.backup.BackgroundVerification;
import dev.belay.backup.BackupVerification;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.image.SourceImage;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and enlarges the local copies of a VM's mirrored disks. A new copy is either empty or
 * initialized from a source image. A marker file lists the unused copies, meaning those that no
 * guest can have written to yet. All methods block.
 */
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

    /** Creates all disks of a VM that has never run. */
    void createForFirstStart(VmName vm, Epoch epoch, List<DiskSpec> disks) throws IOException {
        markers.recordFirstEpoch(vm, epoch);
        // Delete any unused disks from an earlier start attempt, which may have had a different
        // list of disks.
        for (var staleDisk :
                markers.readMarker(vm)
                        .filter(marker -> marker.kind() == Marker.Kind.UNUSED)
                        .map(Marker::disks)
                        .orElse(List.of())) {
            Files.deleteIfExists(paths.diskFile(vm, staleDisk));
        }
        markers.writeMarker(
                vm,
                new Marker(Marker.Kind.UNUSED, epoch, disks.stream().map(DiskSpec::name).toList()));
        for (var disk : disks) {
            Files.deleteIfExists(paths.diskFile(vm, disk));
            create(vm, disk);
        }
    }

    /**
     * Creates the disks that were added to an existing VM. An existing file is replaced only if it
     * is marked as unused. An unmarked file may hold guest data from a run that was too brief for
     * the cluster to record.
     */
    void createAddedDisks(VmName vm, List<DiskSpec> disks) throws IOException {
        var unusedDiskNames = markers.unusedDisks(vm);
        var disksToCreate =
                disks.stream()
                        .filter(disk ->
                                unusedDiskNames.contains(disk.name())
                                        || !Files.exists(paths.diskFile(vm, disk)))
                        .toList();
        if (disksToCreate.isEmpty()) {
            return;
        }
        markers.writeUnusedDisks(vm, disksToCreate.stream().map(DiskSpec::name).toList());
        for (var disk : disksToCreate) {
            Files.deleteIfExists(paths.diskFile(vm, disk));
            create(vm, disk);
        }
    }

    private void create(VmName vm, DiskSpec disk) throws IOException {
        var diskFile = paths.diskFile(vm, disk);
        ChangeMap.of(diskFile).delete();
        // Use a temporary name, so that an interrupted copy is never mistaken for the disk.
        var partialFile = DiskCopyPaths.partialFile(diskFile);
        Files.deleteIfExists(partialFile);
        if (disk.path().isPresent()
                && !importedDisks.tryLink(vm, disk, partialFile)
                && !tryClone(disk, partialFile)) {
            var image = disk.path().get();
            qemuImg.requireNotTruncated(disk);
            long dataBytes = qemuImg.dataBytes(disk, image);
            monitor.runWhenCopySlotIsFree(
                    dataBytes, () -> copyImage(disk, image, dataBytes, partialFile));
        }
        enlargeFile(partialFile, disk);
        Files.move(partialFile, diskFile, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.directory(vm));
    }

    /** Returns false if the image has to be copied instead. */
    private boolean tryClone(DiskSpec disk, Path target) throws IOException {
        var image =
                disk.path()
                        .filter(_ -> !disk.preallocate() && disk.format().equals("qcow2"))
                        .map(Path::of)
                        .flatMap(ClonedImage::find);
        if (image.isEmpty()) {
            return false;
        }
        try (var source = SourceImage.openBackup(image.get().file())) {
            new ClonedImage(source.file(), image.get().diskBytes())
                    .cloneTo(
                            target,
                            progress -> {
                                monitor.checkCanceled();
                                monitor.onProgress(progress);
                            });
            return true;
        } catch (IOException e) {
            log.info("{} is copied instead of cloned: {}", target, e.getMessage());
            Files.deleteIfExists(target);
            return false;
        }
    }

    /**
     * Copies an image. If the image is part of a backup, its checksums are verified in parallel.
     */
    private void copyImage(DiskSpec disk, String image, long dataBytes, Path target)
            throws IOException {
        try (var verification =
                new BackgroundVerification(
                        progress -> BackupVerification.verifyImage(Path.of(image), progress))) {
            qemuImg.copy(disk, image, dataBytes, target);
            var damage =
                    verification.await(verificationProgress -> {
                        monitor.checkCanceled();
                        monitor.onProgress(verificationProgress);
                    });
            if (damage.isPresent()) {

                throw new HypervisorException(
                        "The backup in %1$s is damaged: %2$s. Find an intact one with: belay vm backup verify %1$s"
                                .formatted(Path.of(image).getParent(), damage.get()),
                        true);
            }
        } catch (HypervisorException e) {
            Files.deleteIfExists(target);
            throw e;
        }
    }

    void enlarge(VmName vm, List<DiskSpec> disks) throws IOException {
        for (var disk : disks) {
            var diskFile = paths.diskFile(vm, disk);
            if (Files.size(diskFile) < disk.sizeMiB() * QemuImg.MIB) {
                // A failed start must not leave this change to look like another program's.
                ChangeMapSeal.delete(ChangeMap.of(diskFile));
                enlargeFile(diskFile, disk);
                log.info("{} was resized to {} MiB", diskFile, disk.sizeMiB());
            }
        }
    }

    private static void enlargeFile(Path diskFile, DiskSpec disk) throws IOException {
        long length = diskFile.toFile().length();
        DiskCopySpace.setLength(diskFile, disk, Math.max(length, disk.sizeMiB() * QemuImg.MIB));
        DurableFile.force(diskFile, StandardOpenOption.WRITE);
    }
}
