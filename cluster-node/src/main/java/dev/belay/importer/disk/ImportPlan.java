package dev.belay.importer.disk;

import dev.belay.importer.ForeignVm;
import dev.belay.importer.ImportException;
import dev.belay.importer.ImportOptions;
import dev.belay.importer.VmMapping;
import dev.belay.input.Amounts;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressStream;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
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

/**
 * The VMs to import from another hypervisor's export, and the data source of each disk. Creating a
 * plan reads only metadata. Methods block while they access files.
 */
public final class ImportPlan {
    private static final long MIB = 1 << 20;

    private final QemuSettings settings;
    private final VmExport export;
    private final List<VmMapping> vms;

    /** The disks of all VMs, in order. */
    private final List<Disk> disks = new ArrayList<>();

    private final Map<VmName, ImportedDiskValidator> validators = new HashMap<>();

    /**
     * A disk to import.
     *
     * @param sizeBytes the virtual size in bytes; 0 if it is not known until the file is unpacked
     */
    record Disk(
            VmName vm,
            DiskSpec spec,
            ForeignVm.Disk foreignDisk,
            DiskSource source,
            long sizeBytes,
            ImportedDiskValidator validator) {}

    private ImportPlan(QemuSettings settings, VmExport export, List<VmMapping> vms) {
        this.settings = settings;
        this.export = export;
        this.vms = vms;
    }

    /**
     * Plans the import of the export at {@code path}.
     *
     * @param diskOverrides the files given with {@code --disk}, by disk ID. If there is only one
     *     disk, the ID may be empty.
     */
    static ImportPlan of(
            QemuSettings settings,
            Path path,
            ImportOptions options,
            Map<String, Path> diskOverrides,
            Set<String> bridges)
            throws IOException {
        if (!Files.exists(path)) {
            throw new ImportException(
                    "%s does not exist on server %s."
                            .formatted(FileSlice.toDisplayText(path), settings.serverName()),
                    "Copy or mount the export there, or select another server with --api.");
        }
        var export = VmExport.open(path);
        var plan =
                new ImportPlan(
                        settings, export, VmMapping.ofAll(export.parseVms(), options, bridges));
        var diskIds =
                plan.vms.stream()
                        .flatMap(vm -> vm.sourceDisks().stream())
                        .map(ForeignVm.Disk::id)
                        .toList();
        for (var id : diskOverrides.keySet()) {
            if (id.isEmpty() ? diskIds.size() != 1 : !diskIds.contains(id)) {
                throw new ImportException(
                        id.isEmpty()
                                ? "--disk needs an ID unless the source has exactly one disk."
                                : "The source has no disk '%s'."
                                        .formatted(FieldReader.toDisplayText(id)),
                        diskIds.isEmpty()
                                ? "Remove --disk."
                                : "Use --disk ID=PATH with one of: %s."
                                        .formatted(
                                                FileSlice.toDisplayText(
                                                        String.join(", ", diskIds))));
            }
        }
        for (var vm : plan.vms) {
            for (int i = 0; i < vm.sourceDisks().size(); i++) {
                var disk = vm.sourceDisks().get(i);
                var override =
                        Optional.ofNullable(
                                diskOverrides.getOrDefault(disk.id(), diskOverrides.get("")));
                plan.addDisk(vm.spec(), i, disk, override);
            }
        }
        return plan;
    }

    private ImportedDiskValidator validatorFor(VmSpec vm) {
        return validators.computeIfAbsent(vm.name(), _ -> new ImportedDiskValidator());
    }

