package dev.belay.foreign.disk;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import dev.belay.foreign.disk.ImageChain.Layer;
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

/** Flattens a chain into a raw file: QEMU converts its base, and then each delta is applied. */
final class ChainCopy {
    private final QemuSettings settings;
    private final Monitor monitor;

    // Both lists start with their topmost layer.
    private final List<Layer> deltas;
    private final List<Layer> base;

    private long compressed;
    private long plain;

    private ChainCopy(QemuSettings settings, ImageChain chain, Monitor monitor) {
        this.settings = settings;
        this.monitor = monitor;
        this.deltas = chain.layers().stream().takeWhile(Layer::isDelta).toList();
        this.base = chain.layers().subList(deltas.size(), chain.layers().size());
    }

    /** Measures a chain. Fails if a file ends before its data does, where QEMU would read zeros. */
    static ChainCopy prepare(
            QemuSettings settings, ImageChain chain, Monitor monitor, Consumer<String> warn)
            throws IOException {
        var copy = new ChainCopy(settings, chain, monitor);
        copy.require(
                BlockMap.read(
                        settings,
                        List.of(copy.qemuName()),
                        range -> copy.count(range, warn),
                        _ -> monitor.check()));
        return copy;
    }

    private void count(BlockMap.Range range, Consumer<String> warn) {
        if (range.compressed()) {
            compressed += range.length();
            return;
        }
        plain += range.zero() ? 0 : range.length();
        var layer = base.get(range.depth());
        var extent = layer.extentAt(range.start());
        long missing = range.fileEnd() - extent.offset() - extent.length();
        if (missing > BlockMap.slack(layer.format())) {
            throw ImageChain.truncated(extent);
        }
        if (missing > 0) {
            warn.accept(
                    "%s ends %d bytes early, which were imported as zeros. Check that the original has the same length."
                            .formatted(extent.name(), missing));
        }
    }

    /** Returns an estimate of the space that the raw disk takes. */
    long neededBytes() {
        // QEMU maps all of a VHDX as data.
        return compressed + Math.min(plain, bytes(base)) + bytes(deltas);
    }

    private static long bytes(List<Layer> layers) {
        return layers.stream().mapToLong(Layer::bytes).sum();
    }

    private String qemuName() {
        JsonNode below = NullNode.getInstance();
        for (var layer : base.reversed()) {
            below = ImageChain.options(layer.file(), layer.format()).set("backing", below);
        }
        return "json:" + below;
    }

    private void require(Tool.Result result) {
        if (!result.ok()) {
            throw ImageChain.unreadable(base.getFirst().file(), result.complaint());
        }
    }

    void writeTo(Path target, DoubleConsumer progress) throws IOException {
        double total = (double) Math.max(1, neededBytes());
        long baseBytes = neededBytes() - bytes(deltas);
        Files.createFile(target);
        var convert =
                QemuImgCommand.convert(settings)
                        .nice()
                        .withoutSmallHoles()
                        .directWrites(DiskFiles.bypassesCache(target))
                        .with("-O", "raw", qemuName(), target.toString());
        require(convert.tool().run(status -> progress.accept(status.bytesOf(baseBytes) / total)));
        long done = baseBytes;
        for (var delta : deltas.reversed()) {
            try (var raw = new RawFile(target, monitor)) {
                raw.setLength(delta.size());
                for (var extent : delta.extents().entrySet()) {
                    long before = done;
                    var file = extent.getValue();
                    apply(
                            file,
                            delta.format(),
                            (offset, data, length) ->
                                    raw.write(extent.getKey() + offset, data, length),
                            part -> progress.accept((before + part * file.length()) / total));
                    done += file.length();
                }
            }
        }
    }

    private static void apply(Slice file, String format, Vhdx.Sink sink, DoubleConsumer progress)
            throws IOException {
        try (var channel = FileChannel.open(file.file())) {
            if (format.equals("vhdx")) {
                new Vhdx(channel, file.name()).changes(sink, progress);
            } else {
                new EsxiDelta(channel, file.name()).changes(sink, progress);
            }
        }
    }
}
