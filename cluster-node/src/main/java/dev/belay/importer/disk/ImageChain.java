package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.importer.ImportException;
import dev.belay.input.FieldReader;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.ImageContent;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.image.VmdkDescriptor;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * An imported disk image and its parent (backing) images. The files are untrusted, so this class
 * resolves and checks each parent instead of letting QEMU follow backing file names.
 *
 * @param layers the images, ordered from child to parent
 */
record ImageChain(List<Layer> layers) {
    /** Hyper-V allows 50 checkpoints, and VMware 32 snapshots. */
    private static final int MAX_DEPTH = 64;

    private static final Map<String, String> FORMATS_BY_EXTENSION =
            Map.of(
                    "vmdk", "vmdk", "vhdx", "vhdx", "avhdx", "vhdx", "vhd", "vpc", "avhd", "vpc",
                    "qcow2", "qcow2", "vdi", "vdi", "raw", "raw");

    /**
     * One image of a chain.
     *
     * @param reference the path by which the child image refers to this image, possibly a path on
     *     the original host
     * @param size the virtual size in bytes
     * @param extents the data files, keyed by their starting offset on the disk
     * @param isDelta whether this is a Hyper-V or ESXi snapshot, which Belay reads without QEMU
     */
    record Layer(
            FileSlice file,
            String reference,
            String format,
            long size,
            NavigableMap<Long, FileSlice> extents,
            boolean isDelta) {
        List<FileSlice> files() {
            return Stream.concat(Stream.of(file), extents.values().stream()).distinct().toList();
        }

        long fileBytes() {
            return extents.values().stream().mapToLong(FileSlice::length).sum();
        }

        FileSlice extentAt(long offset) {
            return extents.headMap(offset, true).lastEntry().getValue();
        }
    }

    Layer top() {
        return layers.getFirst();
    }

    static Optional<String> formatFromExtension(String name) {
        var lowerCaseName = name.toLowerCase(Locale.ROOT);
        return lowerCaseName.endsWith("-flat.vmdk")
                ? Optional.of("raw")
                : Optional.ofNullable(
                        FORMATS_BY_EXTENSION.get(
                                lowerCaseName.substring(lowerCaseName.lastIndexOf('.') + 1)));
    }

    /**
     * Opens an image and resolves its parents.
     *
     * @param format the image format, or empty to probe it from the content. A probed image must be
     *     self-contained, because it could be a raw disk with a header forged by the guest.
     * @param directory the directory that may contain parents and extents; if empty, the image must
     *     be self-contained
     */
    static ImageChain of(
            QemuSettings settings,
            FileSlice top,
            Optional<String> format,
            Optional<SourceDirectory> directory)
            throws IOException {
        var allowedDirectory = directory.filter(_ -> format.isPresent() && !top.isArchiveMember());
        var file = top;
        var layerFormat = format.isPresent() ? format.get() : probeFormat(top);
        var layers = new ArrayList<Layer>();
        if (layerFormat.equals("vhdx") && !top.isArchiveMember()) {
            var vhdx = readVhdx(file);
            while (!vhdx.parentPaths().isEmpty()) {
                layers.add(
                        new Layer(
                                file,
                                file.name(),
                                layerFormat,
                                vhdx.diskSize(),
                                new TreeMap<>(Map.of(0L, file)),
                                true));
                var parentFile =
                        findParent(file, vhdx.parentPaths(), allowedDirectory, layers.size());
                var parent = readVhdx(parentFile);
                if (!vhdx.isChildOf(parent)) {
                    throw wrongParentError(parentFile, file);
                }
                file = parentFile;
                vhdx = parent;
            }
        }
        var reference = file.name();
        JsonNode expectedContentId = MissingNode.getInstance();
        while (true) {
            var descriptor = readVmdkDescriptor(file, layerFormat);
            throwIfDefective(file, descriptor.flatMap(VmdkDescriptor::defect));
            var info = queryImageInfo(settings, file, layerFormat);
            long size = info.path("virtual-size").asLong(0);
            throwIfDefective(file, descriptor.flatMap(vmdk -> vmdk.sizeDefect(size)));
            var formatDetails = info.at("/format-specific/data");
            if (!expectedContentId.isMissingNode()
                    && !expectedContentId.equals(formatDetails.path("cid"))) {
                throw wrongParentError(file, layers.getLast().file());
            }
            expectedContentId = formatDetails.path("parent-cid");
            var parentName =
                    descriptor
                            .flatMap(VmdkDescriptor::parentPath)
                            .orElse(info.path("backing-filename").asString(""));
            boolean isDelta = !parentName.isEmpty() && isEsxiDelta(formatDetails);
            layers.add(
                    new Layer(
                            file,
                            reference,
                            layerFormat,
                            size,
                            resolveExtents(file, info, allowedDirectory),
                            isDelta));
            if (parentName.isEmpty()) {
                return new ImageChain(layers);
            }
            reference = file.path().resolveSibling(parentName).normalize().toString();
            file = findParent(file, List.of(parentName), allowedDirectory, layers.size());
            var declaredFormat =
                    Optional.ofNullable(info.path("backing-filename-format").stringValue(null))
                            .or(() -> formatFromExtension(parentName));
            if (declaredFormat.isEmpty() && !probeFormat(file).equals("raw")) {
                throw new ImportException(
                        "The format of the parent disk %s is not recorded.".formatted(file.name()),
                        "Record it in the child image with qemu-img rebase -u -F FORMAT -b PARENT, and try again.");
            }
            layerFormat = declaredFormat.orElse("raw");
        }
    }

