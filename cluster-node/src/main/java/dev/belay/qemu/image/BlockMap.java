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
    public static long slack(String format) {
        return switch (format) {
            case "vmdk", "vpc", "vdi" -> 0;
            // QEMU rounds the size up to whole sectors.
            case "raw" -> 511;
            // The last cluster need not be written to its end.
            default -> 64 * 1024;
        };
    }

    /** Passes each range to {@code ranges} on another thread. What that throws is passed on. */
    public static Tool.Result read(
            QemuSettings settings,
            List<String> image,
            Consumer<Range> ranges,
            Tool.Listener listener)
            throws IOException {
        return QemuImgCommand.of(settings, "map", "--output=json")
                .with(image.toArray(String[]::new))
                .readingExtents(extent -> {
                    if (extent.path("data").asBoolean()) {
                        ranges.accept(parse(extent));
                    }
                })
                .run(listener);
    }

    private static Range parse(JsonNode range) {
        long length = range.path("length").asLong();
        return new Range(
                range.path("start").asLong(),
                length,
                range.path("depth").asInt(),
                range.has("offset") ? range.path("offset").asLong() + length : 0,
                range.path("zero").asBoolean(),
                range.path("compressed").asBoolean());
    }
}
