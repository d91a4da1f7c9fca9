package dev.belay.qemu.image;

import dev.belay.input.CheckedJson;
import dev.belay.os.BackgroundPriority;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;

/** Builds and runs one {@code qemu-img} command. Arguments appear in the order they are added. */
public final class QemuImgCommand {
    private static final int CLUSTERS_PER_MIB = 16;

    private final List<String> command = new ArrayList<>();

    private QemuImgCommand() {}

    public static QemuImgCommand of(QemuSettings settings, String... args) {
        return new QemuImgCommand().withArgs(settings.qemuImg().toString()).withArgs(args);
    }

    /** Returns a {@code convert} command with progress output enabled. */
    public static QemuImgCommand convert(QemuSettings settings) {
        return of(settings, "convert", "-p");
    }

    public QemuImgCommand withArgs(String... args) {
        command.addAll(List.of(args));
        return this;
    }

    /** Runs the command under {@code nice}, so that guests take precedence for CPU time. */
    public QemuImgCommand withLowPriority() {
        command.addAll(0, BackgroundPriority.PREFIX);
        return this;
    }

    /**
     * Writes zero-filled ranges shorter than 1 MiB as data instead of leaving holes, because each
     * hole slows down later syncs. If the output file might then exceed {@code freeBytes}, this
     * applies only to ranges shorter than 64 KiB.
     *
     * @param dataBytes the total size of the source's allocated 64 KiB clusters
     */
    public QemuImgCommand withoutSmallHoles(long dataBytes, long diskBytes, long freeBytes) {
        long worstCaseBytes = Math.min(diskBytes, dataBytes * CLUSTERS_PER_MIB);
        return withArgs("-S", worstCaseBytes <= freeBytes ? "1M" : "64K");
    }

    /**
     * Sets whether writes bypass the page cache. Cached writes may be flushed gigabytes at a time.
     * That can stall the drive for seconds, and Belay would then treat the drive as failed.
     */
    public QemuImgCommand withDirectWrites(boolean direct) {
        return withArgs("-t", direct ? "none" : "writeback");
    }

    /** Runs the command with a limit on its total run time. */
    public Tool.Result run(Duration timeout) {
        return Tool.run(timeout, command);
    }

    /**
     * Returns a {@link Tool} that runs this command, and times out only if the command stops making
     * progress.
     */
    public Tool toTool() {
        return Tool.of(command);
    }

    /** Like {@link #toTool}, but also parses the JSON output of {@code info} or {@code measure}. */
    public Tool toJsonReadingTool(Consumer<JsonNode> jsonConsumer) {
        return toTool().withOutputReader(output ->
                jsonConsumer.accept(CheckedJson.read(() -> StoredJson.MAPPER.readTree(output))));
    }

    /**
     * Like {@link #toTool}, but also parses the output of {@code map}. The extents are streamed,
     * because there may be millions.
     */
    public Tool toExtentReadingTool(Consumer<JsonNode> extentConsumer) {
        return toTool().withOutputReader(
                        output -> CheckedJson.forEachValue(output, extentConsumer));
    }

    /**
     * Returns whether the command failed because another process has locked the image for writing.
     */
    static boolean isLockFailure(Tool.Result result) {
        return !result.isSuccess() && result.output().contains(" lock");
    }
}
