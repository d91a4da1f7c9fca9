package dev.belay.foreign.disk;

import dev.belay.foreign.ForeignVm;
import dev.belay.foreign.ImportException;
import dev.belay.foreign.ImportOptions;
import dev.belay.foreign.Mapping;
import dev.belay.input.Amounts;
import dev.belay.input.Fields;
import dev.belay.job.StepNews;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/** The VMs in a source, and where their disks' data is. Making one reads only metadata. Blocks. */
public final class ImportPlan {
    private static final long MIB = 1 << 20;

    private final QemuSettings settings;
    private final Export export;
    private final List<Mapping> vms;

    /** The disks of all VMs, in order. */
    private final List<Disk> disks = new ArrayList<>();

    private final Map<VmName, DiskChecks> checks = new HashMap<>();

    /**
     * @param size in bytes; 0 if it is known only after unpacking
     */
    record Disk(
            VmName vm,
            DiskSpec spec,
            ForeignVm.Disk foreign,
            DiskSource source,
            long size,
            DiskChecks checks) {}

    private ImportPlan(QemuSettings settings, Export export, List<Mapping> vms) {
        this.settings = settings;
        this.export = export;
        this.vms = vms;
    }

    static ImportPlan of(
            QemuSettings settings,
            Path path,
            ImportOptions options,
            Map<String, Path> overrides,
            Set<String> bridges)
            throws IOException {
        if (!Files.exists(path)) {
            throw new ImportException(
                    "%s does not exist on server %s."
                            .formatted(Slice.shown(path), settings.serverName()),
                    "Copy or mount the export there, or select another server with --api.");
        }
        var export = Export.open(path);
        var plan = new ImportPlan(settings, export, Mapping.ofAll(export.vms(), options, bridges));
        var ids =
                plan.vms.stream()
                        .flatMap(vm -> vm.disks().stream())
                        .map(ForeignVm.Disk::id)
                        .toList();
        for (var id : overrides.keySet()) {
            if (id.isEmpty() ? ids.size() != 1 : !ids.contains(id)) {
                throw new ImportException(
                        id.isEmpty()
                                ? "--disk needs an ID unless the source has exactly one disk."
                                : "The source has no disk '%s'.".formatted(Fields.shown(id)),
                        ids.isEmpty()
                                ? "Remove --disk."
                                : "Use --disk ID=PATH with one of: %s."
                                        .formatted(Slice.shown(String.join(", ", ids))));
            }
        }
        for (var vm : plan.vms) {
            for (int k = 0; k < vm.disks().size(); k++) {
                var disk = vm.disks().get(k);
                var override =
                        Optional.ofNullable(overrides.getOrDefault(disk.id(), overrides.get("")));
                plan.add(vm.spec(), k, disk, override);
            }
        }
        return plan;
    }

    private DiskChecks checks(VmSpec vm) {
        return checks.computeIfAbsent(vm.name(), _ -> new DiskChecks());
    }

    private void add(VmSpec vm, int k, ForeignVm.Disk disk, Optional<Path> override)
            throws IOException {
        var source =
                override.isPresent()
                        ? DiskSource.given(settings, export, disk, override.get(), checks(vm))
                        : DiskSource.of(settings, export, disk, checks(vm));
        long size =
                source instanceof DiskSource.Image image
                        ? image.chain().top().size()
                        : disk.sizeBytes().orElse(0L);
        if (size > Amounts.MOST_DISK_MIB * MIB
                || (size <= 0 && source instanceof DiskSource.Image)) {
            throw new ImportException(
                    "Disk %s has %d MiB, but a disk must have 1 to %d MiB."
                            .formatted(Fields.shown(disk.id()), size / MIB, Amounts.MOST_DISK_MIB),
                    "Remove the disk from the VM, and export it again.");
        }
        if (source instanceof DiskSource.Image(var chain)) {
            checks(vm).checkContent(disk, chain);
        }
        checks(vm).claim(disk, source);
        disks.add(new Disk(vm.name(), vm.disks().get(k), disk, source, size, checks(vm)));
    }

    /** Returns the warnings about a VM, those about its data first. Copying may add some. */
    public List<String> warnings(Mapping vm) {
        return Stream.concat(checks(vm.spec()).warnings().stream(), vm.warnings().stream())
                .toList();
    }

    public List<Mapping> vms() {
        return vms;
    }

    /** Returns what would make the import fail. A preview shows these as warnings. */
    public List<ImportException> obstacles() {
        var obstacles = new ArrayList<ImportException>();
        for (var disk : disks) {
            if (disk.source() instanceof DiskSource.Missing(var why)) {
                obstacles.add(why);
            }
        }
        return obstacles;
    }

    /** Returns the VM with its disks' sizes, as far as they are known, and their source files. */
    public VmSpec preview(Mapping vm) {
        return withDisks(
                vm,
                disk -> {
                    var sized = disk.spec().withSizeMiB(mebibytes(disk.size()));
                    return switch (disk.source()) {
                        case DiskSource.Image _, DiskSource.Packed _ ->
                                sized.withPath(disk.source().files().getFirst().name());
                        case DiskSource.Chunks(var directory) ->
                                sized.withPath(Slice.shown(export.file() + "/" + directory));
                        case DiskSource.Blank _, DiskSource.Missing _ -> sized;
                    };
                });
    }

    /** Returns the VM with empty disks, to check it before anything is copied. */
    public VmSpec withEmptyDisks(Mapping vm) {
        return withDisks(vm, disk -> disk.spec().withSizeMiB(Math.max(1, mebibytes(disk.size()))));
    }

    /** Returns the VM with the files that {@link #copy} has written. */
    public VmSpec withCopiedDisks(Mapping vm, Path directory) {
        return withDisks(
                vm,
                disk -> {
                    var file = target(directory, disk);
                    return disk.source() instanceof DiskSource.Blank
                            ? disk.spec()
                            : disk.spec()
                                    .withPath(file.toString())
                                    .withSizeMiB(mebibytes(file.toFile().length()));
                });
    }

    private VmSpec withDisks(Mapping vm, Function<Disk, DiskSpec> each) {
        return vm.spec()
                .withDisks(
                        disks.stream()
                                .filter(disk -> disk.vm().equals(vm.spec().name()))
                                .map(each)
                                .toList());
    }

    private static int mebibytes(long bytes) {
        return Math.toIntExact(Math.ceilDiv(bytes, MIB));
    }

    static Path target(Path directory, Disk disk) {
        return directory.resolve(ImportedDisks.fileName(disk.vm(), disk.spec()));
    }

    /** Writes each disk as a raw file, durably. The caller deletes the directory on failure. */
    void copy(Path directory, Monitor monitor, StepNews news) throws IOException {
        new DiskCopier(settings, export, disks, directory, monitor, news).run();
    }
}
