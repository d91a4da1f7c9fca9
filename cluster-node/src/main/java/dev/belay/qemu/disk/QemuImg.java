package dev.belay.qemu.disk;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.ByteCount;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.ImageEnd;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/** What {@code qemu-img} does for legs. Each step fails with the disk's name. Blocks. */
public final class QemuImg {
    public static final long MIB = 1024 * 1024;

    /** Shorter runs of zeros are written, because each hole slows down later syncs. */
    private static final long SMALLEST_HOLE = MIB;

    /** The unit in which {@link #dataBytes} counts. */
    private static final long CLUSTER = 64 * 1024;

    private final QemuSettings settings;
    private final ImageEnd end;
    private final CopyWatch watch;

    public QemuImg(QemuSettings settings) {
        this(settings, CopyWatch.NONE);
    }

    public QemuImg(QemuSettings settings, CopyWatch watch) {
        this.watch = watch;
        this.settings = settings;
        end = new ImageEnd(settings);
    }

    /** In bytes: as large as its image, and as it shall be at least. */
    public long size(DiskSpec disk) {
        long image =
                disk.path()
                        .map(path -> told(disk, path, "info").path("virtual-size").asLong())
                        .orElse(0L);
        return Math.max(image, disk.sizeMiB() * MIB);
    }

    /** Bytes that a leg takes of this server's disk. */
    long used(String disk, Path leg) {
        var raw = new DiskSpec(disk, DiskKind.MIRRORED, Optional.empty(), "raw", 0);
        return told(raw, leg.toString(), "info").path("actual-size").asLong();
    }

    /** Returns the space that an uncompressed copy of a qcow2 image needs. */
    public long dataBytes(String disk, Path image) {
        return dataBytes(
                new DiskSpec(disk, DiskKind.MIRRORED, Optional.empty(), "qcow2", 0),
                image.toString());
    }

    /** Only a measurement for qcow2 leaves out the holes. */
    public long dataBytes(DiskSpec disk, String image) {
        return told(disk, image, "measure", "-O", "qcow2").path("required").asLong();
    }

    /** Fails if the disk's image is truncated. */
    void requireComplete(DiskSpec disk) {
        end.refuseCutOff(disk);
    }

    /** Describes an image and each of its backing files, topmost first. */
    JsonNode chain(DiskSpec disk, String image) {
        return told(settings.patience(), disk, image, "info", "--backing-chain");
    }

    private JsonNode told(DiskSpec disk, String image, String... command) {
        return told(Tool.STALL_LIMIT, disk, image, command);
    }

    private JsonNode told(Duration stallLimit, DiskSpec disk, String image, String... command) {
        var tool =
                QemuImgCommand.of(settings, command)
                        .with("-U", "--output=json", "-f", disk.format(), image)
                        .tool();
        var result = run("be read from " + image, disk.name(), tool.withStallLimit(stallLimit), 0);
        try {
            return StoredJson.MAPPER.readTree(result);
        } catch (JsonProcessingException e) {
            throw new HypervisorException("qemu-img returned invalid output for " + image, true);
        }
    }

    /**
     * Copies an image into a raw file, which is removed if that fails.
     *
     * @param needed the image's {@link #dataBytes}
     */
    void copy(DiskSpec disk, String image, long needed, Path to) throws IOException {
        // A full disk would hurt others, the journal's voter first of all.
        long free = Files.getFileStore(to.getParent()).getUsableSpace();
        if (needed > free) {
            throw new HypervisorException(
                    "Disk '%s' needs %d MiB for a copy of %s, but %s has only %d MiB free. Nothing was copied. Free up space."
                            .formatted(
                                    disk.name(), needed / MIB, image, to.getParent(), free / MIB),
                    true);
        }
        try {
            var convert =
                    QemuImgCommand.convert(settings)
                            .with("-W", "-S", Long.toString(smallestHole(needed, size(disk), free)))
                            .with("-f", disk.format(), "-O", "raw")
                            .directWrites(DiskFiles.bypassesCache(Files.createFile(to)))
                            .with(image, to.toString());
            run("be copied from " + image, disk.name(), convert.tool(), needed);
        } catch (HypervisorException e) {
            Files.deleteIfExists(to);
            throw e;
        }
    }

    /** Filling small holes takes space, so they are kept unless the worst case fits. */
    static long smallestHole(long dataBytes, long diskBytes, long freeBytes) {
        long worstCase = Math.min(diskBytes, dataBytes * (SMALLEST_HOLE / CLUSTER));
        return worstCase <= freeBytes ? SMALLEST_HOLE : CLUSTER;
    }

    /**
     * Makes an empty one that finds what is below it also when their folder is moved.
     *
     * @param below in the same folder
     */
    void overlay(DiskSpec disk, Path overlay, Path below, String format) {
        var create =
                QemuImgCommand.of(settings, "create", "-q", "-f", "qcow2")
                        .with("-b", below.getFileName().toString(), "-F", format)
                        .with(overlay.toString());
        run("be set up with overlay " + overlay, disk.name(), create.tool(), 0);
    }

    /**
     * Fails unless an overlay refers only to the file that it was created on. A compromised QEMU
     * could have named any other, which {@link #commit} would then overwrite as root.
     */
    void requireOverlayOf(String disk, Path overlay, Path below, String format) {
        var header =
                told(
                        new DiskSpec(disk, DiskKind.MIRRORED, Optional.empty(), "qcow2", 0),
                        overlay.toString(),
                        "info");
        var backing = header.path("backing-filename").asText();
        if (!(backing.equals(below.getFileName().toString()) || backing.equals(below.toString()))
                || !header.path("backing-filename-format").asText().equals(format)
                || header.at("/format-specific/data").has("data-file")) {
            throw new HypervisorException(
                    "Overlay %s of disk '%s' was altered: it must depend only on %s. It was not merged. Inspect it with qemu-img info."
                            .formatted(overlay, disk, below),
                    false);
        }
    }

    /** Writes an overlay into what is below it. */
    void commit(String disk, Path overlay) {
        var commit =
                QemuImgCommand.of(settings, "commit", "-p", "-d", "-f", "qcow2", overlay.toString());
        run("be merged with overlay " + overlay, disk, commit.tool(), overlay.toFile().length());
    }

    /** Reports progress unless {@code totalBytes} is 0. */
    private String run(String aim, String disk, Tool tool, long totalBytes) {
        Tool.Result result;
        try {
            result =
                    tool.run(status -> {
                        watch.check();
                        if (totalBytes > 0) {
                            watch.progress(new ByteCount(status.bytesOf(totalBytes), totalBytes));
                        }
                    });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (!result.ok()) {
            throw new HypervisorException(
                    "Disk '" + disk + "' could not " + aim + ": " + result.complaint(), true);
        }
        return result.output();
    }
}
