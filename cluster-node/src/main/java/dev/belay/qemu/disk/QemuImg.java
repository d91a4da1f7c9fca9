package dev.belay.qemu.disk;

import dev.belay.model.ByteProgress;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.ImageTruncationCheck;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.image.SourceImage;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/** Runs {@code qemu-img} to inspect, copy and merge disk files. All instance methods block. */
public final class QemuImg {
    public static final long MIB = 1024 * 1024;

    private final QemuSettings settings;
    private final ImageTruncationCheck truncationCheck;
    private final CopyMonitor monitor;

    public QemuImg(QemuSettings settings) {
        this(settings, CopyMonitor.NONE);
    }

    public QemuImg(QemuSettings settings, CopyMonitor monitor) {
        this.monitor = monitor;
        this.settings = settings;
        truncationCheck = new ImageTruncationCheck(settings);
    }

    /**
     * Returns the disk's size in bytes, which is the larger of its image's size and its specified
     * size.
     */
    public long sizeBytes(DiskSpec disk) {
        long imageBytes =
                disk.path()
                        .map(path -> querySource(disk, path, "info").path("virtual-size").asLong(0))
                        .orElse(0L);
        return Math.max(imageBytes, disk.sizeMiB() * MIB);
    }

    /** Returns the space that a raw file occupies on this server. */
    long allocatedBytes(String diskName, Path file) {
        var rawDisk = new DiskSpec(diskName, DiskKind.MIRRORED, Optional.empty(), "raw", 0);
        return query(rawDisk, file.toString(), "info").path("actual-size").asLong(0);
    }

    /** Returns the space that an uncompressed copy of a backup's image needs. */
    public long dataBytes(String disk, Path image) {
        try (var source = SourceImage.openBackup(image)) {
            return dataBytes(
                    new DiskSpec(disk, DiskKind.MIRRORED, Optional.empty(), "qcow2", 0),
                    source.qemuName());
        }
    }

    /**
     * Returns the amount of data in an image. The output format is given as qcow2, because {@code
     * qemu-img measure} excludes holes only for that format.
     */
    public long dataBytes(DiskSpec disk, String image) {
        return querySource(disk, image, "measure", "-O", "qcow2").path("required").asLong(0);
    }

    private JsonNode querySource(DiskSpec disk, String image, String... command) {
        try (var source = SourceImage.open(disk, image)) {
            return query(Tool.STALL_TIMEOUT, disk, image, source.qemuName(), command);
        }
    }

    void requireNotTruncated(DiskSpec disk) {
        truncationCheck.requireNotTruncated(disk);
    }

    /** Describes an image and each of its backing files, topmost first. */
    JsonNode backingChain(DiskSpec disk, String image) {
        return query(settings.timeout(), disk, image, image, "info", "--backing-chain");
    }

    private JsonNode query(DiskSpec disk, String image, String... command) {
        return query(Tool.STALL_TIMEOUT, disk, image, image, command);
    }

    private JsonNode query(
            Duration stallTimeout,
            DiskSpec disk,
            String image,
            String qemuName,
            String... command) {
        var tool =
                QemuImgCommand.of(settings, command)
                        .withArgs("-U", "--output=json", "-f", disk.format(), qemuName)
                        .toTool();
        var output =
                run("be read from " + image, disk.name(), tool.withStallTimeout(stallTimeout), 0);
        try {
            return StoredJson.MAPPER.readTree(output);
        } catch (JacksonException e) {
            throw new HypervisorException("qemu-img returned invalid output for " + image, true);
        }
    }

    /**
     * Copies an image into a new raw file. The file is deleted if the copy fails.
     *
     * @param neededBytes the image's {@link #dataBytes}
     */
    void copy(DiskSpec disk, String image, long neededBytes, Path target) throws IOException {
        // Do not fill the file system: other data is stored there too, most importantly the cluster
        // log.
        long freeBytes = Files.getFileStore(target.getParent()).getUsableSpace();
        if (neededBytes > freeBytes) {
            throw new HypervisorException(
                    "Disk '%s' needs %d MiB for a copy of %s, but %s has only %d MiB free. Nothing was copied. Free up space."
                            .formatted(
                                    disk.name(),
                                    neededBytes / MIB,
                                    image,
                                    target.getParent(),
                                    freeBytes / MIB),
                    true);
        }
        try (var source = SourceImage.open(disk, image)) {
            var convertCommand =
                    QemuImgCommand.convert(settings)
                            .withArgs("-W")
                            .withoutSmallHoles(neededBytes, sizeBytes(disk), freeBytes)
                            .withArgs("-f", disk.format(), "-O", "raw")
                            .withDirectWrites(DiskFiles.supportsDirectIo(Files.createFile(target)))
                            .withArgs(source.qemuName(), target.toString());
            run("be copied from " + image, disk.name(), convertCommand.toTool(), neededBytes);
        } catch (HypervisorException e) {
            Files.deleteIfExists(target);
            throw e;
        }
    }

    /**
     * Creates an empty overlay. The overlay refers to its backing file by a relative name, so the
     * two files can be moved together.
     *
     * @param backingFile a file in the overlay's directory
     */
    void createOverlay(DiskSpec disk, Path overlay, Path backingFile, String backingFormat) {
        var createCommand =
                QemuImgCommand.of(settings, "create", "-q", "-f", "qcow2")
                        .withArgs("-b", backingFile.getFileName().toString(), "-F", backingFormat)
                        .withArgs(overlay.toString());
        run("be set up with overlay " + overlay, disk.name(), createCommand.toTool(), 0);
    }

    /**
     * Throws unless the given backing file is the overlay's only dependency. A compromised QEMU
     * could point the overlay at any other file, which {@link #commit} would then overwrite as
     * root.
     */
    void requireOverlayOf(String diskName, Path overlay, Path backingFile, String backingFormat) {
        var info =
                query(
                        new DiskSpec(diskName, DiskKind.MIRRORED, Optional.empty(), "qcow2", 0),
                        overlay.toString(),
                        "info");
        var recordedBackingFile = info.path("backing-filename").asString("");
        if (!(recordedBackingFile.equals(backingFile.getFileName().toString())
                        || recordedBackingFile.equals(backingFile.toString()))
                || !info.path("backing-filename-format").asString("").equals(backingFormat)
                || info.at("/format-specific/data").has("data-file")) {
            throw new HypervisorException(
                    "Overlay %s of disk '%s' was altered: it must depend only on %s. It was not merged. Inspect it with qemu-img info."
                            .formatted(overlay, diskName, backingFile),
                    false);
        }
    }

    /** Merges an overlay into its backing file. */
    void commit(String diskName, Path overlay) {
        var commitCommand =
                QemuImgCommand.of(
                        settings, "commit", "-p", "-d", "-f", "qcow2", overlay.toString());
        run(
                "be merged with overlay " + overlay,
                diskName,
                commitCommand.toTool(),
                overlay.toFile().length());
    }

    /**
     * Runs the command and returns its output. Reports progress unless {@code totalBytes} is 0.
     *
     * @param errorPhrase completes the error message "Disk 'x' could not ..."
     */
    private String run(String errorPhrase, String diskName, Tool tool, long totalBytes) {
        Tool.Result result;
        try {
            result =
                    tool.run(status -> {
                        monitor.checkCanceled();
                        if (totalBytes > 0) {
                            monitor.onProgress(
                                    new ByteProgress(
                                            status.processedBytes(totalBytes), totalBytes));
                        }
                    });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    "Disk '"
                            + diskName
                            + "' could not "
                            + errorPhrase
                            + ": "
                            + result.errorMessage(),
                    true);
        }
        return result.output();
    }
}