    private void addDisk(VmSpec vm, int index, ForeignVm.Disk disk, Optional<Path> override)
            throws IOException {
        var source =
                override.isPresent()
                        ? DiskSource.fromUserPath(
                                settings, export, disk, override.get(), validatorFor(vm))
                        : DiskSource.resolve(settings, export, disk, validatorFor(vm));
        long sizeBytes =
                source instanceof DiskSource.Image image
                        ? image.chain().top().size()
                        : disk.sizeBytes().orElse(0L);
        if (sizeBytes > Amounts.MAX_DISK_MIB * MIB
                || (sizeBytes <= 0 && source instanceof DiskSource.Image)) {
            throw new ImportException(
                    "The size of disk %s is %d MiB, but must be between 1 and %d MiB."
                            .formatted(
                                    FieldReader.toDisplayText(disk.id()),
                                    sizeBytes / MIB,
                                    Amounts.MAX_DISK_MIB),
                    "Remove the disk from the VM, and export it again.");
        }
        if (source instanceof DiskSource.Image(var chain)) {
            validatorFor(vm).checkContent(disk, chain);
        }
        validatorFor(vm).registerUse(disk, source);
        disks.add(
                new Disk(
                        vm.name(),
                        vm.disks().get(index),
                        disk,
                        source,
                        sizeBytes,
                        validatorFor(vm)));
    }

    /**
     * Returns the warnings for a VM, starting with those about its disks. Copying may add further
     * warnings.
     */
    public List<String> warnings(VmMapping vm) {
        return Stream.concat(validatorFor(vm.spec()).warnings().stream(), vm.warnings().stream())
                .toList();
    }

    public List<VmMapping> vms() {
        return vms;
    }

    /** Returns the errors that would make the import fail. A preview shows them as warnings. */
    public List<ImportException> fatalErrors() {
        var errors = new ArrayList<ImportException>();
        for (var disk : disks) {
            if (disk.source() instanceof DiskSource.Missing(var error)) {
                errors.add(error);
            }
        }
        return errors;
    }

    /**
     * Returns a specification for display, in which each disk shows its source file and, if known,
     * its size.
     */
    public VmSpec preview(VmMapping vm) {
        return specWithDisks(
                vm,
                disk -> {
                    var sizedDisk = disk.spec().withSizeMiB(toMiB(disk.sizeBytes()));
                    return switch (disk.source()) {
                        case DiskSource.Image _, DiskSource.Packed _ ->
                                sizedDisk.withPath(disk.source().files().getFirst().name());
                        case DiskSource.XvaChunks(var directory) ->
                                sizedDisk.withPath(
                                        FileSlice.toDisplayText(export.file() + "/" + directory));
                        case DiskSource.Blank _, DiskSource.Missing _ -> sizedDisk;
                    };
                });
    }

    /**
     * Returns the specification with empty disks, so that it can be validated before anything is
     * copied.
     */
    public VmSpec specWithEmptyDisks(VmMapping vm) {
        return specWithDisks(
                vm, disk -> disk.spec().withSizeMiB(Math.max(1, toMiB(disk.sizeBytes()))));
    }

    /**
     * Returns the final specification, whose disks refer to the files written by {@link
     * #copyDisks}.
     */
    public VmSpec specWithCopiedDisks(VmMapping vm, Path directory) {
        return specWithDisks(
                vm,
                disk -> {
                    var file = targetFile(directory, disk);
                    return disk.source() instanceof DiskSource.Blank
                            ? disk.spec()
                            : disk.spec()
                                    .withPath(file.toString())
                                    .withSizeMiB(toMiB(file.toFile().length()));
                });
    }

    private VmSpec specWithDisks(VmMapping vm, Function<Disk, DiskSpec> diskMapper) {
        return vm.spec()
                .withDisks(
                        disks.stream()
                                .filter(disk -> disk.vm().equals(vm.spec().name()))
                                .map(diskMapper)
                                .toList());
    }

    private static int toMiB(long bytes) {
        return Math.toIntExact(Math.ceilDiv(bytes, MIB));
    }

    static Path targetFile(Path directory, Disk disk) {
        return directory.resolve(ImportedDisks.fileName(disk.vm(), disk.spec()));
    }

    /**
     * Writes each disk to a raw file and flushes it. On failure, the caller must delete the
     * directory.
     */
    void copyDisks(Path directory, ImportMonitor monitor, ProgressStream progress)
            throws IOException {
        new DiskCopier(settings, export, disks, directory, monitor, progress).run();
    }

    /** Returns a disk's virtual size, or 0 if it is not known yet. */
    public long sizeBytes(VmName vm, String diskName) {
        return disks.stream()
                .filter(disk -> disk.vm().equals(vm) && disk.spec().name().equals(diskName))
                .mapToLong(Disk::sizeBytes)
                .findFirst()
                .orElse(0);
    }
}
