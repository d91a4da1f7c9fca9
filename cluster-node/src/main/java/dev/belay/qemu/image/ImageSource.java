package dev.belay.qemu.image;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Looks at files that are to become images of the cluster: people have many kinds of them. One that
 * is built on other files is refused, as whoever made it could name any file of this server.
 * Blocks.
 */
public final class ImageSource {
    private static final Set<String> KNOWN = Set.of("raw", "qcow2");

    private final QemuSettings settings;
    private final ImageEnd end;

    public ImageSource(QemuSettings settings) {
        this.settings = settings;
        this.end = new ImageEnd(settings);
    }

    /**
     * What such a file is.
     *
     * @param format as qemu-img calls it
     * @param medium whether it is for CD drives: then it stays as it is
     * @param size of the disk, in bytes
     * @param lengths of its files, by the offset on the disk at which each starts
     */
    public record Source(
            Path file, String format, boolean medium, long size, NavigableMap<Long, Long> lengths) {
        public long length() {
            return lengths.values().stream().mapToLong(Long::longValue).sum();
        }
    }

    /** Fails with what is wrong with the file, and what to do. */
    public Source look(Path file) throws IOException {
        var content = ImageContent.of(file);
        var descriptor = descriptor(file);
        refuse(file, descriptor.flatMap(VmdkDescriptor::defect));
        var told =
                switch (content) {
                    case ImageContent.Qcow2 _ -> info(file, "-f", "qcow2");
                    case ImageContent.Differencing _ ->
                            throw refusal(file, ImageContent.Differencing.WHY);
                    case ImageContent.Other _ ->
                            info(file, "-f", descriptor.isPresent() ? "vmdk" : "raw");
                    // Its mark tells qemu-img what it is; no guest wrote that.
                    case ImageContent.Foreign _ -> info(file);
                };
        var format = told.path("format").asText();
        if (content instanceof ImageContent.Foreign(var what, var remedy) && format.equals("raw")) {
            throw refusal(
                    file, "is %s. On this server, run: %s. Then add the new file.", what, remedy);
        }
        var lengths =
                refuseOtherFiles(
                        file, told, descriptor.flatMap(VmdkDescriptor::parent).isPresent());
        var trouble = end.trouble(file, format);
        if (trouble.isPresent()) {
            throw refusal(file, "%s", trouble.get());
        }
        long size = told.path("virtual-size").asLong();
        if (size == 0) {
            throw refusal(file, "is empty.");
        }
        refuse(file, descriptor.flatMap(text -> text.sizeDefect(size)));
        return new Source(file, format, format.equals("raw") && isMedium(file), size, lengths);
    }

    private static Optional<VmdkDescriptor> descriptor(Path file) throws IOException {
        try (var in = Files.newInputStream(file)) {
            return Optional.of(new VmdkDescriptor(in.readNBytes(VmdkDescriptor.MAX_BYTES)))
                    .filter(VmdkDescriptor::isVmdk);
        }
    }

    private static void refuse(Path file, Optional<VmdkDescriptor.Defect> defect) {
        if (defect.isPresent()) {
            throw refusal(file, "%s %s", defect.get().cause(), defect.get().remedy());
        }
    }

    private static boolean isMedium(Path file) throws IOException {
        try (var open = FileChannel.open(file)) {
            return RawContent.isMedium(open);
        }
    }

    /** A disk's length, too, which file systems do not know. */
    private static long length(Path file) throws IOException {
        try (var open = FileChannel.open(file)) {
            return open.size();
        }
    }

