package dev.belay.qemu.image;

import dev.belay.model.ImageNames;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * Checks whether a VM's disk files, source images and ISOs can be used on this server. All methods
 * block.
 */
public final class ImageCheck {
    private static final int MAX_BACKING_FILES = 64;

    private final QemuSettings settings;
    private final ImageTruncationCheck truncationCheck;

    public ImageCheck(QemuSettings settings) {
        this.settings = settings;
        this.truncationCheck = new ImageTruncationCheck(settings);
    }

    /** A file's detected format, or the reason why the file cannot be used. */
    public sealed interface FormatResult {}

    public record Format(String format) implements FormatResult {}

    public record Unusable(String reason) implements FormatResult {}

    /**
     * Detects the format of a disk that has no explicit format. The result is stored with the VM,
     * so later starts do not repeat the detection.
     *
     * <p>A qcow2 header alone is not trusted if the VM writes to the file, or if the header refers
     * to other files. Otherwise a guest could write a qcow2 header to its raw disk, declare any
     * file on the server as the backing file, and then read that file.
     */
    public FormatResult detectFormat(DiskSpec disk, String path) {
        var formatFromName = ImageNames.inferFormat(path);
        try {
            return switch (ImageContent.of(Path.of(path))) {
                case ImageContent.Qcow2 _ when formatFromName.equals(Optional.of("qcow2")) ->
                        new Format("qcow2");
                case ImageContent.Qcow2 _
                        when disk.writesToPath()
                                || formatFromName.isPresent()
                                || mayDependOnOtherFiles(path) ->
                        new Unusable(
                                "%s looks like a qcow2 image. If it is, set format: qcow2. If it is a raw disk to which a guest wrote a qcow2 header, set format: raw."
                                        .formatted(describe(disk, path)));
                case ImageContent.Qcow2 _ -> new Format("qcow2");
                case ImageContent.DifferencingVhd _ ->
                        new Unusable(
                                describe(disk, path) + " " + ImageContent.DifferencingVhd.PROBLEM);
                // Block devices are exempt, because they may legitimately hold any data.
                case ImageContent.Unsupported(var description, var remedy)
                        when !path.startsWith("/dev/") ->
                        new Unusable(
                                "%s is %s. On this server, run: %s. Then specify the new file. To present the file to the guest unchanged, set format: raw."
                                        .formatted(describe(disk, path), description, remedy));
                case ImageContent.Unsupported _, ImageContent.Unrecognized _ ->
                        formatFromName.equals(Optional.of("qcow2"))
                                ? new Unusable(
                                        "%s is not a qcow2 image, despite its name. If it is a raw image, set format: raw."
                                                .formatted(describe(disk, path)))
                                : new Format("raw");
            };
        } catch (IOException e) {
            return new Unusable(
                    "%s cannot be read: %s".formatted(describe(disk, path), e.getMessage()));
        }
    }

    private boolean mayDependOnOtherFiles(String path) {
        var info = queryInfoIgnoringLock(path, "qcow2");
        return !info.result().isSuccess()
                || info.json().has("backing-filename")
                || info.json().at("/format-specific/data").has("data-file");
    }

