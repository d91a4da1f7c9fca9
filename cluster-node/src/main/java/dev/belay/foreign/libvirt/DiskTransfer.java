package dev.belay.foreign.libvirt;

import dev.belay.model.Adopted;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Level;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.image.QemuImgCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Copies disks between libvirt's files and Belay's mirrored disks. Blocks. */
record DiskTransfer(Job job) {
    /** The cluster log and running guests may use the same file system. */
    private static final long RESERVED = 256 * QemuImg.MIB;

    /** Decides which disks are mirrored, and measures them. New ones still have libvirt's paths. */
    VmSpec planned(VmSpec spec, boolean mirror, Optional<EarlierDisks> earlier) {
        var disks =
                spec.disks().stream()
                        .map(disk ->
                                earlier.flatMap(old -> old.replacing(disk))
                                        .orElseGet(() -> planned(disk, mirror)))
                        .toList();
        long flashBytes =
                spec.flash()
                        .map(k -> images().size(planned(spec.disks().get(k), false)))
                        .orElse(0L);
        return withFlashBytes(spec, flashBytes)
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
        queued(
                spec,
                () -> {
                    // Other jobs may have used the space meanwhile.
                    requireSpace(disks, job.staging().settings().disksDir());
                    for (int k : spec.mirroredDisks()) {
                        disks.set(k, copyIn(spec, k, directory));
                    }
                });
        return spec.withDisks(disks);
    }

    private DiskSpec copyIn(VmSpec spec, int k, Path directory) throws IOException {
        var disk = spec.disks().get(k);
        var copy = directory.resolve(ImportedDisks.fileName(spec.name(), disk));
        if (disk.isTpm()) {
            DurableFile.writeSecret(copy, TpmSlots.image(Files.readAllBytes(file(disk))));
        } else {
            copy(spec, k, copy, "raw");
        }
        return disk.withPath(copy.toString()).withFormat("raw");
    }

    /** Writes disk {@code k}, from its path, to a new file that only root can read. */
    void copy(VmSpec spec, int k, Path to, String format) throws IOException {
        var disk = spec.disks().get(k);
        long total = bytes(spec.disks());
        long before = bytes(spec.disks().subList(0, k));
        long size = bytes(List.of(disk));
        DurableFile.writeSecret(to, new byte[0]);
        var result =
                QemuImgCommand.convert(job.staging().settings())
                        .nice()
                        .directWrites(DiskFiles.bypassesCache(to))
                        .withoutSmallHoles()
                        .with("-f", disk.format(), "-O", format)
                        .with(file(disk).toString(), to.toString())
                        .tool()
                        .run(status -> {
                            job.progress().bytes(before + status.bytesOf(size), total);
                            // Filling small holes can take more space than was measured.
                            if (!disk.isInternal() && to.toFile().getUsableSpace() < RESERVED) {
                                throw Job.refusal(
                                        "The file system of %s is almost full. Free up space."
                                                .formatted(to));
                            }
                        });
        if (!result.ok()) {
            throw Job.refusal(
                    "Cannot copy %s to %s: %s.".formatted(file(disk), to, result.complaint()));
        }
        DurableFile.force(to);
    }

    /** Copies once the server's queue allows it. UEFI variables and a TPM are too small to wait. */
    void queued(VmSpec spec, Waiting.Step copying) throws IOException {
        if (!mirrorsGuestDisks(spec)) {
            copying.take();
            return;
        }
        try (var _ =
                job.staging()
                        .bulk()
                        .enter(
                                BulkQueue.Urgency.BACKGROUND,
                                spec.priority(),
                                "disk copies",
                                job.progress()::waitingFor)) {
            copying.take();
        }
    }

    private static long bytes(List<DiskSpec> disks) {
        return disks.stream().mapToLong(DiskSpec::sizeMiB).sum() * QemuImg.MIB;
    }

    static Path file(DiskSpec disk) {
        return Path.of(disk.path().orElseThrow());
    }

    static boolean isMirrored(DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED;
    }

    static boolean mirrorsGuestDisks(VmSpec spec) {
        return spec.disks().stream().anyMatch(disk -> isMirrored(disk) && !disk.isInternal());
    }

    private QemuImg images() {
        return new QemuImg(job.staging().settings());
    }
}
