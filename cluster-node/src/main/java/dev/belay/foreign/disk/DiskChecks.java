package dev.belay.foreign.disk;

import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import dev.belay.qemu.image.ImageContent;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;

/** Compares the files found for one VM's disks with its description, and with each other. */
final class DiskChecks {
    private static final long MIB = 1 << 20;

    private final Set<String> warnings = new CopyOnWriteArraySet<>();
    private final Map<Slice, Use> uses = new HashMap<>();

    /**
     * How a disk reaches a file.
     *
     * @param parent the reference to the parent disk that has the file; empty for the top layer
     */
    private record Use(String disk, Optional<String> parent) {}

    List<String> warnings() {
        return List.copyOf(warnings);
    }

    void warn(String warning) {
        warnings.add(warning);
    }

    /** Refuses a file that another disk also reads. Datastores may have files of the same name. */
    void claim(ForeignVm.Disk disk, DiskSource source) {
        if (source instanceof DiskSource.Image(var chain)) {
            for (var layer : chain.layers()) {
                var parent = Optional.of(layer.reference()).filter(_ -> !layer.equals(chain.top()));
                layer.files().forEach(file -> claim(file, new Use(disk.id(), parent)));
            }
        } else {
            source.files().forEach(file -> claim(file, new Use(disk.id(), Optional.empty())));
        }
    }

    private void claim(Slice file, Use use) {
        var other = uses.putIfAbsent(file, use);
        if (other == null) {
            return;
        }
        if (use.parent().isEmpty() || !use.parent().equals(other.parent())) {
            throw new ImportException(
                    "Disks %s and %s both resolve to %s."
                            .formatted(other.disk(), use.disk(), file.name()),
                    "Copy each disk's files into a directory of its own without renaming them, and pass it with --disk ID=PATH. A shared disk needs a copy for each use.");
        }
        warn(
                "Disks %s and %s have the same parent, %s. That is correct only if both are clones of it."
                        .formatted(other.disk(), use.disk(), Slice.shown(use.parent().get())));
    }

    void checkContent(ForeignVm.Disk disk, ImageChain chain) throws IOException {
        var top = chain.top();
        boolean isRaw = top.format().equals("raw");
        if (isRaw && !disk.sizeBytes().equals(Optional.of(top.size()))) {
            checkRaw(disk, top.file());
        }
        long described = disk.sizeBytes().orElse(top.size());
        var sizes =
                "%s has %d MiB, but the description says %d MiB"
                        .formatted(top.file().name(), top.size() / MIB, described / MIB);
        // A raw disk has no header that would show it, and a volume is found only by its name.
        if ((isRaw || disk.origin() instanceof ForeignVm.Volume) && top.size() + MIB < described) {
            throw new ImportException(
                    sizes + ", so it is truncated or is another disk.",
                    "Copy it again, or correct the size in the description.");
        }
        if (Math.abs(top.size() - described) > MIB) {
            warn(sizes + ". Check that it is the right disk.");
        }
    }

    /** A guest can write any header into its raw disk, so a header never selects the format. */
    private void checkRaw(ForeignVm.Disk disk, Slice file) throws IOException {
        var content = ImageContent.of(file.head(ImageContent.HEAD), file.name());
        if (content instanceof ImageContent.Other) {
            return;
        }
        var cause =
                "%s should be a raw disk, but its header says that it is ".formatted(file.name());
        var remedy = "Give it the extension of its format";
        if (content instanceof ImageContent.Foreign(var what, var command)) {
            cause += what + ".";
            remedy = "Run " + command;
        } else {
            cause += content instanceof ImageContent.Qcow2 ? "a qcow2 image." : "a VHD image.";
        }
        if (Files.isRegularFile(file.file()) && ImageChain.formatOf(file.name()).isEmpty()) {
            throw new ImportException(
                    cause,
                    "%s, and pass the result with --disk %s=PATH. If the guest wrote that header, use the extension .raw instead."
                            .formatted(remedy, disk.id()));
        }
        warn(
                cause
                        + " It is copied as it is, which is correct only if the guest wrote that header.");
    }

    void checkLength(ForeignVm.File described, List<Slice> parts) {
        long length = parts.stream().mapToLong(Slice::length).sum();
        if (described.length().orElse(length) != length) {
            warn(
                    "The file %s has %d bytes, but the description says %d. Check that it belongs to this export."
                            .formatted(
                                    parts.getFirst().name(),
                                    length,
                                    described.length().orElseThrow()));
        }
    }

    /**
     * Checks that a file from {@code --disk} is not an older state or a part of the described disk.
     *
     * @param described empty if the description's own files cannot be read
     */
    void checkOverride(ForeignVm.Disk disk, ImageChain given, Optional<DiskSource> described) {
        var file = given.top().file();
        if (described.orElse(null) instanceof DiskSource.Image image
                && image.files().contains(file)) {
            var top = image.chain().top();
            if (!top.files().contains(file)
                    || (!top.file().equals(file) && top.extents().size() > 1)) {
                throw new ImportException(
                        "%s is only the base or a part of disk %s, so the other data in %s would be left out."
                                .formatted(file.name(), disk.id(), top.file().name()),
                        "Remove --disk for this disk.");
            }
        } else if (disk.origin() instanceof ForeignVm.File named
                && (named.parents() > 0
                        || named.reference().matches("(?i).*(-\\d{6}\\.vmdk|\\.avhdx?)"))
                && !named.reference().endsWith(String.valueOf(file.file().getFileName()))) {
            warn(
                    "Disk %s was running on the snapshot '%s'. The changes in it are left out, unless %s includes them."
                            .formatted(disk.id(), Slice.shown(named.reference()), file.name()));
        }
    }

    /** Most formats do not record a sector size, but a GPT is always in the second sector. */
    void checkCopy(ForeignVm.Disk disk, Path raw) throws IOException {
        var head = new String(Slice.of(raw).head(8192), StandardCharsets.ISO_8859_1);
        if (head.startsWith("EFI PART", 4096) && !head.startsWith("EFI PART", 512)) {
            warn(
                    "Disk %s is partitioned for 4 KiB sectors, but Belay's disks have 512 bytes, so the guest will not find its partitions."
                            .formatted(disk.id()));
        }
    }
}
