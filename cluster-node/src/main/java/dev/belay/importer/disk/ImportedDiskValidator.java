package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.importer.ForeignVm;
import dev.belay.importer.ImportException;
import dev.belay.qemu.image.ImageContent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;

/**
 * Checks that the disk files of an imported VM match the VM's description, and that different disks
 * do not resolve to the same file.
 */
final class ImportedDiskValidator {
    private static final long MIB = 1 << 20;

    private final Set<String> warnings = new CopyOnWriteArraySet<>();
    private final Map<FileSlice, FileUse> uses = new HashMap<>();

    /**
     * Records which disk uses a file.
     *
     * @param parentReference if the file belongs to a parent image, the path by which the child
     *     image refers to that parent; otherwise empty
     */
    private record FileUse(String diskId, Optional<String> parentReference) {}

    List<String> warnings() {
        return List.copyOf(warnings);
    }

    void warn(String warning) {
        warnings.add(warning);
    }

    /**
     * Registers a disk's files, and throws if another disk already uses one of them. Such a clash
     * can occur when files from different datastores have the same name. If both disks refer to the
     * file as a parent image, and by the same path, this method only warns.
     */
    void registerUse(ForeignVm.Disk disk, DiskSource source) {
        if (source instanceof DiskSource.Image(var chain)) {
            for (var layer : chain.layers()) {
                var parentReference =
                        Optional.of(layer.reference()).filter(_ -> !layer.equals(chain.top()));
                layer.files()
                        .forEach(
                                file -> registerUse(file, new FileUse(disk.id(), parentReference)));
            }
        } else {
            source.files()
                    .forEach(file -> registerUse(file, new FileUse(disk.id(), Optional.empty())));
        }
    }

    private void registerUse(FileSlice file, FileUse use) {
        var earlierUse = uses.putIfAbsent(file, use);
        if (earlierUse == null) {
            return;
        }
        if (use.parentReference().isEmpty()
                || !use.parentReference().equals(earlierUse.parentReference())) {
            throw new ImportException(
                    "Disks %s and %s both resolve to %s."
                            .formatted(earlierUse.diskId(), use.diskId(), file.name()),
                    "Copy each disk's files into a directory of its own without renaming them, and pass it with --disk ID=PATH. A shared disk needs a copy for each use.");
        }
        warn(
                "Disks %s and %s have the same parent, %s. That is correct only if both are clones of it."
                        .formatted(
                                earlierUse.diskId(),
                                use.diskId(),
                                FileSlice.toDisplayText(use.parentReference().get())));
    }

    void checkContent(ForeignVm.Disk disk, ImageChain chain) throws IOException {
        var top = chain.top();
        boolean isRaw = top.format().equals("raw");
        if (isRaw && !disk.sizeBytes().equals(Optional.of(top.size()))) {
            checkForImageHeader(disk, top.file());
        }
        long declaredSize = disk.sizeBytes().orElse(top.size());
        var sizeMessage =
                "%s has %d MiB, but the description says %d MiB"
                        .formatted(top.file().name(), top.size() / MIB, declaredSize / MIB);
        // The size is the only way to verify a raw disk or a Proxmox volume. A raw disk has no
        // header, and a Proxmox volume's file is found by name alone.
        if ((isRaw || disk.location() instanceof ForeignVm.ProxmoxVolume)
                && top.size() + MIB < declaredSize) {
            throw new ImportException(
                    sizeMessage + ", so it is truncated or is another disk.",
                    "Copy it again, or correct the size in the description.");
        }
        if (Math.abs(top.size() - declaredSize) > MIB) {
            warn(sizeMessage + ". Check that it is the right disk.");
        }
    }

    /**
     * Reports a supposedly raw disk that starts with the header of another format. Belay does not
     * switch to that format, because the guest may have written the header.
     */
    private void checkForImageHeader(ForeignVm.Disk disk, FileSlice file) throws IOException {
        var content = ImageContent.of(file.readFirstBytes(ImageContent.HEAD_BYTES), file.name());
        if (content instanceof ImageContent.Unrecognized) {
            return;
        }
        var message =
                "%s should be a raw disk, but its header says that it is ".formatted(file.name());
        var remedy = "Give it the extension of its format";
        if (content instanceof ImageContent.Unsupported(var contentKind, var command)) {
            message += contentKind + ".";
            remedy = "Run " + command;
        } else {
            message += content instanceof ImageContent.Qcow2 ? "a qcow2 image." : "a VHD image.";
        }
        if (Files.isRegularFile(file.path())
                && ImageChain.formatFromExtension(file.name()).isEmpty()) {
            throw new ImportException(
                    message,
                    "%s, and pass the result with --disk %s=PATH. If the guest wrote that header, use the extension .raw instead."
                            .formatted(remedy, disk.id()));
        }
        warn(
                message
                        + " It is copied as it is, which is correct only if the guest wrote that header.");
    }

    void warnIfLengthDiffers(ForeignVm.ImageFile declaredFile, List<FileSlice> parts) {
        long length = parts.stream().mapToLong(FileSlice::length).sum();
        if (declaredFile.length().orElse(length) != length) {
            warn(
                    "The file %s has %d bytes, but the description says %d. Check that it belongs to this export."
                            .formatted(
                                    parts.getFirst().name(),
                                    length,
                                    declaredFile.length().orElseThrow()));
        }
    }

    /**
     * Checks that the file given with {@code --disk} holds the whole disk in its current state,
     * rather than a parent image or a single extent.
     *
     * @param declaredSource the files listed in the VM description; empty if they cannot be read
     */
    void checkOverride(
            ForeignVm.Disk disk, ImageChain override, Optional<DiskSource> declaredSource) {
        var file = override.top().file();
        if (declaredSource.orElse(null) instanceof DiskSource.Image image
                && image.files().contains(file)) {
            var top = image.chain().top();
            if (!top.files().contains(file)
                    || (!top.file().equals(file) && top.extents().size() > 1)) {
                throw new ImportException(
                        "%s is only the base or a part of disk %s, so the other data in %s would be left out."
                                .formatted(file.name(), disk.id(), top.file().name()),
                        "Remove --disk for this disk.");
            }
        } else if (disk.location() instanceof ForeignVm.ImageFile declaredFile
                && (declaredFile.minBackingFileCount() > 0
                        || declaredFile.reference().matches("(?i).*(-\\d{6}\\.vmdk|\\.avhdx?)"))
                && !declaredFile.reference().endsWith(String.valueOf(file.path().getFileName()))) {
            warn(
                    "Disk %s was running on the snapshot '%s'. The changes in it are left out, unless %s includes them."
                            .formatted(
                                    disk.id(),
                                    FileSlice.toDisplayText(declaredFile.reference()),
                                    file.name()));
        }
    }

    /**
     * Infers the sector size from the offset of the GPT header, which is always in the second
     * sector. Most image formats do not record the sector size.
     */
    void warnIfPartitionedFor4kSectors(ForeignVm.Disk disk, Path rawFile) throws IOException {
        var head = new String(FileSlice.of(rawFile).readFirstBytes(8192), ISO_8859_1);
        if (head.startsWith("EFI PART", 4096) && !head.startsWith("EFI PART", 512)) {
            warn(
                    "Disk %s is partitioned for 4 KiB sectors, but Belay's disks have 512-byte sectors, so the guest will not find its partitions."
                            .formatted(disk.id()));
        }
    }
}
