package dev.belay.qemu.disk;

import dev.belay.backup.BackgroundCheck;
import dev.belay.backup.Verification;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegMarks.Mark;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes legs for a VM that starts here, from their images or empty, and enlarges them. Blocks. */
final class NewLegs {
    private static final Logger log = LoggerFactory.getLogger(NewLegs.class);

    private final LegPaths paths;
    private final LegMarks marks;
    private final QemuImg images;
    private final ImportedDisks imported;
    private final CopyWatch watch;

    NewLegs(
            LegPaths paths,
            LegMarks marks,
            QemuImg images,
            ImportedDisks imported,
            CopyWatch watch) {
        this.watch = watch;
        this.imported = imported;
        this.paths = paths;
        this.marks = marks;
        this.images = images;
    }

    /** All of a VM that never ran. */
    void first(VmName vm, Epoch epoch, List<DiskSpec> disks) throws IOException {
        marks.begin(vm, epoch);
        // The VM may have had others by then.
        for (var old :
                marks.of(vm)
                        .filter(m -> m.kind() == Mark.Kind.UNUSED)
                        .map(Mark::disks)
                        .orElse(List.of())) {
            Files.deleteIfExists(paths.leg(vm, old));
        }
        marks.put(
                vm, new Mark(Mark.Kind.UNUSED, epoch, disks.stream().map(DiskSpec::name).toList()));
        for (var disk : disks) {
            Files.deleteIfExists(paths.leg(vm, disk));
            make(vm, disk);
        }
    }

    /**
     * Those that a VM got later. What a guest may have written to stays as it is: one that ran for
     * a moment may not be known to have run.
     */
    void later(VmName vm, List<DiskSpec> disks) throws IOException {
        var unused = marks.unused(vm);
        var missing =
                disks.stream()
                        .filter(disk ->
                                unused.contains(disk.name()) || !Files.exists(paths.leg(vm, disk)))
                        .toList();
        if (missing.isEmpty()) {
            return;
        }
        marks.putUnused(vm, missing.stream().map(DiskSpec::name).toList());
        for (var disk : missing) {
            Files.deleteIfExists(paths.leg(vm, disk));
            make(vm, disk);
        }
    }

    private void make(VmName vm, DiskSpec disk) throws IOException {
        var leg = paths.leg(vm, disk);
        // Whole or not at all: a copy that was cut short never gets the leg's name.
        var fresh = LegPaths.unfinished(leg);
        Files.deleteIfExists(fresh);
        if (disk.path().isPresent() && !imported.link(vm, disk, fresh)) {
            var image = disk.path().get();
            images.requireComplete(disk);
            long bytes = images.dataBytes(disk, image);
            watch.whenAdmitted(bytes, () -> copy(disk, image, bytes, fresh));
        }
        enlarge(fresh, disk);
        Files.move(fresh, leg, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.folder(vm));
    }

    /**
     * Copies an image. If it is part of a backup, this server checks what it reads, however the VM
     * was created.
     */
    private void copy(DiskSpec disk, String image, long bytes, Path to) throws IOException {
        try (var check =
                new BackgroundCheck(progress -> Verification.ofImage(Path.of(image), progress))) {
            images.copy(disk, image, bytes, to);
            var problem =
                    check.await(verified -> {
                        watch.check();
                        watch.progress(verified);
                    });
            if (problem.isPresent()) {

                throw new HypervisorException(
                        "The backup in %1$s is damaged: %2$s. Find an intact one with: belay vm backup verify %1$s"
                                .formatted(Path.of(image).getParent(), problem.get()),
                        true);
            }
        } catch (HypervisorException e) {
            Files.deleteIfExists(to);
            throw e;
        }
    }

    /** To what they shall have by now. None ever gets smaller. */
    void enlarge(VmName vm, List<DiskSpec> disks) throws IOException {
        for (var disk : disks) {
            var leg = paths.leg(vm, disk);
            if (Files.size(leg) < disk.sizeMiB() * QemuImg.MIB) {
                enlarge(leg, disk);
                log.info("{} was resized to {} MiB", leg, disk.sizeMiB());
            }
        }
    }

    private static void enlarge(Path leg, DiskSpec disk) throws IOException {
        long length = leg.toFile().length();
        LegRoom.setLength(leg, disk, Math.max(length, disk.sizeMiB() * QemuImg.MIB));
        DurableFile.force(leg, StandardOpenOption.WRITE);
    }
}
