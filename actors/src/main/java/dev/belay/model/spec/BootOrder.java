package dev.belay.model.spec;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The order in which the firmware tries a VM's disks and CD drives. */
public final class BootOrder {
    private BootOrder() {}

    /**
     * Returns the device names in the configured boot order, or only the first disk if no order is
     * configured. The result may name a disk that has since been detached from the VM.
     */
    public static List<String> deviceNames(VmSpec spec) {
        return spec.bootOrder().isEmpty()
                ? Slots.disks(spec).limit(1).map(Slots.Device::id).toList()
                : spec.bootOrder();
    }

    /**
     * Returns the devices in the boot order, followed by the remaining CD drives. The list is empty
     * if the VM boots a kernel directly, as configured by {@link VmSpec#kernelBoot}.
     */
    public static List<Slots.Device> devices(VmSpec spec) {
        var listedDevices = deviceNames(spec).stream().flatMap(name -> devicesNamed(spec, name));
        return spec.kernelBoot().isPresent()
                ? List.of()
                : Stream.concat(listedDevices, Slots.cdroms(spec)).distinct().toList();
    }

    /** Returns the name of the first disk in the order, even if it is detached. */
    public static Optional<String> bootDiskName(VmSpec spec) {
        return deviceNames(spec).stream().filter(name -> !isCdrom(spec, name)).findFirst();
    }

    public static Optional<DiskSpec> firstAttachedDisk(VmSpec spec) {
        return deviceNames(spec).stream()
                .flatMap(name -> spec.disks().stream().filter(disk -> disk.name().equals(name)))
                .findFirst();
    }

    public static boolean isAttached(VmSpec spec, String name) {
        return devicesNamed(spec, name).findAny().isPresent();
    }

    /** Returns whether the name belongs to a CD drive and not also to a disk. */
    public static boolean isCdrom(VmSpec spec, String name) {
        return isAttached(spec, name)
                && Slots.disks(spec).noneMatch(disk -> disk.id().equals(name));
    }

    public static VmSpec withoutDetachedDevices(VmSpec spec) {
        return spec.withBootOrder(
                spec.bootOrder().stream().filter(name -> isAttached(spec, name)).toList());
    }

    private static Stream<Slots.Device> devicesNamed(VmSpec spec, String name) {
        return Stream.concat(Slots.disks(spec), Slots.cdroms(spec))
                .filter(device -> device.id().equals(name));
    }
}