    private static Optional<VmdkDescriptor> readVmdkDescriptor(FileSlice file, String format)
            throws IOException {
        return format.equals("vmdk")
                ? Optional.of(new VmdkDescriptor(file.readFirstBytes(VmdkDescriptor.MAX_BYTES)))
                : Optional.empty();
    }

    private static void throwIfDefective(FileSlice file, Optional<VmdkDescriptor.Defect> defect) {
        if (defect.isPresent()) {
            throw new ImportException(
                    file.name() + " " + defect.get().cause(), defect.get().remedy());
        }
    }

    private static boolean isEsxiDelta(JsonNode formatDetails) {
        var types = formatDetails.path("extents").findValuesAsString("format");
        return !types.isEmpty() && Set.of("VMFSSPARSE", "SESPARSE").containsAll(types);
    }

    private static ImportException wrongParentError(FileSlice parent, FileSlice child) {
        return new ImportException(
                "%s is not the parent that %s was created from, or it has changed since."
                        .formatted(parent.name(), child.name()),
                "Export the VM again, with all of its snapshots or checkpoints.");
    }

    private static String probeFormat(FileSlice file) throws IOException {
        var header = new String(file.readFirstBytes(512), ISO_8859_1);
        return Map.of("QFI\u00fb", "qcow2", "KDMV", "vmdk", "vhdxfile", "vhdx", "conectix", "vpc")
                .entrySet()
                .stream()
                .filter(magic -> header.startsWith(magic.getKey()))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("raw");
    }

    private static VhdxReader readVhdx(FileSlice file) throws IOException {
        try (var channel = FileChannel.open(file.path())) {
            var vhdx = new VhdxReader(channel, file.name());
            if (vhdx.sectorSize() != 512) {
                throw new ImportException(
                        "%s has 4 KiB logical sectors, but Belay's disks have 512-byte sectors."
                                .formatted(file.name()),
                        "Copy the data to a new disk with the default sector size in Hyper-V.");
            }
            return vhdx;
        }
    }

    private static FileSlice findParent(
            FileSlice child,
            List<String> parentPaths,
            Optional<SourceDirectory> directory,
            int depth)
            throws IOException {
        if (depth >= MAX_DEPTH) {
            throw new ImportException(
                    "%s is in a chain of more than %d disks, or in a loop."
                            .formatted(child.name(), MAX_DEPTH),
                    "Merge the snapshots on the old hypervisor, and export the VM again.");
        }
        // The directories in Hyper-V's paths may be out of date, so only the file name is used.
        for (var parentPath : parentPaths) {
            var fileName = parentPath.substring(parentPath.lastIndexOf('\\') + 1);
            var match =
                    directory.isPresent()
                            ? directory.get().find(fileName, VmExport.parentDirectory(child.path()))
                            : Optional.<Path>empty();
            if (match.isPresent()) {
                return FileSlice.of(match.get());
            }
        }
        throw new ImportException(
                "The parent disk '%s' of %s is missing."
                        .formatted(FileSlice.toDisplayText(parentPaths.getFirst()), child.name()),
                directory.isPresent()
                        ? "Copy it into the same directory, or merge the snapshots and export the VM again."
                        : "Belay looks for an image's parent only if the image is not in an archive and its file extension names its format. Merge the snapshots and export the VM again.");
    }

