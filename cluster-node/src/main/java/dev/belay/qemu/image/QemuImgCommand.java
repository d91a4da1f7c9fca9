package dev.belay.qemu.image;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Builds and runs one {@code qemu-img} command. Arguments appear in the order they are added. */
public final class QemuImgCommand {
    private final List<String> command = new ArrayList<>();

    private QemuImgCommand() {}

    public static QemuImgCommand of(QemuSettings settings, String... args) {
        return new QemuImgCommand().with(settings.img().toString()).with(args);
    }

    /** Begins a conversion that reports its progress. */
    public static QemuImgCommand convert(QemuSettings settings) {
        return of(settings, "convert", "-p");
    }

    public QemuImgCommand with(String... args) {
        command.addAll(List.of(args));
        return this;
    }

    /** Lowers the CPU priority, so that guests go first. */
    public QemuImgCommand nice(String... options) {
        command.addAll(0, List.of(options));
        command.addFirst("nice");
        return this;
    }

    /** By default, every 4 KiB of zeros would become a hole, and fragment the target. */
    public QemuImgCommand withoutSmallHoles() {
        return with("-S", "1M");
    }

    /**
     * Sets whether writes bypass the page cache. Otherwise gigabytes may be flushed at once, and a
     * drive that is unresponsive for seconds counts as failed.
     */
    public QemuImgCommand directWrites(boolean direct) {
        return with("-t", direct ? "none" : "writeback");
    }

    /** Runs a command whose total time is limited. */
    public Tool.Result run(Duration timeout) {
        return Tool.run(timeout, command);
    }

    /** Prepares a command that may run for as long as it makes progress. */
    public Tool tool() {
        return Tool.of(command);
    }

    /** Like {@link #tool}, and parses the output of {@code info} or {@code measure}. */
    public Tool readingJson(Consumer<JsonNode> document) {
        return tool().withOutput(output -> document.accept(StoredJson.MAPPER.readTree(output)));
    }

    /** Like {@link #tool}, and streams the extents of {@code map}, which may be millions. */
    public Tool readingExtents(Consumer<JsonNode> extents) {
        var reader = StoredJson.MAPPER.readerFor(JsonNode.class);
        return tool().withOutput(output -> {
            try (var all = reader.<JsonNode>readValues(output)) {
                while (all.hasNextValue()) {
                    extents.accept(all.nextValue());
                }
            }
        });
    }

    /** Whether it did nothing because another program has the image open and writes to it. */
    static boolean isLocked(Tool.Result said) {
        return !said.ok() && said.output().contains(" lock");
    }
}
