package dev.belay.feature.vm;

import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.Amounts;
import dev.belay.input.Fields;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.Firmware;
import dev.belay.model.Placement;
import dev.belay.model.VmSpec;
import dev.belay.spec.DeviceReader;
import dev.belay.spec.LabelReader;
import dev.belay.spec.SpecReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * Single things of a VM's specification that change; the others stay.
 *
 * @param disks new sizes in MiB, by the disks' names
 */
record SpecPatch(
        Optional<Integer> cpus,
        Optional<Integer> memoryMiB,
        Optional<Integer> priority,
        Map<String, Integer> disks,
        Optional<Boolean> secureBoot2023,
        List<String> bootOrder,
        UnaryOperator<VmSpec> labels) {
    private record Size(String disk, int sizeMiB) {}

    static SpecPatch read(HttpEntity.Strict body) {
        return RequestBody.read(
                body,
                "cpus, memoryMiB, priority, description, tags, after, apart, bootOrder or disks (name and sizeMiB)",
                SpecPatch::read);
    }

    private static SpecPatch read(Fields fields) {
        var sizes = new HashMap<String, Integer>();
        fields.list(
                        "disks",
                        SpecReader.MOST_DISKS,
                        element -> fields.object(element).map(SpecPatch::size))
                .forEach(size -> sizes.put(size.disk(), size.sizeMiB()));
        var bootOrder = DeviceReader.bootOrder(fields);
        if (fields.has("bootOrder") && bootOrder.isEmpty() && !fields.faulty("bootOrder")) {
            fields.fault("bootOrder", "name at least one disk or CD drive");
        }
        return new SpecPatch(
                number(fields, "cpus", 1, SpecReader.MOST_CPUS),
                Optional.of(
                                fields.mebibytes(
                                        "memoryMiB",
                                        SpecReader.LEAST_MEMORY_MIB,
                                        SpecReader.MOST_MEMORY_MIB,
                                        Optional.of(SpecReader.LEAST_MEMORY_MIB)))
                        .filter(_ -> fields.has("memoryMiB")),
                number(fields, "priority", 0, 1000),
                sizes,
                fields.flag("secureBoot2023"),
                bootOrder,
                labels(fields));
    }

    private static UnaryOperator<VmSpec> labels(Fields fields) {
        var description = LabelReader.description(fields);
        var tags = LabelReader.tags(fields);
        var after = LabelReader.after(fields);
        var apart = LabelReader.apart(fields);
        return spec -> {
            var placement = spec.placement();
            return spec.withDescription(
                            fields.has("description") ? description : spec.description())
                    .withTags(fields.has("tags") ? tags : spec.tags())
                    .withAfter(fields.has("after") ? after : spec.after())
                    .withPlacement(
                            new Placement(
                                    placement.only(),
                                    placement.prefer(),
                                    placement.avoid(),
                                    fields.has("apart") ? apart : placement.apart()));
        };
    }

    private static Optional<Integer> number(Fields fields, String name, int least, int most) {
        int value = fields.number(name, least, most, Optional.of(least));
        return Optional.of(value).filter(_ -> fields.has(name));
    }

    private static Size size(Fields disk) {
        var name = disk.required("name", disk.text("name", 200), "a disk name");
        int size = disk.mebibytes("sizeMiB", 1, Amounts.MOST_DISK_MIB, Optional.empty());
        disk.refuseOthers();
        return new Size(name, size);
    }

    VmSpec applyTo(VmSpec spec) {
        for (var disk : disks.keySet()) {
            refuseUnlessMade(spec, disk);
        }
        if (secureBoot2023.orElse(false) && spec.firmware() != Firmware.UEFI_SECURE) {
            throw RequestBody.invalid(
                    Problem.Code.INVALID_BODY,
                    List.of(new Fault("secureBoot2023", "requires firmware: uefi-secure")));
        }
        return labels.apply(spec)
                .withSecureBoot2023(secureBoot2023.orElse(spec.secureBoot2023()))
                .withBootOrder(bootOrder.isEmpty() ? spec.bootOrder() : bootOrder)
                .withCpus(cpus.orElse(spec.cpus()))
                .withMemoryMiB(memoryMiB.orElse(spec.memoryMiB()))
                .withDisks(spec.disks().stream().map(this::resized).toList())
                .withPriority(priority.orElse(spec.priority()));
    }

    private static void refuseUnlessMade(VmSpec spec, String disk) {
        var known = spec.disks().stream().filter(one -> one.name().equals(disk)).findFirst();
        if (known.isEmpty()) {
            throw refusal(
                    "VM '%s' has no disk '%s' (available: %s)"
                            .formatted(
                                    spec.name(),
                                    Fields.shown(disk),
                                    spec.disks().stream()
                                            .map(DiskSpec::name)
                                            .collect(Collectors.joining(", "))));
        }
        if (known.get().isInternal()) {
            throw refusal(
                    "disk '%s' is the %s and cannot be resized"
                            .formatted(
                                    disk,
                                    known.get().isTpm() ? "TPM's state" : "UEFI flash memory"));
        }
        if (!known.get().kind().isMade()) {
            throw refusal(
                    "disk '%s' is not managed by Belay; stop the VM and resize the file with: qemu-img resize -f %s %s <size>"
                            .formatted(
                                    disk,
                                    known.get().format(),
                                    known.get().path().orElse("<file>")));
        }
    }

    private static ProblemException refusal(String why) {
        return RequestBody.invalid(Problem.Code.INVALID_BODY, List.of(new Fault("disks", why)));
    }

    private DiskSpec resized(DiskSpec disk) {
        return disks.containsKey(disk.name()) ? disk.withSizeMiB(disks.get(disk.name())) : disk;
    }
}
