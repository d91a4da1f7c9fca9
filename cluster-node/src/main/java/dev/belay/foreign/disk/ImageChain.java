package dev.belay.foreign.disk;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.image.ImageContent;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.image.VmdkDescriptor;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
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

/**
 * A disk image and its parents. Every file is checked before QEMU is told to read it, and QEMU
 * never follows a name by itself.
 *
 * @param layers topmost first
 */
record ImageChain(List<Layer> layers) {
    /** Hyper-V allows 50 checkpoints, and VMware 32 snapshots. */
    private static final int MAX_DEPTH = 64;

    private static final Map<String, String> FORMATS =
            Map.of(
                    "vmdk", "vmdk", "vhdx", "vhdx", "avhdx", "vhdx", "vhd", "vpc", "avhd", "vpc",
                    "qcow2", "qcow2", "vdi", "vdi", "raw", "raw");

    /**
     * One image of a chain.
     *
     * @param reference where its child expects it, which may be a path of the old host
     * @param size the virtual size in bytes
     * @param extents the files with its data, by the offset on the disk at which each starts
     * @param isDelta whether Belay has its own reader for the changes in it
     */
    record Layer(
            Slice file,
            String reference,
            String format,
            long size,
            NavigableMap<Long, Slice> extents,
            boolean isDelta) {
        List<Slice> files() {
            return Stream.concat(Stream.of(file), extents.values().stream()).distinct().toList();
        }

        long bytes() {
            return extents.values().stream().mapToLong(Slice::length).sum();
        }

        Slice extentAt(long offset) {
            return extents.headMap(offset, true).lastEntry().getValue();
        }
    }

    Layer top() {
        return layers.getFirst();
    }

    /** Returns the format that a file name stands for. */
    static Optional<String> formatOf(String name) {
        var lower = name.toLowerCase(Locale.ROOT);
        return lower.endsWith("-flat.vmdk")
                ? Optional.of("raw")
                : Optional.ofNullable(FORMATS.get(lower.substring(lower.lastIndexOf('.') + 1)));
    }

    /**
     * @param format empty: told by the content. A guest can write any header into a raw disk, so
     *     such an image must not refer to other files
     * @param directory where parents and extents may be; empty: there must be none
     */
    static ImageChain of(
            QemuSettings settings,
            Slice top,
            Optional<String> format,
            Optional<SourceDirectory> directory)
            throws IOException {
        var allowed = directory.filter(_ -> format.isPresent() && !top.isMember());
        var file = top;
        var type = format.isPresent() ? format.get() : probe(top);
        var layers = new ArrayList<Layer>();
        if (type.equals("vhdx") && !top.isMember()) {
            var vhdx = readVhdx(file);
            while (!vhdx.parentPaths().isEmpty()) {
                layers.add(
                        new Layer(
                                file,
                                file.name(),
                                type,
                                vhdx.size(),
                                new TreeMap<>(Map.of(0L, file)),
                                true));
                var parentFile = parent(file, vhdx.parentPaths(), allowed, layers.size());
                var parent = readVhdx(parentFile);
                if (!vhdx.isChildOf(parent)) {
                    throw wrongParent(parentFile, file);
                }
                file = parentFile;
                vhdx = parent;
            }
        }
        var reference = file.name();
        JsonNode parentId = MissingNode.getInstance();
        while (true) {
            var descriptor = descriptor(file, type);
            refuse(file, descriptor.flatMap(VmdkDescriptor::defect));
            var info = info(settings, file, type);
            long size = info.path("virtual-size").asLong();
            refuse(file, descriptor.flatMap(text -> text.sizeDefect(size)));
            var details = info.at("/format-specific/data");
            if (!parentId.isMissingNode() && !parentId.equals(details.path("cid"))) {
                throw wrongParent(file, layers.getLast().file());
            }
            parentId = details.path("parent-cid");
            var name =
                    descriptor
                            .flatMap(VmdkDescriptor::parent)
                            .orElse(info.path("backing-filename").asText());
            boolean isDelta = !name.isEmpty() && isEsxiDelta(details);
            layers.add(
                    new Layer(file, reference, type, size, extents(file, info, allowed), isDelta));
            if (name.isEmpty()) {
                return new ImageChain(layers);
            }
            reference = file.file().resolveSibling(name).normalize().toString();
            file = parent(file, List.of(name), allowed, layers.size());
            var declared =
                    Optional.ofNullable(info.path("backing-filename-format").textValue())
                            .or(() -> formatOf(name));
            if (declared.isEmpty() && !probe(file).equals("raw")) {
                throw new ImportException(
                        "The format of the parent disk %s is not recorded.".formatted(file.name()),
                        "Record it in the child with qemu-img rebase -u -F FORMAT -b PARENT, and try again.");
            }
            type = declared.orElse("raw");
        }
    }

    private static Optional<VmdkDescriptor> descriptor(Slice file, String format)
            throws IOException {
        return format.equals("vmdk")
                ? Optional.of(new VmdkDescriptor(file.head(VmdkDescriptor.MAX_BYTES)))
                : Optional.empty();
    }

    private static void refuse(Slice file, Optional<VmdkDescriptor.Defect> defect) {
        if (defect.isPresent()) {
            throw new ImportException(
                    file.name() + " " + defect.get().cause(), defect.get().remedy());
        }
    }

    private static boolean isEsxiDelta(JsonNode details) {
        var types = details.path("extents").findValuesAsText("format");
        return !types.isEmpty() && Set.of("VMFSSPARSE", "SESPARSE").containsAll(types);
    }

    private static ImportException wrongParent(Slice parent, Slice child) {
        return new ImportException(
                "%s is not the parent that %s was created from, or it has changed since."
                        .formatted(parent.name(), child.name()),
                "Export the VM again, with all of its snapshots or checkpoints.");
    }

