package dev.belay.qemu.image;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.DiskSpec;
import dev.belay.model.ImageNames;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Whether the files that disks are, or begin as, can be used on this server. Blocks. */
public final class ImageCheck {
    private static final int MOST_BACKING_FILES = 64;

    private final QemuSettings settings;
    private final ImageEnd end;

    public ImageCheck(QemuSettings settings) {
        this.settings = settings;
        this.end = new ImageEnd(settings);
    }

    /** What was found out, or why it cannot be used. */
    public sealed interface Look {}

    public record Format(String format) implements Look {}

    public record Unfit(String why) implements Look {}

    /**
     * The format of a disk's file for which nobody gave one. Looked for once, before the VM is
     * made, and kept with it: a guest could write a header into its raw disk that makes it look
     * like qcow2, with any file of the server below it. So it is never guessed for a file that a
     * guest may have written to.
     */
    public Look format(DiskSpec disk, String path) {
        var named = ImageNames.format(path);
        try {
            return switch (ImageContent.of(Path.of(path))) {
                case ImageContent.Qcow2 _ when named.equals(Optional.of("qcow2")) ->
                        new Format("qcow2");
                case ImageContent.Qcow2 _
                        when disk.writesToPath() || named.isPresent() || isBuiltOnOthers(path) ->
                        new Unfit(
                                "%s looks like a qcow2 image. If it is, set format: qcow2. If it is a raw disk to which a guest wrote a qcow2 header, set format: raw."
                                        .formatted(what(disk, path)));
                case ImageContent.Qcow2 _ -> new Format("qcow2");
                case ImageContent.Differencing _ ->
                        new Unfit(what(disk, path) + " " + ImageContent.Differencing.WHY);
                // A volume may hold anything, and none is downloaded.
                case ImageContent.Foreign(var what, var remedy) when !path.startsWith("/dev/") ->
                        new Unfit(
                                "%s is %s. On this server, run: %s. Then specify the new file. To present the file to the guest unchanged, set format: raw."
                                        .formatted(what(disk, path), what, remedy));
                case ImageContent.Foreign _, ImageContent.Other _ ->
                        named.equals(Optional.of("qcow2"))
                                ? new Unfit(
                                        "%s is not a qcow2 image, despite its name. If it is a raw image, set format: raw."
                                                .formatted(what(disk, path)))
                                : new Format("raw");
            };
        } catch (IOException e) {
            return new Unfit("%s cannot be read: %s".formatted(what(disk, path), e.getMessage()));
        }
    }

    private boolean isBuiltOnOthers(String path) {
        var info = info(path, "qcow2");
        return !info.result().ok()
                || info.told().has("backing-filename")
                || info.told().at("/format-specific/data").has("data-file");
    }

    /** What is wrong with a file that can be read. */
    public List<String> problems(DiskSpec disk, String path) {
        var problems = new ArrayList<String>();
        var what = what(disk, path);
        var info = info(path, disk.format());
        if (!info.result().ok()) {
            problems.add(
                    "%s is not a valid %s image: %s"
                            .formatted(what, disk.format(), info.result().complaint()));
            return problems;
        }
        long size = info.told().path("virtual-size").asLong();
        if (size <= 0) {
            problems.add(what + " is empty.");
        }
        if (disk.sizeMiB() > 0 && disk.sizeMiB() * ImageEnd.MIB < size) {
            problems.add(
                    "%s is %d MiB, but sizeMiB is %d. A disk cannot be smaller than its image. Increase sizeMiB or omit it."
                            .formatted(what, Math.ceilDiv(size, ImageEnd.MIB), disk.sizeMiB()));
        }
        missingBelow(info.told())
                .ifPresent(missing ->
                        problems.add(
                                "%s depends on backing file %s, which does not exist on this server. Copy it here, or flatten the image on a machine that has both files: qemu-img convert -O qcow2 %s <new file>"
                                        .formatted(what, missing, word(path))));
        return problems;
    }

