package dev.belay.qemu.image;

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
import tools.jackson.databind.JsonNode;

/**
 * Inspects a disk image or ISO before it is imported into the cluster's image store. An image with
 * a backing file is rejected, because a malicious image could declare any file on this server as
 * its backing file. All methods block.
 */
public final class ImageSourceInspector {
    private static final Set<String> NATIVE_FORMATS = Set.of("raw", "qcow2");

    private final QemuSettings settings;
    private final ImageTruncationCheck truncationCheck;

    public ImageSourceInspector(QemuSettings settings) {
        this.settings = settings;
        this.truncationCheck = new ImageTruncationCheck(settings);
    }

    /**
     * Describes a file to import.
     *
     * @param format the format's name in qemu-img
     * @param iso whether the file is an ISO, which is imported without conversion
     * @param virtualSize the size of the virtual disk, in bytes
     * @param fileLengths the length of each file of the image, keyed by the virtual disk offset
     *     where that file's data starts
     */
    public record Source(
            Path file,
            String format,
            boolean iso,
            long virtualSize,
            NavigableMap<Long, Long> fileLengths) {
        public long totalFileBytes() {
            return fileLengths.values().stream().mapToLong(Long::longValue).sum();
        }
    }

    /**
     * Inspects the file. If the file is unusable, the exception states the problem and the remedy.
     */
    public Source inspect(Path file) throws IOException {
        var content = ImageContent.of(file);
        var descriptor = readVmdkDescriptor(file);
        rejectIfDefective(file, descriptor.flatMap(VmdkDescriptor::defect));
        var info =
                switch (content) {
                    case ImageContent.Qcow2 _ -> queryInfo(file, "-f", "qcow2");
                    case ImageContent.DifferencingVhd _ ->
                            throw unusableFileError(file, ImageContent.DifferencingVhd.PROBLEM);
                    case ImageContent.Unrecognized _ ->
                            queryInfo(file, "-f", descriptor.isPresent() ? "vmdk" : "raw");
                    // VMs cannot use this format directly, but qemu-img may be able to convert it.
                    // Let qemu-img probe the format. References to other files are checked below.
                    case ImageContent.Unsupported _ -> queryInfo(file);
                };
        var format = info.path("format").asString("");
        if (content instanceof ImageContent.Unsupported(var description, var remedy)
                && format.equals("raw")) {
            throw unusableFileError(
                    file,
                    "is %s. On this server, run: %s. Then add the new file.",
                    description,
                    remedy);
        }
        var fileLengths =
                validateAndMeasureFiles(
                        file, info, descriptor.flatMap(VmdkDescriptor::parentPath).isPresent());
        var problem = truncationCheck.findProblem(file, format);
        if (problem.isPresent()) {
            throw unusableFileError(file, "%s", problem.get());
        }
        long virtualSize = info.path("virtual-size").asLong(0);
        if (virtualSize == 0) {
            throw unusableFileError(file, "is empty.");
        }
        rejectIfDefective(file, descriptor.flatMap(vmdk -> vmdk.sizeDefect(virtualSize)));
        return new Source(
                file, format, format.equals("raw") && isIso(file), virtualSize, fileLengths);
    }

    private static Optional<VmdkDescriptor> readVmdkDescriptor(Path file) throws IOException {
        try (var in = Files.newInputStream(file)) {
            return Optional.of(new VmdkDescriptor(in.readNBytes(VmdkDescriptor.MAX_BYTES)))
                    .filter(VmdkDescriptor::isVmdk);
        }
    }

    private static void rejectIfDefective(Path file, Optional<VmdkDescriptor.Defect> defect) {
        if (defect.isPresent()) {
            throw unusableFileError(file, "%s %s", defect.get().cause(), defect.get().remedy());
        }
    }

    private static boolean isIso(Path file) throws IOException {
        try (var channel = FileChannel.open(file)) {
            return RawImageInspector.isIso(channel);
        }
    }

    /**
     * Returns the length of a file or block device. File attributes do not report a device's
     * length.
     */
    private static long length(Path file) throws IOException {
        try (var channel = FileChannel.open(file)) {
            return channel.size();
        }
    }

