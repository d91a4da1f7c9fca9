package dev.belay.model.spec;

import java.util.HashMap;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Determines the bus slots of a VM's disks, CD drives and NICs. A device's default slot follows
 * from its position in the specification, and {@link VmSpec#slots} holds any overrides. Existing
 * VMs depend on the defaults, so the defaults must never change.
 */
public final class Slots {
    /** A group of devices that share slot numbers. */
    public enum Bus {
        VIRTIO(16),
        SATA(6),
        NIC(4);

        private final int slotCount;

        Bus(int slotCount) {
            this.slotCount = slotCount;
        }

        public static Bus of(DiskBus bus) {
            return bus == DiskBus.SATA ? SATA : VIRTIO;
        }

        public int slotCount() {
            return slotCount;
        }

        /** Counts the slots on a UEFI machine's bridge too, which follow the others. */
        public int slotCountWithBridge() {
            return this == SATA ? slotCount : 2 * slotCount;
        }
    }

    /**
     * A device that occupies a slot.
     *
     * @param listName the VM spec's list for this kind of device: "disks", "cdroms" or "nics"
     * @param index the device's position in that list
     * @param id the device's name or MAC address
     */
    public record Device(String listName, int index, String id, Bus bus, int defaultSlot) {
        /**
         * Returns the device's key in {@link VmSpec#slots}, which is its path in the specification.
         */
        public String key() {
            return listName + "[" + index + "]";
        }

        public int slotIn(VmSpec spec) {
            return spec.slots().getOrDefault(key(), defaultSlot);
        }

        public boolean isOnBridgeIn(VmSpec spec) {
            return slotIn(spec) >= bus.slotCount();
        }

        public boolean isSameAs(Device other) {
            return listName.equals(other.listName) && id.equals(other.id) && bus == other.bus;
        }
    }

    private Slots() {}

    public static Device disk(VmSpec spec, int index) {
        var disk = spec.disks().get(index);
        var bus = Bus.of(disk.bus());
        return new Device(
                "disks",
                index,
                disk.name(),
                bus,
                bus == Bus.SATA ? countSataDisksBefore(spec, index) : index);
    }

    public static Device cdrom(VmSpec spec, int index) {
        int defaultSlot = countSataDisksBefore(spec, spec.disks().size()) + index;
        return new Device("cdroms", index, spec.cdroms().get(index).name(), Bus.SATA, defaultSlot);
    }

    public static Device nic(VmSpec spec, int index) {
        return new Device("nics", index, spec.nics().get(index).mac(), Bus.NIC, index);
    }

    /** Returns the disks that the guest sees. */
    public static Stream<Device> disks(VmSpec spec) {
        return IntStream.range(0, spec.disks().size())
                .filter(i -> !spec.disks().get(i).isFirmwareStorage())
                .mapToObj(i -> disk(spec, i));
    }

    public static Stream<Device> cdroms(VmSpec spec) {
        return IntStream.range(0, spec.cdroms().size()).mapToObj(i -> cdrom(spec, i));
    }

    public static List<Device> devices(VmSpec spec) {
        var nics = IntStream.range(0, spec.nics().size()).mapToObj(i -> nic(spec, i));
        return Stream.concat(Stream.concat(disks(spec), cdroms(spec)), nics).toList();
    }

    /** Returns whether the VM has the PCI bridge. A UEFI machine takes new devices only there. */
    public static boolean hasBridge(VmSpec spec) {
        return spec.firmware() != Firmware.BIOS
                && spec.adopted().isEmpty()
                && (spec.hardware().hasHotplug()
                        || devices(spec).stream().anyMatch(device -> device.isOnBridgeIn(spec)));
    }

    public static boolean isTaken(VmSpec spec, Bus bus, int slot) {
        return devices(spec).stream()
                .anyMatch(device -> device.bus() == bus && device.slotIn(spec) == slot);
    }

    /** Only a disk that was added to a running VM does. */
    public static boolean followsFirmwareDisk(VmSpec spec, Device device) {
        return device.listName().equals("disks")
                && spec.disks().stream()
                        .limit(device.index())
                        .anyMatch(DiskSpec::isFirmwareStorage);
    }

    /** Returns {@code spec} with each device in the slot that it has in {@code source}. */
    public static VmSpec withSlotsOf(VmSpec source, VmSpec spec) {
        var slots = new HashMap<String, Integer>();
        var sourceDevices = devices(source);
        for (var device : devices(spec)) {
            sourceDevices.stream()
                    .filter(device::isSameAs)
                    .forEach(same -> slots.put(device.key(), same.slotIn(source)));
            slots.remove(device.key(), device.defaultSlot());
        }
        return spec.withSlots(slots);
    }

    private static int countSataDisksBefore(VmSpec spec, int endIndex) {
        return (int)
                spec.disks().stream()
                        .limit(endIndex)
                        .filter(disk -> disk.bus() == DiskBus.SATA)
                        .count();
    }
}
