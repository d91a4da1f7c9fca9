package dev.belay.spec;

import dev.belay.input.FieldReader;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.Slots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads the boot order and the explicit device slots from a VM specification. A slot is a device's
 * position on its bus.
 */
public final class DeviceReader {
    private final Map<String, Integer> slots = new HashMap<>();
    private int diskIndex;

    DeviceReader() {}

    public static List<String> readBootOrder(FieldReader vmFields) {
        return vmFields.oneOrMore(
                "bootOrder",
                SpecReader.MAX_DISKS + SpecReader.MAX_SATA_DEVICES,
                element -> {
                    var name =
                            Optional.of(element.node().asString(""))
                                    .filter(SpecReader.DEVICE_NAME_PATTERN.asMatchPredicate());
                    if (name.isEmpty()) {
                        vmFields.addError(
                                element.field(),
                                "expected names of disks or CD drives, such as [install, root]");
                    }
                    return name;
                });
    }

    /**
     * Reads a disk's slot. The firmware (flash) and TPM disks have no slot. These two disks do not
     * advance {@code diskIndex} either, because they are later moved to the end of the disk list.
     */
    void readDiskSlot(FieldReader diskFields, DiskBus bus) {
        if (bus != DiskBus.FLASH && bus != DiskBus.TPM) {
            readSlot(diskFields, "disks[%d]".formatted(diskIndex++), Slots.Bus.of(bus));
        }
    }

    void readSlot(FieldReader deviceFields, String devicePath, Slots.Bus bus) {
        if (deviceFields.has("slot")) {
            slots.put(
                    devicePath,
                    deviceFields.number(
                            "slot", 0, bus.slotCountWithBridge() - 1, Optional.empty()));
        }
    }

    Map<String, Integer> slots() {
        return slots;
    }
}
