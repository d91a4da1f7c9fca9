package dev.belay.adoption;

import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.DurableFile;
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

/**
 * Copies a VM's disks when the VM is handed from libvirt to Belay or back. Copying is needed
 * because Belay stores mirrored disks in its own files. All file access is blocking.
 *
 * <p>Firmware storage (the UEFI variables and the TPM state) is also modeled as disks.
 */
record DiskTransfer(LibvirtJobContext context) {
    /**
     * Space to leave free, because the cluster log and running guests may use the same file system.
     */
    private static final long RESERVED_BYTES = 256 * QemuImg.MIB;

    /**
     * Decides which disks will be mirrored, and fills in their sizes. A disk keeps its libvirt path
     * until it is copied.
     *
     * @param retainedDisks disks that Belay already has for this VM. They are used instead of the
     *     matching libvirt disks.
     */
    VmSpec planDisks(VmSpec spec, boolean shouldMirror, Optional<RetainedDisks> retainedDisks) {
        var disks =
                spec.disks().stream()
                        .map(disk ->
                                retainedDisks
                                        .flatMap(retained -> retained.replacementFor(disk))
                                        .orElseGet(() -> planDisk(disk, shouldMirror)))
                        .toList();
        long uefiFlashBytes =
                spec.uefiVariablesDiskIndex()
                        .map(index -> qemuImg().sizeBytes(planDisk(spec.disks().get(index), false)))
                        .orElse(0L);
        return withUefiFlashBytes(spec, uefiFlashBytes)
                .withDisks(disks)
                .withLevel(
                        disks.stream().allMatch(DiskTransfer::isMirrored)
                                ? ProtectionLevel.COMPONENT
                                : ProtectionLevel.RESTART);
    }

    static VmSpec withUefiFlashBytes(VmSpec spec, long bytes) {
        return spec.withAdopted(
                spec.adopted()
                        .map(domain ->
                                new AdoptedDomain(
                                        domain.driver(),
                                        domain.domainName(),
                                        domain.uuid(),
                                        domain.definition(),
                                        bytes)));
    }

    DiskSpec planDisk(DiskSpec disk, boolean shouldMirror) {
        var file = pathOf(disk);
        if (!Files.exists(file)) {
            throw LibvirtJobContext.refusal(
                    file
                            + " does not exist. "
                            + (disk.isFirmwareStorage()
                                    ? "To create the file, start the VM once in libvirt and shut it down."
                                    : "Mount its storage, or remove the disk."));
        }
        if (disk.isFirmwareStorage()) {
            return disk;
        }
        if (shouldMirror && !disk.readOnly()) {
            return new DiskSpec(
                    disk.name(),
                    DiskKind.MIRRORED,
                    disk.path(),
                    disk.format(),
                    Math.toIntExact(Math.ceilDiv(qemuImg().sizeBytes(disk), QemuImg.MIB)),
                    false,
                    disk.bus());
        }
        if (!Files.isRegularFile(file)) {
            throw LibvirtJobContext.refusal(
                    file
                            + " is a block device, which cannot be locked across servers. Copy it to a file on shared storage"
                            + (disk.readOnly() ? "." : " or, with KVM, use --mirror."));
        }
        return disk;
    }

