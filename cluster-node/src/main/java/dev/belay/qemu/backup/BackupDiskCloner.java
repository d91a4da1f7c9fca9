package dev.belay.qemu.backup;

import dev.belay.backup.BackupWriter;
import dev.belay.job.ProgressStream;
import dev.belay.qemu.disk.BlockDevice;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.ClonedImage;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves a snapshot with reflinks. A running VM's disk is cloned in steps while the guest writes to
 * it, and the chunks that changed meanwhile are then corrected from the {@link DiskSnapshot}. All
 * methods block.
 */
record BackupDiskCloner(
        QemuSettings settings,
        BackupWriter writer,
        ProgressStream reporter,
        Runnable throwIfCanceled) {
    private static final Logger log = LoggerFactory.getLogger(BackupDiskCloner.class);
    private static final int READ_BYTES = 256 * 1024;

    /** Returns false if the disks have to be copied instead. */
    boolean tryRun(List<SourceDisk> sources) throws IOException {
        var disks = sources.stream().filter(disk -> !disk.spec().isFirmwareStorage()).toList();
        // A backup must not share blocks with its disk. Cloning would also void a preallocation.
        if (writer.snapshotName().isEmpty()
                || disks.isEmpty()
                || disks.stream()
                        .anyMatch(disk -> disk.spec().preallocate() || disk.changes().isEmpty())) {
            return false;
        }
        try {
            for (var disk : disks) {
                try (var image = writer.createImage(disk.spec().name())) {
                    cloneDisk(disk, image.path());
                }
            }
        } catch (IOException e) {
            log.info("{} is copied instead of cloned: {}", writer.finalPath(), e.getMessage());
            for (var disk : disks) {
                writer.deleteImage(disk.spec().name());
            }
            return false;
        }
        var images = new BackupImages(settings, throwIfCanceled);
        for (var disk : sources) {
            if (disks.contains(disk)) {
                writer.markCloned(disk.spec().name());
            } else {
                try (var image = writer.createImage(disk.spec().name())) {
                    images.saveWholeDisk(
                            disk.image(), images.readDataMap(disk.image()), image.path(), _ -> {});
                }
            }
        }
        return true;
    }

    private void cloneDisk(SourceDisk disk, Path target) throws IOException {
        var changes = disk.changes().orElseThrow();
        var diskFile = changes.map().diskFile();
        var image = new ClonedImage(target, Files.size(diskFile));
        image.cloneFrom(
                diskFile,
                progress -> {
                    throwIfCanceled.run();
                    reporter.reportBytes(
                            progress.percent() * BackupDiskCopier.COPY_PHASE_PERCENT / 100,
                            progress.doneBytes(),
                            progress.totalBytes());
                });
        if (disk.snapshot().isPresent()) {
            try (var snapshot = disk.snapshot().get().open()) {
                correct(image, changes.since(changes.point()), snapshot);
            }
        }
        image.writeMetadata();
    }

    /** Writes only what differs, so that the other blocks stay shared or sparse. */
    private void correct(ClonedImage image, ChunkSet chunks, BlockDevice snapshot)
            throws IOException {
        try (var file = new RandomAccessFile(image.file().toFile(), "rw")) {
            file.setLength(image.dataOffset() + image.diskBytes());
            for (var ranges = chunks.ranges().iterator(); ranges.hasNext(); ) {
                var range = ranges.next();
                for (long offset = range.from(); offset < range.end(); offset += READ_BYTES) {
                    throwIfCanceled.run();
                    var expected =
                            snapshot.read(offset, (int) Math.min(READ_BYTES, range.end() - offset));
                    var cloned = new byte[expected.length];
                    file.seek(image.dataOffset() + offset);
                    file.readFully(cloned);
                    if (!Arrays.equals(expected, cloned)) {
                        file.seek(image.dataOffset() + offset);
                        file.write(expected);
                    }
                }
            }
        }
    }
}
