package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.Amounts;
import dev.belay.input.FieldReader;
import dev.belay.model.FieldError;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.DeviceReader;
import dev.belay.spec.SpecReader;
import dev.belay.spec.VmMetadataReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * A partial update of a VM's specification. Omitted fields keep their values.
 *
 * @param diskSizesMiB the new sizes in MiB, by disk name
 * @param secureBoot2023 whether to add Microsoft's 2023 Secure Boot certificates if they are
 *     missing
 * @param metadataUpdate applies the new description, tags, start order ("after") and anti-affinity
 *     group ("apart")
 */
record SpecPatch(
        Optional<Integer> cpus,
        Optional<Integer> memoryMiB,
        Optional<Integer> priority,
        Map<String, Integer> diskSizesMiB,
        Optional<Boolean> secureBoot2023,
        List<String> bootOrder,
        UnaryOperator<VmSpec> metadataUpdate) {
    private record DiskSize(String disk, int sizeMiB) {}

    static SpecPatch read(HttpEntity.Strict body) {
        return RequestBody.read(
                body,
                "cpus, memoryMiB, priority, description, tags, after, apart, bootOrder or disks (name and sizeMiB)",
                SpecPatch::read);
    }

    private static SpecPatch read(FieldReader fields) {
        var sizes = new HashMap<String, Integer>();
        fields.list(
                        "disks",
                        SpecReader.MAX_DISKS,
                        element -> fields.object(element).map(SpecPatch::readDiskSize))
                .forEach(size -> sizes.put(size.disk(), size.sizeMiB()));
        var bootOrder = DeviceReader.readBootOrder(fields);
        if (fields.has("bootOrder") && bootOrder.isEmpty() && !fields.hasError("bootOrder")) {
            fields.addError("bootOrder", "name at least one disk or CD drive");
        }
        return new SpecPatch(
                optionalNumber(fields, "cpus", 1, SpecReader.MAX_CPUS),
                Optional.of(
                                fields.mebibytes(
                                        "memoryMiB",
                                        SpecReader.MIN_MEMORY_MIB,
                                        SpecReader.MAX_MEMORY_MIB,
                                        Optional.of(SpecReader.MIN_MEMORY_MIB)))
                        .filter(_ -> fields.has("memoryMiB")),
                optionalNumber(fields, "priority", 0, 1000),
                sizes,
                fields.flag("secureBoot2023"),
                bootOrder,
                readMetadataUpdate(fields));
    }

    private static UnaryOperator<VmSpec> readMetadataUpdate(FieldReader fields) {
        var description = VmMetadataReader.readDescription(fields);
        var tags = VmMetadataReader.readTags(fields);
        var startAfter = VmMetadataReader.readStartDependencies(fields);
        var antiAffinityGroup = VmMetadataReader.readAntiAffinityGroup(fields);
        return spec -> {
            var placement = spec.placement();
            return spec.withDescription(
                            fields.has("description") ? description : spec.description())
                    .withTags(fields.has("tags") ? tags : spec.tags())
                    .withStartAfter(fields.has("after") ? startAfter : spec.startAfter())
                    .withPlacement(
                            new Placement(
                                    placement.only(),
                                    placement.prefer(),
                                    placement.avoid(),
                                    fields.has("apart")
                                            ? antiAffinityGroup
                                            : placement.antiAffinityGroup()));
        };
    }

    private static Optional<Integer> optionalNumber(
            FieldReader fields, String name, int min, int max) {
        int value = fields.number(name, min, max, Optional.of(min));
        return Optional.of(value).filter(_ -> fields.has(name));
    }

    private static DiskSize readDiskSize(FieldReader fields) {
        var name = fields.required("name", fields.text("name", 200), "a disk name");
        int size = fields.mebibytes("sizeMiB", 1, Amounts.MAX_DISK_MIB, Optional.empty());
        fields.rejectUnknownFields();
        return new DiskSize(name, size);
    }

    VmSpec applyTo(VmSpec spec) {
        for (var diskName : diskSizesMiB.keySet()) {
            requireResizable(spec, diskName);
        }
        if (secureBoot2023.orElse(false) && spec.firmware() != Firmware.UEFI_SECURE) {
            throw RequestBody.invalidFieldsError(
                    Problem.Code.INVALID_BODY,
                    List.of(new FieldError("secureBoot2023", "requires firmware: uefi-secure")));
        }
        return metadataUpdate
                .apply(spec)
                .withSecureBoot2023(secureBoot2023.orElse(spec.secureBoot2023()))
                .withBootOrder(bootOrder.isEmpty() ? spec.bootOrder() : bootOrder)
                .withCpus(cpus.orElse(spec.cpus()))
                .withMemoryMiB(memoryMiB.orElse(spec.memoryMiB()))
                .withDisks(spec.disks().stream().map(this::withNewSize).toList())
                .withPriority(priority.orElse(spec.priority()));
    }

    private static void requireResizable(VmSpec spec, String diskName) {
        var disk =
                spec.disks().stream()
                        .filter(candidate -> candidate.name().equals(diskName))
                        .findFirst();
        if (disk.isEmpty()) {
            throw invalidDisksError(
                    "VM '%s' has no disk '%s' (available: %s)"
                            .formatted(
                                    spec.name(),
                                    FieldReader.toDisplayText(diskName),
                                    spec.disks().stream()
                                            .map(DiskSpec::name)
                                            .collect(joining(", "))));
        }
        if (disk.get().isFirmwareStorage()) {
            throw invalidDisksError(
                    "disk '%s' is the %s and cannot be resized"
                            .formatted(
                                    diskName,
                                    disk.get().isTpm() ? "TPM's state" : "UEFI flash memory"));
        }
        if (!disk.get().kind().isCreatedByBelay()) {
            throw invalidDisksError(
                    "disk '%s' is not managed by Belay; stop the VM and resize the file with: qemu-img resize -f %s %s <size>"
                            .formatted(
                                    diskName,
                                    disk.get().format(),
                                    disk.get().path().orElse("<file>")));
        }
    }

    private static ProblemException invalidDisksError(String reason) {
        return RequestBody.invalidFieldsError(
                Problem.Code.INVALID_BODY, List.of(new FieldError("disks", reason)));
    }

    private DiskSpec withNewSize(DiskSpec disk) {
        return diskSizesMiB.containsKey(disk.name())
                ? disk.withSizeMiB(diskSizesMiB.get(disk.name()))
                : disk;
    }
}
