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
    record Image(ImageChain chain, Slice file) implements DiskSource {}

    /** QEMU cannot read a gzip file, so it is unpacked first. */
    record Gzipped(Slice file, Optional<String> format) implements DiskSource {}

    /** A directory of chunks in the XVA. */
    record Chunks(String directory) implements DiskSource {}

    record Blank() implements DiskSource {}

    /** A disk that was not found. Only a preview may have one. */
    record Missing(ImportException why) implements DiskSource {}

    /**
     * Finds and checks the data of a disk.
     *
     * @param override the path that the user gave for this disk
     */
    static DiskSource of(
            QemuSettings settings, Export export, ForeignVm.Disk disk, Optional<Path> override)
            throws IOException {
        var described =
                disk.origin() instanceof ForeignVm.File file
                        ? file.format()
                        : Optional.<String>empty();
        if (override.isPresent()) {
            var path = override.get();
            if (!Files.exists(path)) {
                throw new ImportException(
                        "%s does not exist on server %s."
                                .formatted(Slice.shown(path), settings.serverName()),
                        "Correct the path in --disk.");
            }
            var real = path.toRealPath();
            var format =
                    ImageChain.formatOf(path.toString())
                            .or(() ->
                                    Files.isRegularFile(real)
                                            ? described.filter("raw"::equals)
                                            : described.or(() -> Optional.of("raw")));
            return image(
                    settings, Slice.of(real), format, new SourceDirectory(Export.parent(real)));
        }
        return switch (disk.origin()) {
            case ForeignVm.Blank _ -> new Blank();
            case ForeignVm.Chunks(var directory) ->
                    export.isXva() && disk.sizeBytes().isPresent()
                            ? new Chunks(directory)
                            : missing(export, disk, directory);
            case ForeignVm.File(var reference, _, var gzip, _, _) -> {
                var found = export.find(reference);
                var format =
                        described.or(
                                () -> ImageChain.formatOf(reference.replaceFirst("\\.gz$", "")));
                yield found.isEmpty()
                        ? missing(export, disk, reference)
                        : gzip
                                ? new Gzipped(found.get(), format)
                                : image(settings, found.get(), format, export.directory());
            }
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

    private static DiskSource image(
            QemuSettings settings, Slice file, Optional<String> format, SourceDirectory directory)
            throws IOException {
        return new Image(ImageChain.of(settings, file, format, Optional.of(directory)), file);
    }

    private static DiskSource missing(Export export, ForeignVm.Disk disk, String reference) {
        return new Missing(
                new ImportException(
                        "Disk %s ('%s') was not found in or next to %s."
                                .formatted(
                                        Fields.shown(disk.id()),
                                        Slice.shown(reference),
                                        Slice.shown(export.file())),
                        "Copy it there, or pass its path with --disk %s=PATH."
                                .formatted(Fields.shown(disk.id()))));
    }
}
