package dev.belay.spec;

import dev.belay.input.Fields;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import dev.belay.model.Hardware;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Adds the disks for UEFI's variables and the TPM's state. Users omit them, but the output of
 * {@code vm show --json} has them, and so does a backup's specification, with an image.
 */
final class InternalDisks {
    private InternalDisks() {}

    /**
     * Returns the disks that were written, followed by the internal disks that the VM needs.
     *
     * @param vm collects the faults
     */
    static List<DiskSpec> among(
            List<DiskSpec> written, Firmware firmware, Hardware hardware, Fields vm) {
        var disks = new ArrayList<>(written.stream().filter(disk -> !disk.isInternal()).toList());
        boolean isSecure = firmware == Firmware.UEFI_SECURE;
        check(written, DiskSpec.UEFI_VARIABLES, isSecure, "firmware: uefi-secure", vm);
        check(written, DiskSpec.TPM_STATE, hardware.hasTpm(), "tpm: yes", vm);
        int own = disks.size();
        if (isSecure) {
            disks.add(writtenOr(DiskSpec.UEFI_VARIABLES, written));
        }
        if (hardware.hasTpm()) {
            disks.add(writtenOr(DiskSpec.TPM_STATE, written));
        }
        if (disks.size() > SpecReader.MOST_DISKS) {
            vm.fault(
                    "disks",
                    "at most %d disks are allowed, because Secure Boot and a TPM add one each"
                            .formatted(SpecReader.MOST_DISKS - (disks.size() - own)));
        }
        return disks;
    }

    private static DiskSpec writtenOr(DiskSpec internal, List<DiskSpec> written) {
        return written.stream()
                .filter(disk -> disk.bus() == internal.bus())
                .findFirst()
                .orElse(internal);
    }

    private static void check(
            List<DiskSpec> written, DiskSpec internal, boolean needed, String setting, Fields vm) {
        for (int k = 0; k < written.size(); k++) {
            var disk = written.get(k);
            var field = "disks[%d]".formatted(k);
            boolean isOnItsBus = disk.bus() == internal.bus();
            if (isOnItsBus && !(needed && matches(disk, internal))) {
                vm.fault(
                        field + ".bus",
                        "%s is reserved for the disk '%s', which Belay adds automatically for %s; remove this disk, or use virtio or sata"
                                .formatted(
                                        internal.bus().name().toLowerCase(Locale.ROOT),
                                        internal.name(),
                                        setting));
            } else if (needed && !isOnItsBus && disk.name().equals(internal.name())) {
                vm.fault(
                        field + ".name",
                        "this name is reserved for the %s disk; choose another"
                                .formatted(internal.isTpm() ? "TPM" : "Secure Boot"));
            }
        }
    }

    /** UEFI looks for its variables at a fixed address, and finds none in a larger flash. */
    private static boolean matches(DiskSpec disk, DiskSpec internal) {
        return disk.name().equals(internal.name())
                && disk.kind() == DiskKind.MIRRORED
                && disk.sizeMiB() <= internal.sizeMiB();
    }
}
