package dev.belay.spec;

import dev.belay.input.Fields;
import dev.belay.model.DiskBus;
import dev.belay.model.Slots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the boot order, and collects the slots that a specification gives its devices. */
public final class DeviceReader {
    private final Map<String, Integer> slots = new HashMap<>();
    private int disks;

    DeviceReader() {}

    public static List<String> bootOrder(Fields vm) {
        return vm.oneOrMore(
                "bootOrder",
                SpecReader.MOST_DISKS + SpecReader.MOST_SATA,
                element -> {
                    var name =
                            Optional.of(element.node().asText())
                                    .filter(SpecReader.DISK_NAME.asMatchPredicate());
                    if (name.isEmpty()) {
                        vm.fault(
                                element.field(),
                                "expected names of disks or CD drives, such as [install, root]");
                    }
                    return name;
                });
    }

    /** Internal disks have no slot, and move to the end of the list. */
    void diskSlot(Fields disk, DiskBus bus) {
        if (bus != DiskBus.FLASH && bus != DiskBus.TPM) {
            slot(disk, "disks[%d]".formatted(disks++), Slots.Bus.of(bus));
        }
    }

    void slot(Fields device, String key, Slots.Bus bus) {
        if (device.has("slot")) {
            slots.put(key, device.number("slot", 0, bus.size() - 1, Optional.empty()));
        }
    }

    Map<String, Integer> slots() {
        return slots;
    }
}