    /**
     * Rejects dependencies on other files, and returns the lengths of the image's own files. Only a
     * VMDK may have additional files, which must be .vmdk files in the same directory. Without this
     * restriction, a guest could fill its raw disk with a VMDK descriptor that points to another
     * VM's disk. Importing the raw disk would then copy the other VM's data.
     */
    private static NavigableMap<Long, Long> validateAndMeasureFiles(
            Path file, JsonNode info, boolean hasParentImage) throws IOException {
        if (hasParentImage
                || info.has("backing-filename")
                || info.at("/format-specific/data").has("data-file")) {
            throw unusableFileError(
                    file,
                    "depends on another file. Flatten it on a machine that has both files: qemu-img convert -O qcow2 %s <new file>. Then add the new file.",
                    Tool.shellQuote(file.toString()));
        }
        var extents = info.at("/format-specific/data/extents");
        var fileLengths = new TreeMap<>(Map.of(0L, length(file)));
        long extentOffset = 0;
        for (var extent : extents) {
            var name = extent.path("filename").asString("");
            var path = Path.of(name);
            if (!path.isAbsolute() || !parentDirectory(path).equals(parentDirectory(file))) {
                throw unusableFileError(
                        file, "depends on %s. Put both files in the same directory.", name);
            }
            if (!path.equals(file) && !name.toLowerCase(Locale.ROOT).endsWith(".vmdk")) {
                throw unusableFileError(
                        file,
                        "depends on %s, which does not end in .vmdk and might be another VM's disk. Export the image again as a single file.",
                        name);
            }
            fileLengths.put(extentOffset, length(path));
            extentOffset += extent.path("virtual-size").asLong(0);
        }
        return fileLengths;
    }

    private static Path parentDirectory(Path file) throws IOException {
        return file.toRealPath().resolveSibling("");
    }

    /**
     * Returns an upper bound on the size of the imported image. This can be slow, because it reads
     * all of the source's allocation tables.
     */
    public long neededBytes(Source source, Tool.Listener listener) throws IOException {
        if (source.iso()) {
            return source.virtualSize();
        }
        var measureCommand =
                QemuImgCommand.of(settings, "measure", "--output=json", "-O", "qcow2")
                        .withArgs("-f", source.format());
        return runQemuImg(source.file(), measureCommand, Tool.STALL_TIMEOUT, listener)
                .path("required")
                .asLong(0);
    }

    private JsonNode queryInfo(Path file, String... formatArgs) throws IOException {
        var command = QemuImgCommand.of(settings, "info", "--output=json").withArgs(formatArgs);
        return runQemuImg(file, command, settings.timeout(), _ -> {});
    }

    private JsonNode runQemuImg(
            Path file, QemuImgCommand command, Duration stallTimeout, Tool.Listener listener)
            throws IOException {
        var json = new CompletableFuture<JsonNode>();
        var tool = command.withArgs(file.toString()).toJsonReadingTool(json::complete);
        var result = tool.withStallTimeout(stallTimeout).run(listener);
        if (QemuImgCommand.isLockFailure(result)) {
            throw unusableFileError(
                    file,
                    "is in use: another program has it open for writing. Stop that program or add a copy of the file.");
        }
        if (result.isSuccess()) {
            return json.join();
        }
        if (result.output().contains("Operation not supported")
                && file.toString().matches("(?i).*\\.a?vhdx")) {
            throw unusableFileError(
                    file,
                    "is a VHDX that QEMU cannot read, most likely a differencing one or one with 4 KiB sectors. %s",
                    ImageContent.DifferencingVhd.REMEDY);
        }
        throw unusableFileError(
                file,
                "is damaged or truncated: %s. Download or copy it again.",
                result.errorMessage());
    }

    /**
     * Throws if the image is truncated, since QEMU would read the missing data as zeros. Takes
     * longer than {@link #inspect}.
     */
    public void requireComplete(Source source, Tool.Listener listener) throws IOException {
        if (NATIVE_FORMATS.contains(source.format())) {
            var problem = truncationCheck.findProblemWithoutTimeout(source.file(), source.format());
            if (problem.isPresent()) {
                throw unusableFileError(source.file(), "%s", problem.get());
            }
            return;
        }
        var result =
                BlockMap.forEachDataRange(
                        settings,
                        List.of("-f", source.format(), source.file().toString()),
                        range -> {
                            long missingBytes =
                                    range.fileEnd()
                                            - source.fileLengths()
                                                    .headMap(range.start(), true)
                                                    .lastEntry()
                                                    .getValue();
                            if (missingBytes > BlockMap.truncationToleranceBytes(source.format())) {
                                throw unusableFileError(
                                        source.file(),
                                        "is truncated: at least %d bytes are missing. Download or copy it again.",
                                        missingBytes);
                            }
                        },
                        listener);
        if (!result.isSuccess()) {
            throw unusableFileError(
                    source.file(),
                    "is damaged or truncated: %s. Download or copy it again.",
                    result.errorMessage());
        }
    }

    private static HypervisorException unusableFileError(
            Path file, String reasonFormat, Object... formatArgs) {
        return new HypervisorException(
                "The file %s %s"
                        .formatted(
                                Tool.shellQuote(file.toString()),
                                reasonFormat.formatted(formatArgs)),
                false);
    }
}
