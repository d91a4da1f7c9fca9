package dev.belay.qemu.storage;

import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.image.SourceImage;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.SharedDiskCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries out a {@link SharedDiskCopy}, for a restore or an import. All methods block. */
public final class SharedDiskWriter {
    private static final Logger log = LoggerFactory.getLogger(SharedDiskWriter.class);
    private static final int BLANK_BYTES = 1024 * 1024;

    private final QemuSettings settings;
    private final SharedDiskCopy copy;
    private final ProgressJob job;
    private final DiskSpec source;

    private SharedDiskWriter(QemuSettings settings, SharedDiskCopy copy, ProgressJob job) {
        this.settings = settings;
        this.copy = copy;
        this.job = job;
        source = new DiskSpec("source", DiskKind.MIRRORED, copy.image(), copy.imageFormat(), 0);
    }

    public static ProgressJob createJob(
            QemuSettings settings, BulkQueue queue, SharedDiskCopy copy) {
        return new ProgressJob(
                "write " + copy.target(),
                job -> {
                    write(settings, queue, copy, job);
                    job.send(ProgressLine.succeeded(Map.of()));
                });
    }

    /** Makes the copy as a part of another job. */
    public static void write(
            QemuSettings settings, BulkQueue queue, SharedDiskCopy copy, ProgressJob job) {
        try {
            new SharedDiskWriter(settings, copy, job).run(queue);
        } catch (IOException | HypervisorException e) {
            throw new HypervisorException(
                    "Cannot write %s on %s. %s"
                            .formatted(copy.target(), settings.serverName(), e.getMessage()),
                    false);
        }
    }

    private void run(BulkQueue queue) throws IOException {
        var storage = DiskStorage.at(settings, copy.target());
        requireUnused(storage);
        if (copy.image().isEmpty()) {
            return;
        }
        long dataBytes = new QemuImg(settings).dataBytes(source, copy.image().get());
        try (var _ =
                queue.acquireIfLarge(
                        dataBytes, BulkQueue.Urgency.START, 0, "disk copies", job::reportWaiting)) {
            requireUnused(storage);
            switch (storage) {
                case FileStorage(_, var file) -> writeFile(file, dataBytes);
                case CephStorage ceph -> writeCephImage(ceph, dataBytes);
                case LunStorage lun -> writeLun(lun, dataBytes);
                case DeviceStorage _ -> throw unsupportedDevice();
            }
        }
    }

    private void requireUnused(DiskStorage storage) throws IOException {
        var obstacle =
                switch (storage) {
                    case FileStorage file -> findObstacle(file);
                    case CephStorage ceph ->
                            ceph.client().findStatus().map(_ -> "It exists already.");
                    case LunStorage lun -> findObstacle(lun);
                    case DeviceStorage _ -> throw unsupportedDevice();
                };
        if (obstacle.isPresent()) {
            throw new HypervisorException(obstacle.get(), false);
        }
    }

    private static HypervisorException unsupportedDevice() {
        return new HypervisorException("Choose a directory, a Ceph pool or lun:WWID.", false);
    }

    private Optional<String> findObstacle(FileStorage storage) throws IOException {
        var directory = storage.file().resolveSibling("");
        if (Files.exists(storage.file(), LinkOption.NOFOLLOW_LINKS)) {
            return Optional.of("It exists already.");
        }
        if (!Files.isDirectory(directory) || !Files.isWritable(directory)) {
            return storage.findMissingMount()
                    .or(() -> Optional.of(directory + " is not a writable directory."));
        }
        var hazard =
                copy.acceptsUnsafeMount()
                        ? Optional.<String>empty()
                        : storage.findMountHazard(directory);
        return hazard.or(storage::findMissingMount);
    }