    /**
     * Tells why a new disk cannot begin as its image is now, though it opens; empty: it can. The
     * files that an image is built on count, too.
     */
    public Optional<String> unready(DiskSpec disk, String path) {
        var file = path;
        var format = disk.format();
        for (int depth = 0; depth < MOST_BACKING_FILES && file.startsWith("/"); depth++) {
            var info = disk.kind().isMade() ? info(file, format, false) : info(file, format);
            var why =
                    QemuImgCommand.isLocked(info.result())
                            ? Optional.of(
                                    "is in use: another program has it open for writing. Stop that program or use a copy of the file.")
                            : end.trouble(Path.of(file), info.told().path("format").asText(format));
            if (why.isPresent()) {
                var below =
                        file.equals(path)
                                ? ""
                                : " depends on backing file %s, which".formatted(word(file));
                return Optional.of(what(disk, path) + below + " " + why.get());
            }
            var image = info.told();
            file =
                    image.path("full-backing-filename")
                            .asText(image.path("backing-filename").asText());
            format = image.path("backing-filename-format").asText("");
        }
        return Optional.empty();
    }

    /** Tells why a file that can be read is of no use in a CD drive; empty: it may be. */
    public Optional<String> unfitMedium(String drive, String path) {
        return troubleOfMedium(Path.of(path))
                .map(why -> "The ISO for drive '%s' (%s) %s".formatted(drive, word(path), why));
    }

    private Optional<String> troubleOfMedium(Path file) {
        try {
            if (!Files.isRegularFile(file)) {
                return Optional.empty();
            }
            if (Files.size(file) == 0) {
                return Optional.of("is empty. Download or copy it again.");
            }
            return switch (ImageContent.of(file)) {
                case ImageContent.Qcow2 _ ->
                        Optional.of("is a qcow2 image. Attach it as a disk instead.");
                case ImageContent.Foreign(var what, var remedy) ->
                        Optional.of("is %s. On this server, run: %s".formatted(what, remedy));
                case ImageContent.Differencing _ -> Optional.of("is a VHD, not an ISO.");
                case ImageContent.Other _ -> end.trouble(file, "raw");
            };
        } catch (IOException e) {
            return Optional.of("cannot be read: " + e.getMessage());
        }
    }

    private static String what(DiskSpec disk, String path) {
        return "The file for disk '%s' (%s)".formatted(disk.name(), word(path));
    }

    /** The first file that is not there of those that an image is built on. */
    private Optional<String> missingBelow(JsonNode image) {
        var above = image;
        for (int depth = 0; depth < MOST_BACKING_FILES; depth++) {
            var file =
                    above.path("full-backing-filename")
                            .asText(above.path("backing-filename").asText());
            // Others are served by something, and QEMU knows how to reach it.
            if (!file.startsWith("/")) {
                return Optional.empty();
            }
            if (!Files.isReadable(Path.of(file))) {
                return Optional.of(file);
            }
            above = info(file, above.path("backing-filename-format").asText("")).told();
        }
        return Optional.empty();
    }

    /** The path in quotes where it needs them, so that blanks at its end can be seen. */
    private static String word(String path) {
        return Tool.word(path);
    }

    private record Info(Tool.Result result, JsonNode told) {}

    /**
     * @param format empty: as QEMU finds out, which does the same when it opens the image
     */
    private Info info(String path, String format) {
        return info(path, format, true);
    }

    /**
     * @param mayBeInUse whether a program that writes to it, here or elsewhere, is no trouble
     */
    private Info info(String path, String format, boolean mayBeInUse) {
        var command = QemuImgCommand.of(settings, "info", "--output=json");
        if (mayBeInUse) {
            command.with("-U");
        }
        if (!format.isEmpty()) {
            command.with("-f", format);
        }
        var result = command.with(path).run(settings.patience());
        try {
            return new Info(
                    result, StoredJson.MAPPER.readTree(result.ok() ? result.output() : "{}"));
        } catch (JsonProcessingException e) {
            return new Info(result, StoredJson.MAPPER.createObjectNode());
        }
    }
}
