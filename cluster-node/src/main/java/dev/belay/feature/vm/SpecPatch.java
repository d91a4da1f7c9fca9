package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.Amounts;
import dev.belay.input.FieldReader;
import dev.belay.model.FieldError;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.DeviceReader;
import dev.belay.spec.HealthCheckSection;
import dev.belay.spec.SpecReader;
import dev.belay.spec.VmMetadataReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * A partial update of a VM's specification. Omitted fields keep their values.
 *
 * @param maxCpus 0 removes the setting
 * @param diskSizesMiB the new sizes in MiB, by disk name
 * @param secureBoot2023 whether to add Microsoft's 2023 Secure Boot certificates if they are
 *     missing
 * @param metadataUpdate applies the new description, tags, start order ("after") and anti-affinity
 *     group ("apart")
 */
record SpecPatch(
        Optional<Integer> cpus,
        Optional<Integer> maxCpus,
        Optional<Boolean> hotplug,
        Optional<Integer> memoryMiB,
        Optional<Integer> priority,
        Map<String, Integer> diskSizesMiB,
        Optional<Boolean> secureBoot2023,
        List<String> bootOrder,
        Optional<Boolean> guestAgent,
        List<String> newDisks,
        List<NicConnection> nics,
        UnaryOperator<VmSpec> metadataUpdate,
        UnaryOperator<VmSpec> healthCheckUpdate) {
    private record DiskSize(String disk, int sizeMiB, boolean isNew) {}

    /** The number counts from 1. The number after the last NIC's adds one. */
    record NicConnection(int number, String bridge, Optional<Integer> vlan) {}

    static SpecPatch read(HttpEntity.Strict body) {
        return RequestBody.read(
                body,
                "cpus, maxCpus, hotplug, memoryMiB, priority, description, tags, after, apart, bootOrder, guestAgent, healthCheck, removeHealthCheck, disks (name and sizeMiB) or nics (number, bridge and vlan)",
                SpecPatch::read);
    }

    private static SpecPatch read(FieldReader fields) {
        var sizes = new HashMap<String, Integer>();
        var disks =
                fields.list(
                        "disks",
                        SpecReader.MAX_DISKS,
                        element -> fields.object(element).map(SpecPatch::readDiskSize));
        disks.forEach(size -> sizes.put(size.disk(), size.sizeMiB()));
        var bootOrder = DeviceReader.readBootOrder(fields);
        if (fields.has("bootOrder") && bootOrder.isEmpty() && !fields.hasError("bootOrder")) {
            fields.addError("bootOrder", "name at least one disk or CD drive");
        }
        return new SpecPatch(
                optionalNumber(fields, "cpus", 1, SpecReader.MAX_CPUS),
                optionalNumber(fields, "maxCpus", 0, SpecReader.MAX_CPUS),
                fields.flag("hotplug"),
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
                fields.flag("guestAgent"),
                disks.stream().filter(DiskSize::isNew).map(DiskSize::disk).distinct().toList(),
                fields.list(
                        "nics",
                        SpecReader.MAX_NICS,
                        element -> fields.object(element).map(SpecPatch::readNic)),
                readMetadataUpdate(fields),
                readHealthCheckUpdate(fields));
    }

    private static UnaryOperator<VmSpec> readHealthCheckUpdate(FieldReader fields) {
        var check = HealthCheckSection.read(fields);
        boolean removes = fields.flag("removeHealthCheck", false);
        if (removes && check.isPresent()) {
            fields.addError("removeHealthCheck", "cannot be combined with healthCheck");
        }
        return spec -> removes || check.isPresent() ? spec.withHealthCheck(check) : spec;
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
        boolean isNew = fields.flag("add", false);
        if (isNew && !SpecReader.DEVICE_NAME_PATTERN.matcher(name).matches()) {
            fields.addError(
                    "name", "expected 1 to 31 letters, digits or '-', starting with a letter");
        }
        fields.rejectUnknownFields();
        return new DiskSize(name, size, isNew);
    }

    private static NicConnection readNic(FieldReader fields) {
        var expected = "the name of a network bridge on the server";
        var nic =
                new NicConnection(
                        fields.number("number", 1, SpecReader.MAX_NICS, Optional.empty()),
                        fields.required(
                                "bridge",
                                fields.text(
                                        "bridge",
                                        200,
                                        expected,
                                        SpecReader.BRIDGE_NAME_PATTERN.asMatchPredicate()::test),
                                expected),
                        optionalNumber(fields, "vlan", 1, NicSpec.MAX_VLAN));
        fields.rejectUnknownFields();
        return nic;
    }

    /** A new device is of the same kind as the VM's first one, for which the guest has a driver. */
    private VmSpec withNewDisks(VmSpec spec) {
        var disks = new ArrayList<>(spec.disks());
        var bus =
                disks.stream()
                        .filter(disk -> !disk.isFirmwareStorage())
                        .map(DiskSpec::bus)
                        .findFirst()
                        .orElse(DiskBus.VIRTIO);
        for (var name : newDisks) {
            if (disks.stream().anyMatch(disk -> disk.name().equals(name))) {
                throw invalidDisksError(
                        "VM '%s' already has a disk '%s'".formatted(spec.name(), name));
            }
            int position =
                    disks.size()
                            - (int)
                                    disks.reversed().stream()
                                            .takeWhile(DiskSpec::isFirmwareStorage)
                                            .count();
            disks.add(
                    position,
                    new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 0, false, bus));
        }
        long sataDevices =
                disks.stream().filter(disk -> disk.bus() == DiskBus.SATA).count()
                        + spec.cdroms().size();
        if (disks.size() > SpecReader.MAX_DISKS || sataDevices > SpecReader.MAX_SATA_DEVICES) {
            throw invalidDisksError(
                    "a VM can have at most %d disks, and %d SATA devices"
                            .formatted(SpecReader.MAX_DISKS, SpecReader.MAX_SATA_DEVICES));
        }
        return spec.withDisks(disks);
    }

    private List<NicSpec> connectedNics(VmSpec spec) {
        var result = new ArrayList<>(spec.nics());
        for (var nic : nics) {
            if (nic.number() == result.size() + 1) {
                var model = result.stream().map(NicSpec::model).findFirst().orElse(NicModel.VIRTIO);
                result.add(new NicSpec(nic.bridge(), "", Optional.empty(), model));
            } else if (nic.number() > result.size()) {
                throw RequestBody.invalidFieldsError(
                        Problem.Code.INVALID_BODY,
                        List.of(
                                new FieldError(
                                        "nics",
                                        "there is no NIC %d. To add one, use the number %d"
                                                .formatted(nic.number(), result.size() + 1))));
            }
            result.set(
                    nic.number() - 1,
                    result.get(nic.number() - 1).withConnection(nic.bridge(), nic.vlan()));
        }
        return result;
    }

    VmSpec applyTo(VmSpec current) {
        var spec = newDisks.isEmpty() ? current : withNewDisks(current);
        for (var diskName : diskSizesMiB.keySet()) {
            requireResizable(spec, diskName);
        }
        if (secureBoot2023.orElse(false) && spec.firmware() != Firmware.UEFI_SECURE) {
            throw RequestBody.invalidFieldsError(
                    Problem.Code.INVALID_BODY,
                    List.of(new FieldError("secureBoot2023", "requires firmware: uefi-secure")));
        }
        return metadataUpdate
                .andThen(healthCheckUpdate)
                .apply(spec)
                .withSecureBoot2023(secureBoot2023.orElse(spec.secureBoot2023()))
                .withBootOrder(bootOrder.isEmpty() ? spec.bootOrder() : bootOrder)
                .withGuestAgent(guestAgent.orElse(spec.guestAgent()))
                .withNics(connectedNics(spec))
                .withCpus(cpus.orElse(spec.cpus()))
                .withHardware(
                        spec.hardware()
                                .withHotplug(hotplug.or(spec.hardware()::hotplug))
                                .withMaxCpus(
                                        maxCpus.or(spec.hardware()::maxCpus)
                                                .filter(max -> max > 0)))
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
