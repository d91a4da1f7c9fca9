package dev.belay.qemu.backup;

import dev.belay.os.FileHandle;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.image.SourceImage;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Map;
import java.util.function.LongConsumer;

/** Writes the compressed images of a backup with qemu-img. All methods block. */
final class BackupImages {
    /** The largest disk that qcow2's tables can address with 4 KiB clusters. */
    private static final long SMALL_CLUSTER_MAX_DISK_BYTES = 4L << 40;

    /** So many changes may be mostly holes, because a TRIM of free space counts as a write. */
    private static final long HOLE_SEARCH_THRESHOLD_BYTES = 8L << 30;

    private static final String ZSTD = "compression_type=zstd";

    private final QemuSettings settings;
    private final Runnable checkCanceled;

    /**
     * Creates the image writer.
     *
     * @param checkCanceled called several times a second; throws to cancel the work
     */
    BackupImages(QemuSettings settings, Runnable checkCanceled) {
        this.settings = settings;
        this.checkCanceled = checkCanceled;
    }

    DataMap readDataMap(RawDisk disk) throws IOException {
        return readDataMap(disk.jsonFileName(), "raw");
    }

    private DataMap readDataMap(String image, String format) throws IOException {
        var map = new DataMap();
        var command = qemuImg("map", "-U", "--output=json", "-f", format, image);
        run(command.toExtentReadingTool(map::add), _ -> {});
        return map;
    }

    void saveWholeDisk(RawDisk disk, DataMap dataMap, Path target, LongConsumer onBytesSaved)
            throws IOException {
        var convert =
                qemuImg("convert", "-p", "-U", "-c", "-o", ZSTD, "-t", "writeback")
                        .withArgs(
                                "-f", "raw", "-O", "qcow2", disk.jsonFileName(), target.toString());
        run(
                writing(target, convert),
                status -> onBytesSaved.accept(status.processedBytes(dataMap.dataBytes())));
    }

    /**
     * Saves only the blocks that differ from an earlier image.
     *
     * <p>This method creates an empty overlay of the disk and rebases the overlay onto the earlier
     * image. Rebasing compares the disk with that image, and copies the differences into the
     * overlay. A temporary {@link ChunkOverlayImage} makes the comparison skip chunks that are
     * empty in both.
     *
     * @param base the earlier image, in a directory beside the new one's
     * @return whether anything differs
     */
    boolean saveChanges(
            RawDisk disk, DataMap dataMap, Path base, Path target, LongConsumer onBytesSaved)
            throws IOException {
        var baseMap = readBaseMap(base);
        return saveDifferences(disk, dataMap, dataMap.union(baseMap), base, target, onBytesSaved)
                || baseMap.imageSize() != dataMap.imageSize();
    }

    /**
     * Works like {@link #saveChanges}, but reads only the chunks that were written since the
     * earlier image.
     */
    boolean saveTrackedChanges(
            RawDisk disk, DataMap changes, Path base, Path target, LongConsumer onBytesSaved)
            throws IOException {
        var chunks = changes.chunks();
        if (changes.dataBytes() > HOLE_SEARCH_THRESHOLD_BYTES) {
            chunks.and(readDataMap(disk).union(readBaseMap(base)));
        }
        return saveDifferences(disk, changes, chunks, base, target, onBytesSaved);
    }

    private DataMap readBaseMap(Path base) throws IOException {
        try (var earlierImage = SourceImage.openBackup(base)) {
            return readDataMap(earlierImage.qemuName(), "qcow2");
        }
    }

    private boolean saveDifferences(
            RawDisk disk,
            DataMap dataMap,
            BitSet chunksToCompare,
            Path base,
            Path target,
            LongConsumer onBytesSaved)
            throws IOException {
        var backingName = "../" + base.subpath(base.getNameCount() - 2, base.getNameCount());
        long bytesToCompare =
                Math.clamp(
                        (long) chunksToCompare.cardinality() << DataMap.CHUNK_BITS,
                        1,
                        dataMap.imageSize());
        try (var earlierImage = SourceImage.openBackup(base);
                var chunkOverlayFile = FileHandle.createInMemory()) {
            var source =
                    ChunkOverlayImage.write(
                            chunkOverlayFile.path(),
                            disk,
                            dataMap.imageSize(),
                            chunksToCompare,
                            earlierImage.qemuName());
            // Guests write 4 KiB blocks. With larger qcow2 clusters, unchanged neighboring blocks
            // would be saved too.
            var options =
                    ZSTD
                            + (dataMap.imageSize() <= SMALL_CLUSTER_MAX_DISK_BYTES
                                    ? ",cluster_size=4096"
                                    : "");
            var create =
                    qemuImg("create", "-q", "-f", "qcow2", "-o", options)
                            .withArgs(target.toString(), Long.toString(dataMap.imageSize()));
            run(writing(target, create), _ -> {});
            long emptyImageBytes = Files.size(target);
            var targetOnDisk =
                    "json:"
                            + StoredJson.MAPPER.writeValueAsString(
                                    Map.of(
                                            "driver",
                                            "qcow2",
                                            "file",
                                            Map.of("driver", "file", "filename", target.toString()),
                                            "backing",
                                            source));
            run(
                    writing(
                            target,
                            qemuImg(
                                            "rebase",
                                            "-p",
                                            "-c",
                                            "-t",
                                            "writeback",
                                            "-f",
                                            "qcow2",
                                            "-F",
                                            "qcow2")
                                    .withArgs("-b", earlierImage.qemuName(), targetOnDisk)),
                    status -> {
                        // qemu-img rebase reports progress as a fraction of the whole disk. Convert
                        // it to a fraction of the bytes to compare.
                        double fractionDone =
                                Math.min(
                                        1,
                                        (double) status.processedBytes(dataMap.imageSize())
                                                / bytesToCompare);
                        onBytesSaved.accept((long) (fractionDone * dataMap.dataBytes()));
                    });
            // The rebase has stored the temporary name of the earlier image.
            run(
                    writing(
                            target,
                            qemuImg("rebase", "-u", "-f", "qcow2", "-F", "qcow2")
                                    .withArgs("-b", backingName, target.toString())),
                    _ -> {});
            return Files.size(target) > emptyImageBytes;
        }
    }

    private QemuImgCommand qemuImg(String... arguments) {
        return QemuImgCommand.of(settings, arguments).withLowPriority();
    }

    /** Keeps the command from opening any file that the new image's header names (rule 50). */
    Tool writing(Path image, QemuImgCommand command) throws IOException {
        var library = settings.watchdog().resolveSibling("belay-header.so");
        // The dynamic linker would only warn.
        if (!Files.isReadable(library)) {
            throw new IOException(library + " is missing. Install Belay again");
        }
        return command.toTool()
                .withEnvironment(
                        Map.of(
                                "LD_PRELOAD",
                                library.toString(),
                                "BELAY_NEW_IMAGE",
                                image.toString()));
    }

    private void run(Tool tool, Tool.Listener listener) throws IOException {
        var result =
                tool.run(status -> {
                    checkCanceled.run();
                    listener.onProgress(status);
                });
        if (!result.isSuccess()) {
            // Report only the first line, because qemu-img repeats the error for each pending I/O
            // request.
            throw new HypervisorException(
                    "The disk could not be saved: "
                            + result.output()
                                    .strip()
                                    .lines()
                                    .findFirst()
                                    .orElseGet(result::errorMessage),
                    true);
        }
    }
}
