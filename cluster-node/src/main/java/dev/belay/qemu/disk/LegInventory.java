package dev.belay.qemu.disk;

import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegMarks.Mark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskFile;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All legs on this server, also those that no VM has any more, and their removal. Blocks. */
public final class LegInventory {
    private static final Logger log = LoggerFactory.getLogger(LegInventory.class);

    private final LegPaths paths;
    private final QemuImg images;

    public LegInventory(QemuSettings settings) {
        paths = new LegPaths(settings);
        images = new QemuImg(settings);
    }

    public List<DiskFile> all() throws IOException {
        var found = new ArrayList<DiskFile>();
        for (var folder : paths.folders()) {
            paths.vmOf(folder).ifPresent(vm -> found.addAll(in(folder, vm)));
        }
        return found;
    }

    /**
     * Tells whoever makes a VM what one of that name left in an earlier cluster. The journal knows
     * nothing of it, so the operator has to choose between the servers' copies.
     */
    public List<String> ofEarlierCluster(VmSpec spec) throws IOException {
        var vm = spec.name();
        var told = new ArrayList<String>();
        var begun =
                spec.disks().stream()
                        .filter(disk -> disk.kind() == DiskKind.MIRRORED && disk.path().isEmpty())
                        .map(DiskSpec::name)
                        .toList();
        for (var folder : Files.exists(paths.folder(vm)) ? List.<Path>of() : paths.asides(vm)) {
            if (paths.isOfEarlierCluster(vm, folder)) {
                for (var disk : LegPaths.legs(folder)) {
                    if (begun.contains(disk)) {
                        told.add(offer(vm, folder, disk));
                    }
                }
            }
        }
        return told;
    }

    private static String offer(VmName vm, Path folder, String disk) throws IOException {
        var leg = LegPaths.leg(folder, disk);
        return "The VM starts with new disks. VM '%s' from a previous cluster left its disk '%s' at %s, last modified %s%s. To reuse that disk, find the newest version across all servers and specify a copy of it as the disk's image"
                .formatted(
                        vm,
                        disk,
                        leg,
                        written(leg),
                        isWhole(LegMarks.of(folder), disk) ? "" : " (incomplete)");
    }

    private static Instant written(Path leg) throws IOException {
        return Files.getLastModifiedTime(leg).toInstant().truncatedTo(ChronoUnit.SECONDS);
    }

    private static boolean isWhole(Optional<Mark> mark, String disk) {
        return mark.filter(m -> m.kind() != Mark.Kind.UNUSED)
                .filter(m -> m.disks().contains(disk))
                .isEmpty();
    }

    /** A file that cannot be read hides no others. */
    private List<DiskFile> in(Path folder, VmName vm) {
        var found = new ArrayList<DiskFile>();
        try {
            var began = LegMarks.since(folder);
            var mark = LegMarks.of(folder);
            for (var disk : LegPaths.legs(folder).stream().sorted().toList()) {
                var leg = LegPaths.leg(folder, disk);
                found.add(
                        new DiskFile(
                                vm,
                                disk,
                                leg.toString(),
                                !folder.equals(paths.folder(vm)),
                                began,
                                mebibytes(Files.size(leg)),
                                mebibytes(images.used(disk, leg)),
                                written(leg),
                                isWhole(mark, disk)));
            }
        } catch (IOException | HypervisorException e) {
            log.warn("Cannot scan {}", folder, e);
        }
        return found;
    }

    private static int mebibytes(long bytes) {
        return (int) Math.min(Integer.MAX_VALUE, (bytes + QemuImg.MIB - 1) / QemuImg.MIB);
    }

    /**
     * Removes it, and with the last one of its folder all that was noted there. Gone already: done.
     *
     * @throws HypervisorException when something else lies there by now
     */
    public void remove(DiskFile file) throws IOException {
        var folder =
                file.aside()
                        ? paths.asides(file.vm()).stream()
                                .filter(aside -> file.path().startsWith(aside + "/"))
                                .findFirst()
                                .orElse(paths.folder(file.vm()))
                        : paths.folder(file.vm());
        var leg = LegPaths.leg(folder, file.disk());
        if (!leg.toString().equals(file.path()) || !Files.exists(leg)) {
            return;
        }
        if (!LegMarks.since(folder).equals(file.began())) {
            throw new HypervisorException(
                    leg + " now belongs to another VM. Nothing was removed.", false);
        }
        for (var overlay : LegPaths.overlays(folder, file.disk())) {
            Files.deleteIfExists(overlay);
        }
        deleteWithoutWaiting(leg);
        log.warn("{} was removed at an operator's request", leg);
        if (LegPaths.legs(folder).isEmpty()) {
            LegPaths.removeNotes(folder);
        }
        DurableFile.force(paths.root());
    }

    /** Freeing millions of extents takes minutes, and happens when the file is last closed. */
    private static void deleteWithoutWaiting(Path file) throws IOException {
        var open = FileChannel.open(file);
        try {
            Files.delete(file);
        } finally {
            Thread.ofPlatform()
                    .daemon()
                    .name("free " + file.getFileName())
                    .start(() -> {
                        try {
                            open.close();
                        } catch (IOException e) {
                            log.warn("Could not free the space of {}", file, e);
                        }
                    });
        }
    }
}
