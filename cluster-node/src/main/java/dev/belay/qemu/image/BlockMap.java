package dev.belay.qemu.image;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** Streams the output of {@code qemu-img map}, which may have millions of ranges. Blocks. */
public final class BlockMap {
    private BlockMap() {}

    /**
     * A part of the disk that has data.
     *
     * @param depth the index in the chain of the image that has it
     * @param fileEnd where it ends in its file; 0 if QEMU does not say
     */
    public record Range(
            long start, long length, int depth, long fileEnd, boolean zero, boolean compressed) {}

    /** Returns by how many bytes an intact file may end before its data does. */
    public static long truncationTolerance(String format) {
        return switch (format) {
            case "vmdk", "vpc", "vdi" -> 0;
            // QEMU rounds the size up to whole sectors.
            case "raw" -> 511;
            // The last cluster need not be written to its end.
            default -> 64 * 1024;
        };
    }

    /** Passes each range to {@code rangeConsumer} on another thread. What that throws is passed on. */
    public static Tool.Result read(
            QemuSettings settings,
            List<String> imageArgs,
            Consumer<Range> rangeConsumer,
            Tool.Listener listener)
            throws IOException {
        return QemuImgCommand.of(settings, "map", "--output=json")
                .with(imageArgs.toArray(String[]::new))
                .toExtentReadingTool(extent -> {
                    if (extent.path("data").asBoolean()) {
                        rangeConsumer.accept(parse(extent));
                    }
                })
                .run(listener);
    }

    private static Range parse(JsonNode extent) {
        long length = extent.path("length").asLong();
        return new Range(
                extent.path("start").asLong(),
                length,
                extent.path("depth").asInt(),
                extent.has("offset") ? extent.path("offset").asLong() + length : 0,
                extent.path("zero").asBoolean(),
                extent.path("compressed").asBoolean());
    }
}