    private static String probe(Slice file) throws IOException {
        var head = new String(file.head(512), StandardCharsets.ISO_8859_1);
        return Map.of("QFI\u00fb", "qcow2", "KDMV", "vmdk", "vhdxfile", "vhdx", "conectix", "vpc")
                .entrySet()
                .stream()
                .filter(magic -> head.startsWith(magic.getKey()))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("raw");
    }

    private static Vhdx readVhdx(Slice file) throws IOException {
        try (var channel = FileChannel.open(file.file())) {
            var vhdx = new Vhdx(channel, file.name());
            if (vhdx.sectorSize() != 512) {
                throw new ImportException(
                        "%s has 4 KiB logical sectors, but Belay's disks have 512 bytes."
                                .formatted(file.name()),
                        "Copy the data to a new disk with the default sector size in Hyper-V.");
            }
            return vhdx;
        }
    }

    private static Slice parent(
            Slice child, List<String> names, Optional<SourceDirectory> directory, int depth)
            throws IOException {
        if (depth >= MAX_DEPTH) {
            throw new ImportException(
                    "%s is in a chain of more than %d disks, or in a loop."
                            .formatted(child.name(), MAX_DEPTH),
                    "Merge the snapshots on the old hypervisor, and export the VM again.");
        }
        // Hyper-V's relative paths may be stale, so only their last part counts.
        for (var name : names) {
            var reference = name.substring(name.lastIndexOf('\\') + 1);
            var found =
                    directory.isPresent()
                            ? directory.get().find(reference, Export.parent(child.file()))
                            : Optional.<Path>empty();
            if (found.isPresent()) {
                return Slice.of(found.get());
            }
        }
        throw new ImportException(
                "The parent disk '%s' of %s is missing."
                        .formatted(Slice.shown(names.getFirst()), child.name()),
                directory.isPresent()
                        ? "Copy it into the same directory, or merge the snapshots and export the VM again."
                        : "Parents are followed only outside archives, and only if the file's extension names its format. Merge the snapshots and export the VM again.");
    }

    private static JsonNode info(QemuSettings settings, Slice file, String format)
            throws IOException {
        if (!FORMATS.containsValue(format)) {
            throw new ImportException(
                    "%s has the unsupported format '%s'."
                            .formatted(file.name(), Fields.shown(format)),
                    "Convert it with qemu-img, and pass the result with --disk ID=PATH.");
        }
        // QEMU would read zeros in place of the parent.
        if (format.equals("vpc")
                && ImageContent.of(file.head(ImageContent.HEAD), "")
                        instanceof ImageContent.Differencing) {
            throw new ImportException(
                    "%s is a differencing VHD, which cannot be imported.".formatted(file.name()),
                    "Delete the VM's checkpoints in Hyper-V, and export it again.");
        }
        // Opening a large image reads all of its tables, and a split VMDK has thousands of files.
        var info = new CompletableFuture<JsonNode>();
        var result =
                QemuImgCommand.of(settings, "info", "--output=json", "json:" + options(file, format))
                        .readingJson(info::complete)
                        .withStallLimit(settings.patience())
                        .run();
        if (!result.ok()) {
            throw unreadable(file, result.complaint());
        }
        return info.join();
    }

    static ImportException unreadable(Slice file, String why) {
        if (why.contains(" lock") || why.contains("another process")) {
            return new ImportException(
                    "%s is in use by another program.".formatted(file.name()),
                    "Shut the source VM down, and try again.");
        }
        return new ImportException(
                "Cannot read %s: %s."
                        .formatted(
                                file.name(),
                                Slice.shown(why.replaceAll("'json:\\{.*}': ", "it: "))),
                "Check that all of the disk's files are present and complete, or export it again.");
    }

    static ObjectNode options(Slice file, String format) {
        var options = StoredJson.MAPPER.createObjectNode().put("driver", format);
        return options.set("file", file.options());
    }

    /** Checks the other files of an image, and returns those with its data. */
    private static NavigableMap<Long, Slice> extents(
            Slice file, JsonNode info, Optional<SourceDirectory> allowed) throws IOException {
        if (info.at("/format-specific/data").has("data-file")) {
            throw new ImportException(
                    "%s keeps its data in an external file.".formatted(file.name()),
                    "Convert it with qemu-img, and pass the result with --disk ID=PATH.");
        }
        var extents = info.at("/format-specific/data/extents");
        var found = new TreeMap<>(Map.of(0L, file));
        long start = 0;
        for (var extent : extents) {
            var name = extent.path("filename").asText();
            var own =
                    file.isMember()
                            ? name.startsWith("json:")
                            : name.equals(file.file().toString());
            var part = own ? file : extent(file, name, allowed);
            boolean isFlat = Set.of("FLAT", "VMFS").contains(extent.path("format").asText());
            if (isFlat && part.length() < extent.path("virtual-size").asLong()) {
                throw truncated(part);
            }
            found.put(start, part);
            start += extent.path("virtual-size").asLong();
        }
        return found;
    }

    private static Slice extent(Slice file, String name, Optional<SourceDirectory> allowed)
            throws IOException {
        var directory = allowed.orElse(new SourceDirectory(file.file()));
        if (allowed.isEmpty()
                || !name.startsWith("/")
                || !Path.of(name).toRealPath().startsWith(directory.root())
                || !Files.isRegularFile(Path.of(name))) {
            throw directory.outside(name);
        }
        return Slice.of(Path.of(name).toRealPath());
    }

    static ImportException truncated(Slice file) {
        return new ImportException(
                "%s is truncated.".formatted(file.name()), "Export or copy it again.");
    }
}
