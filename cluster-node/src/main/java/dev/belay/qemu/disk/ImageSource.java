package dev.belay.qemu.disk;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Looks at files that are to become images of the cluster: people have many kinds of them. One that
 * is built on other files is refused, as whoever made it could name any file of this server.
 * Blocks.
 */
public final class ImageSource {
    /** An image's last cluster need not be written to its end. */
    private static final long SLACK = 64 * 1024;

    private static final Set<String> KNOWN = Set.of("raw", "qcow2");
    private static final Pattern DATA =
            Pattern.compile("\"length\": (\\d+),.*\"data\": true,.*\"offset\": (\\d+)");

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
     * @param needed so many bytes its image will take, at most
     * @param length so many bytes it has, in all of its files
     */
    public record Source(
            Path file, String format, boolean medium, long size, long needed, long length) {}

    /** Fails with what is wrong with the file, and what to do. */
    public Source look(Path file) throws IOException {
        var content = ImageContent.of(file);
        var told =
                switch (content) {
                    case ImageContent.Qcow2 _ -> info(file, "-f", "qcow2");
                    case ImageContent.Differencing _ ->
                            throw refusal(file, ImageContent.Differencing.WHY);
                    case ImageContent.Other _ -> info(file, "-f", "raw");
                    // Its mark tells qemu-img what it is; no guest wrote that.
                    case ImageContent.Foreign _ -> info(file);
                };
        var format = told.path("format").asText();
        if (content instanceof ImageContent.Foreign(var what, var remedy) && format.equals("raw")) {
            throw refusal(
                    file, "is %s. On this server, run: %s. Then add the new file.", what, remedy);
        }
        long length = refuseOtherFiles(file, told);
        var trouble = end.trouble(file, format);
        if (trouble.isPresent()) {
            throw refusal(file, "%s", trouble.get());
        }
        long size = told.path("virtual-size").asLong();
        if (size == 0) {
            throw refusal(file, "is empty.");
        }
        boolean medium = format.equals("raw") && isMedium(file);
        return new Source(file, format, medium, size, medium ? size : needed(file, format), length);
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
     * Returns how many bytes there are. A VMDK may have them in other files of its folder. A guest
     * with a raw disk there can write such a list of files, too, so none is taken that may be
     * another guest's disk.
     */
    private static long refuseOtherFiles(Path file, JsonNode told) throws IOException {
        if (told.has("backing-filename") || told.at("/format-specific/data").has("data-file")) {
            throw refusal(
                    file,
                    "depends on another file. Flatten it on a machine that has both files: qemu-img convert -O qcow2 %s <new file>. Then add the new file.",
                    Tool.word(file.toString()));
        }
        var extents = told.at("/format-specific/data/extents");
        long length = extents.isEmpty() ? length(file) : 0;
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
            length += length(path);
        }
        return length;
    }

    private static Path folder(Path file) throws IOException {
        return file.toRealPath().resolveSibling("");
    }

    private long needed(Path file, String format) {
        return run(file, List.of("measure", "--output=json", "-O", "qcow2", "-f", format))
                .path("required")
                .asLong();
    }

    private JsonNode info(Path file, String... format) {
        var words = new ArrayList<>(List.of("info", "--output=json"));
        words.addAll(List.of(format));
        return run(file, words);
    }

    private JsonNode run(Path file, List<String> words) {
        var command = new ArrayList<>(List.of(settings.img().toString()));
        command.addAll(words);
        command.add(file.toString());
        var said = Tool.run(settings.patience(), command);
        if (QemuImg.isLocked(said)) {
            throw refusal(
                    file,
                    "is in use: another program has it open for writing. Stop that program or add a copy of the file.");
        }
        try {
            if (said.ok()) {
                return StoredJson.MAPPER.readTree(said.output());
            }
        } catch (JsonProcessingException e) {
            // What it said instead is told below.
        }
        if (said.output().contains("Operation not supported")
                && file.toString().matches("(?i).*\\.a?vhdx")) {
            throw refusal(
                    file,
                    "is a VHDX that QEMU cannot read, most likely a differencing one. %s",
                    ImageContent.Differencing.REMEDY);
        }
        throw refusal(
                file, "is damaged or truncated: %s. Download or copy it again.", said.complaint());
    }

    /**
     * Fails if an image of another format ends before its data does. QEMU would read zeros there.
     * Takes longer than {@link #look}.
     */
    public void refuseCutOff(Source source) throws IOException {
        if (KNOWN.contains(source.format())) {
            return; // Their ends were looked at.
        }
        var process =
                new ProcessBuilder(
                                settings.img().toString(),
                                "map",
                                "--output=json",
                                "-f",
                                source.format(),
                                source.file().toString())
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start();
        long last = 0;
        try (var lines = process.inputReader()) {
            for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                var data = DATA.matcher(line);
                if (data.find()) {
                    last =
                            Math.max(
                                    last,
                                    Long.parseLong(data.group(1)) + Long.parseLong(data.group(2)));
                }
            }
        } finally {
            process.destroyForcibly();
        }
        if (last - SLACK > source.length()) {
            throw refusal(
                    source.file(),
                    "is truncated: its size is %d MiB but should be at least %d MiB. Download or copy it again.",
                    source.length() / QemuImg.MIB,
                    Math.ceilDiv(last, QemuImg.MIB));
        }
    }

    private static HypervisorException refusal(Path file, String why, Object... words) {
        return new HypervisorException(
                "The file %s %s".formatted(Tool.word(file.toString()), why.formatted(words)),
                false);
    }
}