    /**
     * Returns the problems that make the file unusable for the disk. The caller must have checked
     * that the file is readable.
     */
    public List<String> problems(DiskSpec disk, String path) {
        try (var source = SourceImage.open(disk, path)) {
            return problems(disk, path, queryInfoIgnoringLock(source.qemuName(), disk.format()));
        } catch (HypervisorException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
    }

    private List<String> problems(DiskSpec disk, String path, ImageInfo info) {
        var problems = new ArrayList<String>();
        var description = describe(disk, path);

        if (!info.result().isSuccess()) {
            problems.add(
                    "%s is not a valid %s image: %s"
                            .formatted(description, disk.format(), info.result().errorMessage()));
            return problems;
        }
        long size = info.json().path("virtual-size").asLong(0);
        if (size <= 0) {
            problems.add(description + " is empty.");
        }
        if (disk.sizeMiB() > 0 && disk.sizeMiB() * ImageTruncationCheck.MIB < size) {
            problems.add(
                    "%s is %d MiB, but sizeMiB is %d. A disk cannot be smaller than its image. Increase sizeMiB or omit it."
                            .formatted(
                                    description,
                                    Math.ceilDiv(size, ImageTruncationCheck.MIB),
                                    disk.sizeMiB()));
        }
        findMissingBackingFile(info.json())
                .ifPresent(missingFile ->
                        problems.add(
                                "%s depends on backing file %s, which does not exist on this server. Copy it here, or flatten the image on a machine that has both files: qemu-img convert -O qcow2 %s <new file>"
                                        .formatted(description, missingFile, quote(path))));
        return problems;
    }

    /**
     * Returns a problem if the image or one of its backing files is truncated. If Belay creates the
     * disk from the image, a write lock on any of them is also a problem.
     */
    public Optional<String> problemForNewDisk(DiskSpec disk, String path) {
        try (var source = SourceImage.open(disk, path)) {
            if (source.backupLayers().isEmpty()) {
                return problemInBackingChain(disk, path);
            }
            return source.backupLayers().stream()
                    .flatMap(layer ->
                            truncationCheck
                                    .findProblem(layer.file(), layer.qemuName(), "qcow2")
                                    .stream())
                    .findFirst()
                    .map(reason ->
                            "%s, or a backup that it depends on, %s"
                                    .formatted(describe(disk, path), reason));
        } catch (HypervisorException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private Optional<String> problemInBackingChain(DiskSpec disk, String path) {
        var file = path;
        var format = disk.format();
        for (int depth = 0; depth < MAX_BACKING_FILES && file.startsWith("/"); depth++) {
            var info =
                    disk.kind().isCreatedByBelay()
                            ? queryInfo(file, format, false)
                            : queryInfoIgnoringLock(file, format);
            var reason =
                    QemuImgCommand.isLockFailure(info.result())
                            ? Optional.of(
                                    "is in use: another program has it open for writing. Stop that program or use a copy of the file.")
                            : truncationCheck.findProblem(
                                    Path.of(file), info.json().path("format").asString(format));
            if (reason.isPresent()) {
                var backingClause =
                        file.equals(path)
                                ? ""
                                : " depends on backing file %s, which".formatted(quote(file));
                return Optional.of(describe(disk, path) + backingClause + " " + reason.get());
            }
            var image = info.json();
            file =
                    image.path("full-backing-filename")
                            .asString(image.path("backing-filename").asString(""));
            format = image.path("backing-filename-format").asString("");
        }
        return Optional.empty();
    }

    /**
     * Returns why a file cannot be used as an ISO. The caller must have checked that it is
     * readable.
     */
    public Optional<String> isoProblem(String drive, String path) {
        return isoContentProblem(Path.of(path))
                .map(reason ->
                        "The ISO for drive '%s' (%s) %s".formatted(drive, quote(path), reason));
    }

    private Optional<String> isoContentProblem(Path file) {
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
                case ImageContent.Unsupported(var description, var remedy) ->
                        Optional.of(
                                "is %s. On this server, run: %s".formatted(description, remedy));
                case ImageContent.DifferencingVhd _ -> Optional.of("is a VHD, not an ISO.");
                case ImageContent.Unrecognized _ -> truncationCheck.findProblem(file, "raw");
            };
        } catch (IOException e) {
            return Optional.of("cannot be read: " + e.getMessage());
        }
    }

    private static String describe(DiskSpec disk, String path) {
        return "The file for disk '%s' (%s)".formatted(disk.name(), quote(path));
    }

    private Optional<String> findMissingBackingFile(JsonNode image) {
        var currentImage = image;
        for (int depth = 0; depth < MAX_BACKING_FILES; depth++) {
            var file =
                    currentImage
                            .path("full-backing-filename")
                            .asString(currentImage.path("backing-filename").asString(""));
            // There is no further backing file, or it is a URL that QEMU resolves itself.
            if (!file.startsWith("/")) {
                return Optional.empty();
            }
            if (!Files.isReadable(Path.of(file))) {
                return Optional.of(file);
            }
            currentImage =
                    queryInfoIgnoringLock(
                                    file, currentImage.path("backing-filename-format").asString(""))
                            .json();
        }
        return Optional.empty();
    }

    /** Quotes the path if necessary, so that trailing spaces are visible. */
    private static String quote(String path) {
        return Tool.shellQuote(path);
    }

    private record ImageInfo(Tool.Result result, JsonNode json) {}

    private ImageInfo queryInfoIgnoringLock(String path, String format) {
        return queryInfo(path, format, true);
    }

    /**
     * Runs {@code qemu-img info}. If the format is empty, QEMU probes it, as it would when opening
     * the image.
     *
     * @param ignoreWriteLock whether to ignore a write lock held by another process on any server
     */
    private ImageInfo queryInfo(String path, String format, boolean ignoreWriteLock) {
        var command = QemuImgCommand.of(settings, "info", "--output=json");
        if (ignoreWriteLock) {
            command.withArgs("-U");
        }
        if (!format.isEmpty()) {
            command.withArgs("-f", format);
        }
        var result = command.withArgs(path).run(settings.timeout());
        try {
            return new ImageInfo(
                    result,
                    StoredJson.MAPPER.readTree(result.isSuccess() ? result.output() : "{}"));
        } catch (JacksonException e) {
            return new ImageInfo(result, StoredJson.MAPPER.createObjectNode());
        }
    }
}
