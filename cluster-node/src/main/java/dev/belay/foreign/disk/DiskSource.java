package dev.belay.foreign.disk;

import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Where the data of one disk comes from. */
sealed interface DiskSource {
    record Image(ImageChain chain) implements DiskSource {}

    /** A gzipped, chunked or sparsely archived file, which is unpacked before QEMU can read it. */
    record Packed(List<Slice> parts, boolean gzip, Optional<String> format) implements DiskSource {
        long storedBytes() {
            return parts.stream().mapToLong(Slice::storedBytes).sum();
        }

        long length() {
            return parts.stream().mapToLong(Slice::length).sum();
        }
    }

    /** A directory of chunks in the XVA. */
    record Chunks(String directory) implements DiskSource {}

    record Blank() implements DiskSource {}

    /** A disk that was not found. Only a preview may have one. */
    record Missing(ImportException why) implements DiskSource {}

    /** Returns every file that is read, starting with the one that names the disk. */
    default List<Slice> files() {
        return switch (this) {
            case Image(var chain) ->
                    chain.layers().stream().flatMap(layer -> layer.files().stream()).toList();
            case Packed packed -> packed.parts();
            case Chunks _, Blank _, Missing _ -> List.of();
        };
    }

    /** Opens the path that the user gave for a disk. */
    static DiskSource given(
            QemuSettings settings, Export export, ForeignVm.Disk disk, Path path, DiskChecks checks)
            throws IOException {
        if (!Files.exists(path)) {
            throw new ImportException(
                    "%s does not exist on server %s."
                            .formatted(Slice.shown(path), settings.serverName()),
                    "Correct the path in --disk.");
        }
        var described =
                disk.origin() instanceof ForeignVm.File file
                        ? file.format()
                        : Optional.<String>empty();
        var real = path.toRealPath();
        var format =
                ImageChain.formatOf(path.toString())
                        .or(() ->
                                Files.isRegularFile(real)
                                        ? described.filter("raw"::equals)
                                        : described.or(() -> Optional.of("raw")));
        var image =
                image(settings, Slice.of(real), format, new SourceDirectory(Export.parent(real)));
        checks.checkOverride(disk, image.chain(), ifReadable(settings, export, disk));
        return image;
    }

    private static Optional<DiskSource> ifReadable(
            QemuSettings settings, Export export, ForeignVm.Disk disk) {
        try {
            return Optional.of(of(settings, export, disk, new DiskChecks()));
        } catch (ImportException | IOException _) {
            return Optional.empty();
        }
    }

    /** Finds the data of a disk where its description says. */
    static DiskSource of(
            QemuSettings settings, Export export, ForeignVm.Disk disk, DiskChecks checks)
            throws IOException {
        return switch (disk.origin()) {
            case ForeignVm.Blank _ -> new Blank();
            case ForeignVm.Chunks(var directory) ->
                    export.isXva() && disk.sizeBytes().isPresent()
                            ? new Chunks(directory)
                            : missing(export, disk, directory);
            case ForeignVm.File file -> file(settings, export, disk, file, checks);
            case ForeignVm.External(var reference) ->
                    new Missing(
                            new ImportException(
                                    "Disk %s ('%s') cannot be read directly."
                                            .formatted(
                                                    Fields.shown(disk.id()),
                                                    Slice.shown(reference)),
                                    "Make a plain copy with qemu-img convert, and pass it with --disk %s=PATH."
                                            .formatted(Fields.shown(disk.id()))));
            case ForeignVm.Volume(var reference) -> volume(settings, export, disk, reference);
        };
    }

    private static DiskSource file(
            QemuSettings settings,
            Export export,
            ForeignVm.Disk disk,
            ForeignVm.File file,
            DiskChecks checks)
            throws IOException {
        var parts = export.parts(file.reference());
        if (parts.isEmpty()) {
            return missing(export, disk, file.reference());
        }
        checks.checkLength(file, parts);
        var format =
                file.format()
                        .or(() -> ImageChain.formatOf(file.reference().replaceFirst("\\.gz$", "")));
        if (file.gzip() || parts.size() > 1 || parts.getFirst().isSparse()) {
            return new Packed(parts, file.gzip(), format);
        }
        var image = image(settings, parts.getFirst(), format, export.directory());
        int parents = image.chain().layers().size() - 1;
        if (parents < file.parents()) {
            checks.warn(
                    "The description gives disk %s %d backing files, but its own files name only %d. Unless they were merged, data is missing: record each with qemu-img rebase -u, and import again."
                            .formatted(disk.id(), file.parents(), parents));
        }
        return image;
    }

    /** A volume is found if its file was copied next to the description. */
    private static DiskSource volume(
            QemuSettings settings, Export export, ForeignVm.Disk disk, String reference)
            throws IOException {
        var name =
                reference.substring(
                        Math.max(reference.lastIndexOf(':'), reference.lastIndexOf('/')) + 1);
        for (var candidate : List.of(name, name + ".raw", name + ".qcow2")) {
            var found = export.find(candidate);
            if (found.isPresent()) {
                var format = ImageChain.formatOf(candidate).or(() -> Optional.of("raw"));
                return image(settings, found.get(), format, export.directory());
            }
        }
        return missing(export, disk, reference);
    }

    private static Image image(
            QemuSettings settings, Slice file, Optional<String> format, SourceDirectory directory)
            throws IOException {
        return new Image(ImageChain.of(settings, file, format, Optional.of(directory)));
    }

    private static DiskSource missing(Export export, ForeignVm.Disk disk, String reference) {
        return new Missing(
                new ImportException(
                        "Disk %s ('%s') was not found %s %s."
                                .formatted(
                                        Fields.shown(disk.id()),
                                        Slice.shown(reference),
                                        export.isOva() ? "in" : "next to",
                                        Slice.shown(export.file())),
                        "%s, or pass its path with --disk %s=PATH."
                                .formatted(
                                        export.isOva() ? "Export the VM again" : "Copy it there",
                                        Fields.shown(disk.id()))));
    }
}
