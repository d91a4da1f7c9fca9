package dev.belay.qemu.disk;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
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
        var command = new ArrayList<>(List.of(settings.img().toString(), "map", "--output=json"));
        command.addAll(image);
        return Tool.of(command).withOutput(output -> parse(output, ranges)).run(listener);
    }

    private static void parse(InputStream output, Consumer<Range> ranges) throws IOException {
        try (var all = StoredJson.MAPPER.readerFor(JsonNode.class).<JsonNode>readValues(output)) {
            while (all.hasNextValue()) {
                var range = all.nextValue();
                long length = range.path("length").asLong();
                if (range.path("data").asBoolean()) {
                    ranges.accept(
                            new Range(
                                    range.path("start").asLong(),
                                    length,
                                    range.path("depth").asInt(),
                                    range.has("offset")
                                            ? range.path("offset").asLong() + length
                                            : 0,
                                    range.path("zero").asBoolean(),
                                    range.path("compressed").asBoolean()));
                }
            }
        }
    }
}
