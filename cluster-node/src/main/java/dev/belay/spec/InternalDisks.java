package dev.belay.spec;

import dev.belay.input.FieldReader;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.Hardware;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Adds a VM's internal disks, which provide its firmware storage: the UEFI variables and the TPM
 * state. Users do not normally declare these disks, but a specification from {@code vm show --json}
 * or from a backup already lists them.
 */
final class InternalDisks {
    private InternalDisks() {}

    /**
     * Returns the user's disks, followed by the internal disks that the VM needs.
     *
     * @param fields collects any errors
     */
    static List<DiskSpec> addTo(
            List<DiskSpec> declaredDisks,
            Firmware firmware,
            Hardware hardware,
            FieldReader fields) {
        var disks =
                new ArrayList<>(
                        declaredDisks.stream().filter(disk -> !disk.isFirmwareStorage()).toList());
        boolean usesSecureBoot = firmware == Firmware.UEFI_SECURE;
        checkForConflicts(
                declaredDisks,
                DiskSpec.UEFI_VARIABLES,
                usesSecureBoot,
                "firmware: uefi-secure",
                fields);
        checkForConflicts(declaredDisks, DiskSpec.TPM_STATE, hardware.hasTpm(), "tpm: yes", fields);
        int userDiskCount = disks.size();
        if (usesSecureBoot) {
            disks.add(declaredOrDefault(DiskSpec.UEFI_VARIABLES, declaredDisks));
        }
        if (hardware.hasTpm()) {
            disks.add(declaredOrDefault(DiskSpec.TPM_STATE, declaredDisks));
        }
        if (disks.size() > SpecReader.MAX_DISKS) {
            fields.addError(
                    "disks",
                    "at most %d disks are allowed, because Secure Boot and a TPM add one each"
                            .formatted(SpecReader.MAX_DISKS - (disks.size() - userDiskCount)));
        }
        return disks;
    }

    private static DiskSpec declaredOrDefault(DiskSpec internalDisk, List<DiskSpec> declaredDisks) {
        return declaredDisks.stream()
                .filter(disk -> disk.bus() == internalDisk.bus())
                .findFirst()
                .orElse(internalDisk);
    }

    private static void checkForConflicts(
            List<DiskSpec> declaredDisks,
            DiskSpec internalDisk,
            boolean isNeeded,
            String enablingSetting,
            FieldReader fields) {
        for (int i = 0; i < declaredDisks.size(); i++) {
            var disk = declaredDisks.get(i);
            var field = "disks[%d]".formatted(i);
            boolean usesInternalBus = disk.bus() == internalDisk.bus();
            if (usesInternalBus && !(isNeeded && canServeAsInternalDisk(disk, internalDisk))) {
                fields.addError(
                        field + ".bus",
                        "%s is reserved for the disk '%s', which Belay adds automatically for %s; remove this disk, or use virtio or sata"
                                .formatted(
                                        internalDisk.bus().name().toLowerCase(Locale.ROOT),
                                        internalDisk.name(),
                                        enablingSetting));
            } else if (isNeeded && !usesInternalBus && disk.name().equals(internalDisk.name())) {
                fields.addError(
                        field + ".name",
                        "this name is reserved for the %s disk; choose another"
                                .formatted(internalDisk.isTpm() ? "TPM" : "Secure Boot"));
            }
        }
    }

    /**
     * The size is limited because UEFI expects its variables at a fixed address, and would not find
     * them in a larger flash device.
     */
    private static boolean canServeAsInternalDisk(DiskSpec disk, DiskSpec internalDisk) {
        return disk.name().equals(internalDisk.name())
                && disk.kind() == DiskKind.MIRRORED
                && disk.sizeMiB() <= internalDisk.sizeMiB();
    }
}