    private static JsonNode queryImageInfo(QemuSettings settings, FileSlice file, String format)
            throws IOException {
        if (!FORMATS_BY_EXTENSION.containsValue(format)) {
            throw new ImportException(
                    "%s has the unsupported format '%s'."
                            .formatted(file.name(), FieldReader.toDisplayText(format)),
                    "Convert it with qemu-img, and pass the result with --disk ID=PATH.");
        }
        // QEMU ignores the parent of a differencing VHD, and would return zeros for the parent's
        // data.
        if (format.equals("vpc")
                && ImageContent.of(file.readFirstBytes(ImageContent.HEAD_BYTES), "")
                        instanceof ImageContent.DifferencingVhd) {
            throw new ImportException(
                    "%s is a differencing VHD, which cannot be imported.".formatted(file.name()),
                    "Delete the VM's checkpoints in Hyper-V, and export it again.");
        }
        // Time out only if QEMU stops making progress. The command can take long, because QEMU
        // reads all tables of the image and a split VMDK can have thousands of files.
        var info = new CompletableFuture<JsonNode>();
        var result =
                QemuImgCommand.of(
                                settings,
                                "info",
                                "--output=json",
                                "json:" + qemuOptions(file, format))
                        .toJsonReadingTool(info::complete)
                        .withStallTimeout(settings.timeout())
                        .run();
        if (!result.isSuccess()) {
            throw unreadableError(file, result.errorMessage());
        }
        return info.join();
    }

    static ImportException unreadableError(FileSlice file, String reason) {
        if (reason.contains(" lock") || reason.contains("another process")) {
            return new ImportException(
                    "%s is in use by another program.".formatted(file.name()),
                    "Shut the source VM down, and try again.");
        }
        return new ImportException(
                "Cannot read %s: %s."
                        .formatted(
                                file.name(),
                                FileSlice.toDisplayText(
                                        reason.replaceAll("'json:\\{.*}': ", "it: "))),
                "Check that all of the disk's files are present and complete, or export it again.");
    }

    static ObjectNode qemuOptions(FileSlice file, String format) {
        var options = StoredJson.MAPPER.createObjectNode().put("driver", format);
        return options.set("file", file.qemuOptions());
    }

    /**
     * Validates the files that hold an image's data, and returns them by their starting offset on
     * the disk.
     */
    private static NavigableMap<Long, FileSlice> resolveExtents(
            FileSlice file, JsonNode info, Optional<SourceDirectory> allowedDirectory)
            throws IOException {
        if (info.at("/format-specific/data").has("data-file")) {
            throw new ImportException(
                    "%s keeps its data in an external file.".formatted(file.name()),
                    "Convert it with qemu-img, and pass the result with --disk ID=PATH.");
        }
        var extents = info.at("/format-specific/data/extents");
        var extentsByOffset = new TreeMap<>(Map.of(0L, file));
        long start = 0;
        for (var extent : extents) {
            var name = extent.path("filename").asString("");
            var isSameFile =
                    file.isArchiveMember()
                            ? name.startsWith("json:")
                            : name.equals(file.path().toString());
            var extentFile = isSameFile ? file : resolveExtent(file, name, allowedDirectory);
            boolean isFlat = Set.of("FLAT", "VMFS").contains(extent.path("format").asString(""));
            if (isFlat && extentFile.length() < extent.path("virtual-size").asLong(0)) {
                throw truncatedError(extentFile);
            }
            extentsByOffset.put(start, extentFile);
            start += extent.path("virtual-size").asLong(0);
        }
        return extentsByOffset;
    }

    private static FileSlice resolveExtent(
            FileSlice file, String name, Optional<SourceDirectory> allowedDirectory)
            throws IOException {
        var directory = allowedDirectory.orElse(new SourceDirectory(file.path()));
        if (allowedDirectory.isEmpty()
                || !name.startsWith("/")
                || !Path.of(name).toRealPath().startsWith(directory.root())
                || !Files.isRegularFile(Path.of(name))) {
            throw directory.outsideRootError(name);
        }
        return FileSlice.of(Path.of(name).toRealPath());
    }

    static ImportException truncatedError(FileSlice file) {
        return new ImportException(
                "%s is truncated.".formatted(file.name()), "Export or copy it again.");
    }
}