    /**
     * Returns the lengths of its files. A VMDK may have other files in its folder. A guest with a
     * raw disk there can write such a list of files, too, so none is taken that may be another
     * guest's disk.
     */
    private static NavigableMap<Long, Long> refuseOtherFiles(
            Path file, JsonNode told, boolean hasParent) throws IOException {
        if (hasParent
                || told.has("backing-filename")
                || told.at("/format-specific/data").has("data-file")) {
            throw refusal(
                    file,
                    "depends on another file. Flatten it on a machine that has both files: qemu-img convert -O qcow2 %s <new file>. Then add the new file.",
                    Tool.word(file.toString()));
        }
        var extents = told.at("/format-specific/data/extents");
        var lengths = new TreeMap<>(Map.of(0L, length(file)));
        long start = 0;
        for (var extent : extents) {
            var name = extent.path("filename").asText();
            var path = Path.of(name);
            if (!path.isAbsolute() || !folder(path).equals(folder(file))) {
                throw refusal(file, "depends on %s. Put both files in the same directory.", name);
            }
            if (!path.equals(file) && !name.toLowerCase(Locale.ROOT).endsWith(".vmdk")) {
                throw refusal(
                        file,
                        "depends on %s, which does not end in .vmdk and might be another VM's disk. Export the image again as a single file.",
                        name);
            }
            lengths.put(start, length(path));
            start += extent.path("virtual-size").asLong();
        }
        return lengths;
    }

    private static Path folder(Path file) throws IOException {
        return file.toRealPath().resolveSibling("");
    }

    /** Returns the most space that the image will take. Reads all of the source's tables. */
    public long neededBytes(Source source, Tool.Listener listener) throws IOException {
        if (source.medium()) {
            return source.size();
        }
        var measure =
                QemuImgCommand.of(settings, "measure", "--output=json", "-O", "qcow2")
                        .with("-f", source.format());
        return run(source.file(), measure, Tool.STALL_LIMIT, listener).path("required").asLong();
    }

    private JsonNode info(Path file, String... format) throws IOException {
        var info = QemuImgCommand.of(settings, "info", "--output=json").with(format);
        return run(file, info, settings.patience(), _ -> {});
    }

    private JsonNode run(
            Path file, QemuImgCommand command, Duration stallLimit, Tool.Listener listener)
            throws IOException {
        var json = new CompletableFuture<JsonNode>();
        var tool = command.with(file.toString()).readingJson(json::complete);
        var said = tool.withStallLimit(stallLimit).run(listener);
        if (QemuImgCommand.isLocked(said)) {
            throw refusal(
                    file,
                    "is in use: another program has it open for writing. Stop that program or add a copy of the file.");
        }
        if (said.ok()) {
            return json.join();
        }
        if (said.output().contains("Operation not supported")
                && file.toString().matches("(?i).*\\.a?vhdx")) {
            throw refusal(
                    file,
                    "is a VHDX that QEMU cannot read, most likely a differencing one or one with 4 KiB sectors. %s",
                    ImageContent.Differencing.REMEDY);
        }
        throw refusal(
                file, "is damaged or truncated: %s. Download or copy it again.", said.complaint());
    }

    /**
     * Fails if an image ends before its data does. QEMU would read zeros there. Takes longer than
     * {@link #look}.
     */
    public void refuseCutOff(Source source, Tool.Listener listener) throws IOException {
        if (KNOWN.contains(source.format())) {
            var trouble = end.troubleWithoutLimit(source.file(), source.format());
            if (trouble.isPresent()) {
                throw refusal(source.file(), "%s", trouble.get());
            }
            return;
        }
        var result =
                BlockMap.read(
                        settings,
                        List.of("-f", source.format(), source.file().toString()),
                        range -> {
                            long missing =
                                    range.fileEnd()
                                            - source.lengths()
                                                    .headMap(range.start(), true)
                                                    .lastEntry()
                                                    .getValue();
                            if (missing > BlockMap.slack(source.format())) {
                                throw refusal(
                                        source.file(),
                                        "is truncated: at least %d bytes are missing. Download or copy it again.",
                                        missing);
                            }
                        },
                        listener);
        if (!result.ok()) {
            throw refusal(
                    source.file(),
                    "is damaged or truncated: %s. Download or copy it again.",
                    result.complaint());
        }
    }

    private static HypervisorException refusal(Path file, String why, Object... words) {
        return new HypervisorException(
                "The file %s %s".formatted(Tool.word(file.toString()), why.formatted(words)),
                false);
    }
}
