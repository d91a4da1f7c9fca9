package dev.belay.importer.disk;

import dev.belay.importer.disk.ImageChain.Layer;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.BlockMap;
import dev.belay.qemu.image.QemuImgCommand;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.DoubleConsumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.NullNode;

/**
 * Flattens a disk image and its parents into a raw file. QEMU converts the base layers. This class
 * then applies any Hyper-V or ESXi delta disks, which hold the changes made after a snapshot.
 */
final class ImageChainCopier {
    private final QemuSettings settings;
    private final ImportMonitor monitor;

    // Both lists are ordered from child to parent.
    private final List<Layer> deltas;
    private final List<Layer> baseLayers;

    private long compressedBytes;
    private long uncompressedBytes;

    private ImageChainCopier(QemuSettings settings, ImageChain chain, ImportMonitor monitor) {
        this.settings = settings;
        this.monitor = monitor;
        this.deltas = chain.layers().stream().takeWhile(Layer::isDelta).toList();
        this.baseLayers = chain.layers().subList(deltas.size(), chain.layers().size());
    }

    /**
     * Creates a copier and measures the data to copy. A truncated base layer is rejected, because
     * QEMU would silently read the missing data as zeros. A shortfall within {@link
     * BlockMap#truncationToleranceBytes} causes only a warning.
     */
    static ImageChainCopier prepare(
            QemuSettings settings,
            ImageChain chain,
            ImportMonitor monitor,
            Consumer<String> warningListener)
            throws IOException {
        var copier = new ImageChainCopier(settings, chain, monitor);
        copier.requireSuccess(
                BlockMap.forEachDataRange(
                        settings,
                        List.of(copier.qemuFilename()),
                        range -> copier.measureRange(range, warningListener),
                        _ -> monitor.checkNotAborted()));
        return copier;
    }

    private void measureRange(BlockMap.Range range, Consumer<String> warningListener) {
        if (range.compressed()) {
            compressedBytes += range.length();
            return;
        }
        uncompressedBytes += range.zero() ? 0 : range.length();
        var layer = baseLayers.get(range.depth());
        var extent = layer.extentAt(range.start());
        long missingBytes = range.fileEnd() - extent.offset() - extent.length();
        if (missingBytes > BlockMap.truncationToleranceBytes(layer.format())) {
            throw ImageChain.truncatedError(extent);
        }
        if (missingBytes > 0) {
            warningListener.accept(
                    "%s is %d bytes too short. The missing bytes were imported as zeros. Check that the original has the same length."
                            .formatted(extent.name(), missingBytes));
        }
    }

    long estimatedRawBytes() {
        // Cap the estimate at the size of the files, because QEMU reports even the unallocated
        // blocks of a VHDX as data.
        return compressedBytes
                + Math.min(uncompressedBytes, totalBytes(baseLayers))
                + totalBytes(deltas);
    }

    private static long totalBytes(List<Layer> layers) {
        return layers.stream().mapToLong(Layer::fileBytes).sum();
    }

    /** Returns a {@code json:} pseudo-filename that describes the base layers to QEMU. */
    private String qemuFilename() {
        JsonNode backing = NullNode.getInstance();
        for (var layer : baseLayers.reversed()) {
            backing = ImageChain.qemuOptions(layer.file(), layer.format()).set("backing", backing);
        }
        return "json:" + backing;
    }

    private void requireSuccess(Tool.Result result) {
        if (!result.isSuccess()) {
            throw ImageChain.unreadableError(baseLayers.getFirst().file(), result.errorMessage());
        }
    }

    void writeTo(Path target, DoubleConsumer progress) throws IOException {
        double totalWorkBytes = (double) Math.max(1, estimatedRawBytes());
        long baseBytes = estimatedRawBytes() - totalBytes(deltas);
        Files.createFile(target);
        var command =
                QemuImgCommand.convert(settings)
                        .withLowPriority()
                        .withoutSmallHoles(
                                estimatedRawBytes(),
                                baseLayers.getFirst().size(),
                                target.toFile().getUsableSpace() - ImportMonitor.RESERVED_BYTES)
                        .withDirectWrites(DiskFiles.supportsDirectIo(target))
                        .withArgs("-O", "raw", qemuFilename(), target.toString());
        requireSuccess(
                command.toTool()
                        .run(status ->
                                progress.accept(
                                        status.processedBytes(baseBytes) / totalWorkBytes)));
        long bytesDone = baseBytes;
        for (var delta : deltas.reversed()) {
            try (var writer = new RawDiskWriter(target, monitor)) {
                writer.setLength(delta.size());
                for (var offsetAndExtent : delta.extents().entrySet()) {
                    long bytesBefore = bytesDone;
                    var extent = offsetAndExtent.getValue();
                    applyDelta(
                            extent,
                            delta.format(),
                            (offset, data, length) ->
                                    writer.write(offsetAndExtent.getKey() + offset, data, length),
                            fraction ->
                                    progress.accept(
                                            (bytesBefore + fraction * extent.length())
                                                    / totalWorkBytes));
                    bytesDone += extent.length();
                }
            }
        }
    }

    private static void applyDelta(
            FileSlice extent, String format, VhdxReader.Sink sink, DoubleConsumer progress)
            throws IOException {
        try (var channel = FileChannel.open(extent.path())) {
            if (format.equals("vhdx")) {
                new VhdxReader(channel, extent.name()).copyChanges(sink, progress);
            } else {
                new EsxiDeltaReader(channel, extent.name()).copyChanges(sink, progress);
            }
        }
    }
}
