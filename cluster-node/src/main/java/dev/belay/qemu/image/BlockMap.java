package dev.belay.qemu.image;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;

/** Streams the output of {@code qemu-img map}, which may have millions of ranges. */
public final class BlockMap {
    private BlockMap() {}

    /**
     * A byte range of the disk that contains data.
     *
     * @param depth which image in the backing chain holds the data; 0 is the top image
     * @param fileEnd the data's end offset in the image file, or 0 if QEMU does not report it
     */
    public record Range(
            long start, long length, int depth, long fileEnd, boolean zero, boolean compressed) {}

    /**
     * Returns the number of bytes by which {@link Range#fileEnd} may exceed the file's length.
     * Beyond that, the file counts as truncated.
     */
    public static long truncationToleranceBytes(String format) {
        return switch (format) {
            case "vmdk", "vpc", "vdi" -> 0;
            // QEMU rounds the size up to whole sectors.
            case "raw" -> 511;
            // The image's last cluster may be only partly written.
            default -> 64 * 1024;
        };
    }

    /**
     * Passes each range to the consumer, which runs on another thread. Blocks until all ranges have
     * been read, and rethrows any exception from the consumer.
     */
    public static Tool.Result forEachDataRange(
            QemuSettings settings,
            List<String> imageArgs,
            Consumer<Range> rangeConsumer,
            Tool.Listener listener)
            throws IOException {
        return QemuImgCommand.of(settings, "map", "--output=json")
                .withArgs(imageArgs.toArray(String[]::new))
                .toExtentReadingTool(extent -> {
                    if (extent.path("data").asBoolean(false)) {
                        rangeConsumer.accept(toRange(extent));
                    }
                })
                .run(listener);
    }

    private static Range toRange(JsonNode extent) {
        long length = extent.path("length").asLong(0);
        return new Range(
                extent.path("start").asLong(0),
                length,
                extent.path("depth").asInt(0),
                extent.has("offset") ? extent.path("offset").asLong(0) + length : 0,
                extent.path("zero").asBoolean(false),
                extent.path("compressed").asBoolean(false));
    }
}
