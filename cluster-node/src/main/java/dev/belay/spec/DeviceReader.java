package dev.belay.spec;

import dev.belay.input.FieldReader;
import dev.belay.model.DiskBus;
import dev.belay.model.Slots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the boot order, and collects the slots that a specification gives its devices. */
public final class DeviceReader {
    private final Map<String, Integer> slots = new HashMap<>();
    private int diskIndex;

    DeviceReader() {}

    public static List<String> readBootOrder(FieldReader vm) {
        return vm.oneOrMore(
                "bootOrder",
                SpecReader.MAX_DISKS + SpecReader.MAX_SATA_DEVICES,
                element -> {
                    var name =
                            Optional.of(element.node().asText())
                                    .filter(SpecReader.DEVICE_NAME_PATTERN.asMatchPredicate());
                    if (name.isEmpty()) {
                        vm.addError(
                                element.field(),
                                "expected names of disks or CD drives, such as [install, root]");
                    }
                    return name;
                });
    }

    /** Internal disks have no slot, and move to the end of the list. */
    void readDiskSlot(FieldReader disk, DiskBus bus) {
        if (bus != DiskBus.FLASH && bus != DiskBus.TPM) {
            readSlot(disk, "disks[%d]".formatted(diskIndex++), Slots.Bus.of(bus));
        }
    }

    void readSlot(FieldReader device, String key, Slots.Bus bus) {
        if (device.has("slot")) {
            slots.put(key, device.number("slot", 0, bus.size() - 1, Optional.empty()));
        }
    }

    Map<String, Integer> slots() {
        return slots;
    }
}