    /**
     * Removes the paths of the mirrored disks before other servers check the specification. Those
     * servers receive the disks by replication and do not need the files.
     */
    static VmSpec withoutMirroredDiskPaths(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk -> isMirrored(disk) ? disk.withoutPath() : disk)
                        .toList());
    }

    void requireFreeSpace(List<DiskSpec> disks, Path directory) throws IOException {
        long neededBytes =
                disks.stream()
                        .filter(disk -> isMirrored(disk) && !disk.isFirmwareStorage())
                        .mapToLong(disk -> qemuImg().dataBytes(disk, pathOf(disk).toString()))
                        .sum();
        if (neededBytes > 0
                && neededBytes + RESERVED_BYTES > Files.getFileStore(directory).getUsableSpace()) {
            throw LibvirtJobContext.refusal(
                    "Copying the disks needs %d MiB in %s. Free up space."
                            .formatted((neededBytes + RESERVED_BYTES) / QemuImg.MIB, directory));
        }
    }

    /**
     * Copies the mirrored disks into the directory, and returns a specification that refers to the
     * copies.
     */
    VmSpec copyToStaging(VmSpec spec, Path directory) throws IOException {
        var disks = new ArrayList<>(spec.disks());
        runInBulkQueue(
                spec,
                () -> {
                    // Check again, because other jobs may have used the space while this job was
                    // queued.
                    requireFreeSpace(disks, context.staging().settings().disksDir());
                    for (int index : spec.mirroredDiskIndexes()) {
                        disks.set(index, copyToStaging(spec, index, directory));
                    }
                });
        return spec.withDisks(disks);
    }

    private DiskSpec copyToStaging(VmSpec spec, int index, Path directory) throws IOException {
        var disk = spec.disks().get(index);
        var copy = directory.resolve(ImportedDisks.fileName(spec.name(), disk));
        if (disk.isTpm()) {
            DurableFile.writeSecret(
                    copy, TpmSlots.encodeDiskContent(Files.readAllBytes(pathOf(disk))));
        } else {
            copyDisk(spec, index, copy, "raw");
        }
        return disk.withPath(copy.toString()).withFormat("raw");
    }

    /** Copies the disk with the given index to a new file that only root can read. */
    void copyDisk(VmSpec spec, int index, Path to, String format) throws IOException {
        var disk = spec.disks().get(index);
        long total = totalBytes(spec.disks());
        long bytesBefore = totalBytes(spec.disks().subList(0, index));
        long size = totalBytes(List.of(disk));
        DurableFile.writeSecret(to, new byte[0]);
        var result =
                QemuImgCommand.convert(context.staging().settings())
                        .withLowPriority()
                        .withDirectWrites(DiskFiles.supportsDirectIo(to))
                        .withoutSmallHoles(
                                qemuImg().dataBytes(disk, pathOf(disk).toString()),
                                size,
                                to.toFile().getUsableSpace() - RESERVED_BYTES)
                        .withArgs("-f", disk.format(), "-O", format)
                        .withArgs(pathOf(disk).toString(), to.toString())
                        .toTool()
                        .run(toolProgress -> {
                            context.progress()
                                    .reportBytes(
                                            bytesBefore + toolProgress.processedBytes(size), total);
                            // The copy can exceed the estimated size, because small holes are
                            // written as zeros.
                            if (!disk.isFirmwareStorage()
                                    && to.toFile().getUsableSpace() < RESERVED_BYTES) {
                                throw LibvirtJobContext.refusal(
                                        "The file system of %s is almost full. Free up space."
                                                .formatted(to));
                            }
                        });
        if (!result.isSuccess()) {
            throw LibvirtJobContext.refusal(
                    "Cannot copy %s to %s: %s.".formatted(pathOf(disk), to, result.errorMessage()));
        }
        DurableFile.force(to);
    }

    /**
     * Runs the task in the server's queue for large disk jobs. A task that copies only the small
     * UEFI and TPM files bypasses the queue.
     */
    void runInBulkQueue(VmSpec spec, Await.Step copyTask) throws IOException {
        if (!mirrorsGuestDisks(spec)) {
            copyTask.run();
            return;
        }
        try (var _ =
                context.staging()
                        .bulkQueue()
                        .acquire(
                                BulkQueue.Urgency.BACKGROUND,
                                spec.priority(),
                                "disk copies",
                                context.progress()::reportWaiting)) {
            copyTask.run();
        }
    }

    private static long totalBytes(List<DiskSpec> disks) {
        return disks.stream().mapToLong(DiskSpec::sizeMiB).sum() * QemuImg.MIB;
    }

    static Path pathOf(DiskSpec disk) {
        return Path.of(disk.path().orElseThrow());
    }

    static boolean isMirrored(DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED;
    }

    static boolean mirrorsGuestDisks(VmSpec spec) {
        return spec.disks().stream()
                .anyMatch(disk -> isMirrored(disk) && !disk.isFirmwareStorage());
    }

    private QemuImg qemuImg() {
        return new QemuImg(context.staging().settings());
    }
}
