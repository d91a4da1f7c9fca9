package dev.belay.foreign.libvirt;

import dev.belay.model.Adopted;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Level;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.backup.ImageSaving;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.disk.TpmSlots;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Copies disks between libvirt's files and Belay's mirrored disks. Blocks. */
record DiskTransfer(Job job) {
    /** The cluster log and running guests may use the same file system. */
    private static final long RESERVED = 256 * QemuImg.MIB;

    /** Decides which disks are mirrored, and measures them. They still have libvirt's paths. */
    VmSpec planned(VmSpec spec, boolean mirror) {
        var disks = spec.disks().stream().map(disk -> planned(disk, mirror)).toList();
        return withFlashBytes(spec, spec.flash().map(k -> images().size(disks.get(k))).orElse(0L))
                .withDisks(disks)
                .at(
                        disks.stream().allMatch(DiskTransfer::isMirrored)
                                ? Level.COMPONENT
                                : Level.RESTART);
    }

    static VmSpec withFlashBytes(VmSpec spec, long bytes) {
        return spec.withAdopted(
                spec.adopted()
                        .map(old ->
                                new Adopted(
                                        old.driver(),
                                        old.domain(),
                                        old.uuid(),
                                        old.definition(),
                                        bytes)));
    }

    DiskSpec planned(DiskSpec disk, boolean mirror) {
        var file = file(disk);
        if (!Files.exists(file)) {
            throw Job.refusal(
                    file
                            + " does not exist. "
                            + (disk.isInternal()
                                    ? "Start the VM once in libvirt, which creates it, and shut it down."
                                    : "Mount its storage, or remove the disk."));
        }
        if (disk.isInternal()) {
            return disk;
        }
        if (mirror && !disk.readOnly()) {
            return new DiskSpec(
                    disk.name(),
                    DiskKind.MIRRORED,
                    disk.path(),
                    disk.format(),
                    Math.toIntExact(Math.ceilDiv(images().size(disk), QemuImg.MIB)),
                    false,
                    disk.bus());
        }
        if (!Files.isRegularFile(file)) {
            throw Job.refusal(
                    file
                            + " is a block device, which cannot be locked across servers. Copy it to a file on shared storage or, with KVM, use --mirror.");
        }
        return disk;
    }

    /** Returns the VM as a server needs it that gets its mirrored disks from another one. */
    static VmSpec withEmptyCopies(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk -> isMirrored(disk) ? disk.withoutPath() : disk)
                        .toList());
    }

    void requireSpace(List<DiskSpec> disks, Path directory) throws IOException {
        long needed =
                disks.stream()
                        .filter(disk -> isMirrored(disk) && !disk.isInternal())
                        .mapToLong(disk -> images().dataBytes(disk, file(disk).toString()))
                        .sum();
        if (needed > 0 && needed + RESERVED > Files.getFileStore(directory).getUsableSpace()) {
            throw Job.refusal(
                    "Copying the disks needs %d MiB in %s. Free up space."
                            .formatted((needed + RESERVED) / QemuImg.MIB, directory));
        }
    }

    /** Copies the mirrored disks, and returns the VM that starts from those copies. */
    VmSpec copyIn(VmSpec spec, Path directory) throws IOException {
        var disks = new ArrayList<>(spec.disks());
        for (int k : spec.mirroredDisks()) {
            var disk = disks.get(k);
            var copy = directory.resolve(ImportedDisks.fileName(spec.name(), disk));
            if (disk.isTpm()) {
                DurableFile.writeSecret(copy, TpmSlots.image(Files.readAllBytes(file(disk))));
            } else {
                copy(spec, k, copy, "raw");
            }
            disks.set(k, disk.withPath(copy.toString()).withFormat("raw"));
        }
        return spec.withDisks(disks);
    }

    /** Writes disk {@code k}, from its path, to a new file that only root can read. */
    void copy(VmSpec spec, int k, Path to, String format) throws IOException {
        var disk = spec.disks().get(k);
        long total = Math.max(1, spec.disks().stream().mapToLong(DiskSpec::sizeMiB).sum());
        long before = spec.disks().stream().limit(k).mapToLong(DiskSpec::sizeMiB).sum();
        DurableFile.writeSecret(to, new byte[0]);
        new ImageSaving(job.staging().settings())
                .convert(
                        List.of(
                                "-t",
                                DiskFiles.bypassesCache(to) ? "none" : "writeback",
                                "-f",
                                disk.format(),
                                "-O",
                                format,
                                file(disk).toString(),
                                to.toString()),
                        percent ->
                                job.progress()
                                        .percent(
                                                (int)
                                                        ((100 * before
                                                                        + (long) percent
                                                                                * disk.sizeMiB())
                                                                / total)));
        DurableFile.force(to);
    }

    static Path file(DiskSpec disk) {
        return Path.of(disk.path().orElseThrow());
    }

    static boolean isMirrored(DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED;
    }

    private QemuImg images() {
        return new QemuImg(job.staging().settings());
    }
}
