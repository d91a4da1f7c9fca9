package dev.belay.importer.disk;

import dev.belay.importer.ForeignVm;
import dev.belay.importer.ImportException;
import dev.belay.input.FieldReader;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The source of the data for one imported disk. */
sealed interface DiskSource {
    record Image(ImageChain chain) implements DiskSource {}

    /**
     * A file that must be unpacked before QEMU can read it, because it is gzipped, split into
     * chunks or stored as a sparse tar entry.
     */
    record Packed(List<FileSlice> chunks, boolean gzip, Optional<String> format)
            implements DiskSource {
        long storedBytes() {
            return chunks.stream().mapToLong(FileSlice::storedBytes).sum();
        }

        long length() {
            return chunks.stream().mapToLong(FileSlice::length).sum();
        }
    }

    /** A disk that is stored as a directory of chunks in a XenServer export (XVA). */
    record XvaChunks(String directory) implements DiskSource {}

    record Blank() implements DiskSource {}

    /**
     * A disk that was not found. The import can still be previewed, but copying throws {@code
     * error}.
     */
    record Missing(ImportException error) implements DiskSource {}

    /**
     * Returns the files that hold the disk's data, starting with the main file. The list is empty
     * for a disk in an XVA.
     */
    default List<FileSlice> files() {
        return switch (this) {
            case Image(var chain) ->
                    chain.layers().stream().flatMap(layer -> layer.files().stream()).toList();
            case Packed packed -> packed.chunks();
            case XvaChunks _, Blank _, Missing _ -> List.of();
        };
    }

    /** Opens the file that the user specified with {@code --disk}. */
    static DiskSource fromUserPath(
            QemuSettings settings,
            VmExport export,
            ForeignVm.Disk disk,
            Path path,
            ImportedDiskValidator validator)
            throws IOException {
        if (!Files.exists(path)) {
            throw new ImportException(
                    "%s does not exist on server %s."
                            .formatted(FileSlice.toDisplayText(path), settings.serverName()),
                    "Correct the path in --disk.");
        }
        var declaredFormat =
                disk.location() instanceof ForeignVm.ImageFile file
                        ? file.format()
                        : Optional.<String>empty();
        var realPath = path.toRealPath();
        var format =
                ImageChain.formatFromExtension(path.toString())
                        .or(() ->
                                Files.isRegularFile(realPath)
                                        ? declaredFormat.filter("raw"::equals)
                                        : declaredFormat.or(() -> Optional.of("raw")));
        var image =
                openImage(
                        settings,
                        FileSlice.of(realPath),
                        format,
                        new SourceDirectory(VmExport.parentDirectory(realPath)));
        validator.checkOverride(disk, image.chain(), tryResolve(settings, export, disk));
        return image;
    }

    private static Optional<DiskSource> tryResolve(
            QemuSettings settings, VmExport export, ForeignVm.Disk disk) {
        try {
            return Optional.of(resolve(settings, export, disk, new ImportedDiskValidator()));
        } catch (ImportException | IOException _) {
            return Optional.empty();
        }
    }

    /** Finds a disk's data at the location given in the source VM's configuration. */
    static DiskSource resolve(
            QemuSettings settings,
            VmExport export,
            ForeignVm.Disk disk,
            ImportedDiskValidator validator)
            throws IOException {
        return switch (disk.location()) {
            case ForeignVm.BlankDisk _ -> new Blank();
            case ForeignVm.XvaChunks(var directory) ->
                    export.isXva() && disk.sizeBytes().isPresent()
                            ? new XvaChunks(directory)
                            : missing(export, disk, directory);
            case ForeignVm.ImageFile file -> fromFile(settings, export, disk, file, validator);
            case ForeignVm.ExternalDisk(var reference) ->
                    new Missing(
                            new ImportException(
                                    "Disk %s ('%s') cannot be read directly."
                                            .formatted(
                                                    FieldReader.toDisplayText(disk.id()),
                                                    FileSlice.toDisplayText(reference)),
                                    "Make a plain copy with qemu-img convert, and pass it with --disk %s=PATH."
                                            .formatted(FieldReader.toDisplayText(disk.id()))));
            case ForeignVm.ProxmoxVolume(var reference) ->
                    fromProxmoxVolume(settings, export, disk, reference);
        };
    }

    private static DiskSource fromFile(
            QemuSettings settings,
            VmExport export,
            ForeignVm.Disk disk,
            ForeignVm.ImageFile file,
            ImportedDiskValidator validator)
            throws IOException {
        var chunks = export.findChunks(file.reference());
        if (chunks.isEmpty()) {
            return missing(export, disk, file.reference());
        }
        validator.warnIfLengthDiffers(file, chunks);
        var format =
                file.format()
                        .or(() ->
                                ImageChain.formatFromExtension(
                                        file.reference().replaceFirst("\\.gz$", "")));
        if (file.gzip() || chunks.size() > 1 || chunks.getFirst().isSparse()) {
            return new Packed(chunks, file.gzip(), format);
        }
        var image = openImage(settings, chunks.getFirst(), format, export.directory());
        int backingFileCount = image.chain().layers().size() - 1;
        if (backingFileCount < file.minBackingFileCount()) {
            validator.warn(
                    "According to the source VM's description, disk %s has %d backing files, but its image refers to only %d. Unless they were merged, data is missing: link each image to its backing file with qemu-img rebase -u, and import again."
                            .formatted(disk.id(), file.minBackingFileCount(), backingFileCount));
        }
        return image;
    }

    /** Looks for a copy of the volume next to the VM's configuration file. */
    private static DiskSource fromProxmoxVolume(
            QemuSettings settings, VmExport export, ForeignVm.Disk disk, String reference)
            throws IOException {
        var name =
                reference.substring(
                        Math.max(reference.lastIndexOf(':'), reference.lastIndexOf('/')) + 1);
        for (var candidate : List.of(name, name + ".raw", name + ".qcow2")) {
            var match = export.findFile(candidate);
            if (match.isPresent()) {
                var format = ImageChain.formatFromExtension(candidate).or(() -> Optional.of("raw"));
                return openImage(settings, match.get(), format, export.directory());
            }
        }
        return missing(export, disk, reference);
    }

    private static Image openImage(
            QemuSettings settings,
            FileSlice file,
            Optional<String> format,
            SourceDirectory directory)
            throws IOException {
        return new Image(ImageChain.of(settings, file, format, Optional.of(directory)));
    }

    private static DiskSource missing(VmExport export, ForeignVm.Disk disk, String reference) {
        return new Missing(
                new ImportException(
                        "Disk %s ('%s') was not found %s %s."
                                .formatted(
                                        FieldReader.toDisplayText(disk.id()),
                                        FileSlice.toDisplayText(reference),
                                        export.isOva() ? "in" : "next to",
                                        FileSlice.toDisplayText(export.file())),
                        "%s, or pass its path with --disk %s=PATH."
                                .formatted(
                                        export.isOva() ? "Export the VM again" : "Copy it there",
                                        FieldReader.toDisplayText(disk.id()))));
    }
}
