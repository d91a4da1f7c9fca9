package dev.belay.spec;

import dev.belay.input.Fields;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import java.util.List;
import java.util.stream.Stream;

/**
 * Gives a VM with Secure Boot its disk for UEFI's variables. People leave that disk out. What
 * {@code vm show --json} prints has it, and so has a backup's specification, with an image.
 */
final class UefiVarsDisk {
    private static final String NAME = DiskSpec.UEFI_VARIABLES.name();

    private UefiVarsDisk() {}

    /**
     * Returns the disks that were written, and that one behind them if the firmware needs it.
     *
     * @param vm hears what is wrong
     */
    static List<DiskSpec> among(List<DiskSpec> written, Firmware firmware, Fields vm) {
        boolean isSecure = firmware == Firmware.UEFI_SECURE;
        for (int k = 0; k < written.size(); k++) {
            var disk = written.get(k);
            var field = "disks[%d]".formatted(k);
            if (disk.isFlash() && !(isSecure && isAsBelayMakesIt(disk))) {
                vm.fault(
                        field + ".bus",
                        "flash is reserved for the disk '%s', which Belay adds automatically for firmware: uefi-secure; remove this disk, or use virtio or sata"
                                .formatted(NAME));
            } else if (isSecure && !disk.isFlash() && disk.name().equals(NAME)) {
                vm.fault(
                        field + ".name",
                        "this name is reserved for the Secure Boot disk; choose another");
            }
        }
        if (!isSecure) {
            return written;
        }
        var others = written.stream().filter(disk -> !disk.isFlash()).toList();
        if (others.size() == SpecReader.MOST_DISKS) {
            vm.fault(
                    "disks",
                    "at most %d disks are allowed, because Secure Boot adds one"
                            .formatted(SpecReader.MOST_DISKS - 1));
        }
        var flash =
                written.stream()
                        .filter(DiskSpec::isFlash)
                        .findFirst()
                        .orElse(DiskSpec.UEFI_VARIABLES);
        return Stream.concat(others.stream(), Stream.of(flash)).toList();
    }

    /** UEFI looks for its variables at a fixed address, and finds none in a larger flash. */
    private static boolean isAsBelayMakesIt(DiskSpec disk) {
        return disk.name().equals(NAME) && disk.kind() == DiskKind.MIRRORED && disk.sizeMiB() == 0;
    }
}
