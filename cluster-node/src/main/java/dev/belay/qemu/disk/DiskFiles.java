package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.SparseFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageEnd;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The files under a replica's disks. Blocks. */
public final class DiskFiles {
    private final QemuSettings settings;
    private final LegFiles legs;

    public DiskFiles(QemuSettings settings) {
        this.settings = settings;
        this.legs = new LegFiles(settings);
    }

    public static Path overlays(Path disksDir) {
        return disksDir.resolve("ephemeral");
    }

    /** Carries the epoch: an old replica that dies slowly never shares a file with a new one. */
    static Path overlay(Path disksDir, VmName vm, DiskSpec disk, Epoch epoch) {
        return overlays(disksDir).resolve(vm + "-" + disk.name() + "." + epoch + ".qcow2");
    }

    public Path file(VmName vm, DiskSpec disk, Epoch epoch) {
        return switch (disk.kind()) {
            case EPHEMERAL -> overlay(settings.disksDir(), vm, disk, epoch);
            case MIRRORED -> legs.paths().leg(vm, disk);
            case SHARED, LOCAL -> Path.of(disk.path().orElseThrow());
        };
    }

    public static String format(DiskSpec disk) {
        return switch (disk.kind()) {
            case EPHEMERAL -> "qcow2";
            case MIRRORED -> "raw";
            case SHARED, LOCAL -> disk.format();
        };
    }

    public List<Path> overlaysOf(VmSpec spec, Epoch epoch) {
        return spec.disks().stream()
                .filter(disk -> disk.kind() == DiskKind.EPHEMERAL)
                .map(disk -> overlay(settings.disksDir(), spec.name(), disk, epoch))
                .toList();
    }

    /** Makes the overlays and empty disks of this epoch, and legs ready. */
    public void prepare(VmSpec spec, Epoch epoch, Past past) throws IOException {
        prepare(spec, epoch, past, CopyWatch.NONE);
    }

    /** Likewise, and lets the caller follow the copies and merges. */
    public void prepare(VmSpec spec, Epoch epoch, Past past, CopyWatch watch) throws IOException {
        if (!past.ran()) {
            spec.disks().stream()
                    .filter(disk -> disk.kind() == DiskKind.EPHEMERAL)
                    .forEach(new ImageEnd(settings)::refuseCutOff);
        }
        new LegFiles(settings, watch).makeReady(spec, epoch, past);
        makeOverlays(spec, epoch);
    }

    private void makeOverlays(VmSpec spec, Epoch epoch) throws IOException {
        for (var disk : spec.disks()) {
            if (disk.kind() == DiskKind.EPHEMERAL) {
                Files.createDirectories(overlays(settings.disksDir()));
                create(disk, overlay(settings.disksDir(), spec.name(), disk, epoch));
            }
        }
    }

    /** Numbers of those that servers reach together, and only one may use. */
    public static List<Integer> shared(VmSpec spec) {
        return numbers(spec, disk -> disk.kind() == DiskKind.SHARED && !disk.readOnly());
    }

    /** Numbers of disks that a migration target's QEMU can open only once the guest has arrived. */
    public static List<Integer> openedLast(VmSpec spec) {
        return numbers(
                spec,
                disk ->
                        disk.kind() == DiskKind.SHARED
                                ? !disk.readOnly()
                                : disk.kind() == DiskKind.EPHEMERAL && disk.fastPath());
    }

    /** Numbers of disks that a server can open while the VM runs on another one. */
    public static List<Integer> openAnywhere(VmSpec spec) {
        return numbers(spec, disk -> disk.kind().isMade() || disk.readOnly());
    }

    /** Numbers of disks that another server gets with the VM. */
    public static List<Integer> copied(VmSpec spec) {
        return numbers(spec, disk -> disk.kind().isMade());
    }

    private static List<Integer> numbers(VmSpec spec, Predicate<DiskSpec> which) {
        return IntStream.range(0, spec.disks().size())
                .filter(k -> which.test(spec.disks().get(k)))
                .boxed()
                .toList();
    }

    /** From here on the guest may write to them. */
    public void inUse(RunRight right) throws IOException {
        legs.inUse(right.vm());
    }

    /** Sizes of the {@link #openedLast} disks in bytes, by their numbers. */
    public Map<Integer, Long> sizes(VmSpec spec) {
        var images = new QemuImg(settings);
        return openedLast(spec).stream()
                .collect(Collectors.toMap(k -> k, k -> images.size(spec.disks().get(k))));
    }

    /**
     * Makes what the other server of a VM that runs fills, before this one goes on with it.
     *
     * @return as of {@link LegFiles#makeAnew}
     */
    public Optional<Epoch> prepareTarget(VmSpec spec, Epoch epoch, Past past) throws IOException {
        var base = legs.makeAnew(spec, epoch, past, false);
        makeOverlays(spec, epoch);
        return base;
    }

    /**
     * Makes what the second of a pair needs: legs, which its primary fills.
     *
     * @return as of {@link LegFiles#makeAnew}
     */
    public Optional<Epoch> prepareSecondary(VmSpec spec, Epoch epoch, Past past)
            throws IOException {
        return legs.makeAnew(spec, epoch, past, true);
    }

    /** Makes what a mirror needs: likewise, but no guest of its own will write. */
    public Optional<Epoch> prepareMirror(VmSpec spec, Epoch epoch, Past past) throws IOException {
        return legs.makeAnew(spec, epoch, past, false);
    }

    private void create(DiskSpec disk, Path overlay) throws IOException {
        Files.deleteIfExists(overlay);
        var command = QemuImgCommand.of(settings, "create", "-q", "-f", "qcow2");
        disk.path().ifPresent(image -> command.with("-b", image, "-F", disk.format()));
        command.with(overlay.toString());
        if (disk.sizeMiB() > 0) {
            command.with(disk.sizeMiB() + "M");
        }
        var result = command.run(settings.patience());
        if (!result.ok()) {
            throw new HypervisorException(
                    "Disk '"
                            + disk.name()
                            + "' could not be created at "
                            + overlay
                            + ": "
                            + result.complaint(),
                    true);
        }
    }

    /**
     * Whether the file system can bypass the page cache; some in-memory ones and overlays cannot.
     */
    public static boolean bypassesCache(Path file) {
        try (var _ = FileChannel.open(file, StandardOpenOption.READ, ExtendedOpenOption.DIRECT)) {
            // Direct I/O is known to stall guests on ZFS.
            return !SparseFile.isOnZfs(file);
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /**
     * Whether Java can do the same with blocks of this size. It wants multiples of what the file
     * system calls a block, and ZFS calls a whole record that.
     */
    static boolean takesBlocks(Path file, int bytes) {
        try {
            return Files.getFileStore(file).getBlockSize() <= bytes;
        } catch (IOException e) {
            return false;
        }
    }
}
