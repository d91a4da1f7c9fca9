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
        return new QemuImgCommand().with(settings.qemuImg().toString()).with(args);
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
    public QemuImgCommand withLowPriority(String... niceOptions) {
        command.addAll(0, List.of(niceOptions));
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
    public QemuImgCommand withDirectWrites(boolean direct) {
        return with("-t", direct ? "none" : "writeback");
    }

    /** Runs a command whose total time is limited. */
    public Tool.Result run(Duration timeout) {
        return Tool.run(timeout, command);
    }

    /** Prepares a command that may run for as long as it makes progress. */
    public Tool toTool() {
        return Tool.of(command);
    }

    /** Like {@link #toTool}, and parses the output of {@code info} or {@code measure}. */
    public Tool toJsonReadingTool(Consumer<JsonNode> jsonConsumer) {
        return toTool().withOutputReader(output -> jsonConsumer.accept(StoredJson.MAPPER.readTree(output)));
    }

    /** Like {@link #toTool}, and streams the extents of {@code map}, which may be millions. */
    public Tool toExtentReadingTool(Consumer<JsonNode> extentConsumer) {
        var reader = StoredJson.MAPPER.readerFor(JsonNode.class);
        return toTool().withOutputReader(output -> {
            try (var extentIterator = reader.<JsonNode>readValues(output)) {
                while (extentIterator.hasNextValue()) {
                    extentConsumer.accept(extentIterator.nextValue());
                }
            }
        });
    }

    /** Whether it did nothing because another program has the image open and writes to it. */
    static boolean isLockFailure(Tool.Result result) {
        return !result.isSuccess() && result.output().contains(" lock");
    }
}