    private Optional<String> findObstacle(LunStorage lun) throws IOException {
        var otherUser = lun.findOtherUser();
        if (otherUser.isPresent()) {
            return otherUser;
        }
        var device = lun.device();
        if (!new ReservationTool(device).read().keys().isEmpty()) {
            return Optional.of(
                    "The LUN is or was a VM's disk. Choose a blank one, or clear its reservation if nothing needs that disk.");
        }
        long neededBytes = Math.max(copy.plannedBytes(), new QemuImg(settings).sizeBytes(source));
        if (neededBytes > device.sizeBytes()) {
            return Optional.of(
                    "The LUN has %d MiB, but the disk has %d MiB. Choose a larger LUN."
                            .formatted(
                                    device.sizeBytes() / QemuImg.MIB,
                                    Math.ceilDiv(neededBytes, QemuImg.MIB)));
        }
        try (var input = Files.newInputStream(device.path())) {
            var start = input.readNBytes(BLANK_BYTES);
            return Arrays.equals(start, new byte[start.length])
                    ? Optional.empty()
                    : Optional.of(
                            "The LUN holds data. Choose a blank one, or erase its first MiB if nothing needs that data.");
        }
    }

    /** The file gets its name only when it is complete. */
    private void writeFile(Path file, long dataBytes) throws IOException {
        long freeBytes = Files.getFileStore(file.resolveSibling("")).getUsableSpace();
        if (dataBytes > freeBytes) {
            throw new HypervisorException(
                    "It needs %d MiB, but only %d MiB are free."
                            .formatted(dataBytes / QemuImg.MIB, freeBytes / QemuImg.MIB),
                    false);
        }
        var partial = Files.createFile(Path.of(file + ".partial"));
        try {
            convert(
                    QemuImgCommand.convert(settings)
                            .withDirectWrites(DiskFiles.supportsDirectIo(partial)),
                    partial.toString(),
                    dataBytes);
            DurableFile.force(partial);
            Files.move(partial, file);
            DurableFile.force(file.resolveSibling(""));
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    private void writeCephImage(CephStorage storage, long dataBytes) throws IOException {
        storage.client().create(new QemuImg(settings).sizeBytes(source));
        try {
            convert(existingTarget().withArgs("--target-is-zero"), fileName(storage), dataBytes);
        } catch (IOException | RuntimeException e) {
            // A canceled job is interrupted, which would also cancel the removal.
            Thread.interrupted();
            try {
                storage.client().status().watchers().forEach(storage.client()::evict);
                storage.client().remove();
            } catch (HypervisorException removalFailure) {
                log.warn("The incomplete image {} is left over", storage, removalFailure);
            }
            throw e;
        }
    }

    /** The reservation keeps VMs and other copies away, and stays if this server fails. */
    private void writeLun(LunStorage storage, long dataBytes) throws IOException {
        var writer = Writer.stranger();
        var obstacle = storage.exclude(writer);
        if (obstacle.isPresent()) {
            throw new HypervisorException(obstacle.get(), false);
        }
        try {
            convert(existingTarget(), fileName(storage), dataBytes);
        } finally {
            Thread.interrupted();
            storage.release(writer);
        }
    }

    private QemuImgCommand existingTarget() {
        return QemuImgCommand.convert(settings).withArgs("-n").withDirectWrites(true);
    }

    private static String fileName(DiskStorage storage) {
        return "json:" + StoredJson.MAPPER.writeValueAsString(Map.of("file", storage.node()));
    }

    private void convert(QemuImgCommand command, String target, long dataBytes) throws IOException {
        try (var image = SourceImage.open(source, copy.image().orElseThrow())) {
            var result =
                    command.withLowPriority()
                            .withArgs("-W", "-f", source.format(), "-O", "raw")
                            .withArgs(image.qemuName(), target)
                            .toTool()
                            .run(progress ->
                                    job.reportBytes(progress.processedBytes(dataBytes), dataBytes));
            if (!result.isSuccess()) {
                throw new HypervisorException(result.errorMessage(), false);
            }
        }
    }
}
