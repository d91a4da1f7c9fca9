package dev.belay.importer;

import dev.belay.input.NicAddresses;
import dev.belay.input.PlainText;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Builds a {@link ForeignVm}, the description of a VM that is imported from another hypervisor. A
 * format-specific reader supplies the settings, and this builder enforces the limits that all
 * formats share.
 */
final class ForeignVmBuilder {
    static final int MAX_VMS = 50;

    /**
     * This limit only bounds the parsing effort. {@link VmMapping} enforces Belay's actual device
     * limits.
     */
    private static final int MAX_DEVICES = 256;

    private static final int MAX_WARNINGS = 30;
    private static final int MAX_TEXT_LENGTH = 1024;

    private String name = "";
    private int cpus = 1;
    private long memoryMiB;
    private Optional<GuestOs> guestOs = Optional.empty();
    private Firmware firmware = Firmware.BIOS;
    private boolean tpm;
    private long startOrder;
    private Optional<String> uuid = Optional.empty();
    private boolean guestAgent;
    private final List<RankedDisk> disks = new ArrayList<>();
    private final Set<String> diskIds = new HashSet<>();
    private final List<ForeignVm.Nic> nics = new ArrayList<>();
    private final Set<String> warnings = new LinkedHashSet<>();

    private record RankedDisk(ForeignVm.Disk disk, long bootOrder) {}

    static void checkVmCount(int count) {
        if (count == 0) {
            throw new ImportException(
                    "The description contains no VM.", DescriptionValues.REMEDY_EXPORT_AGAIN);
        }
        if (count > MAX_VMS) {
            throw new ImportException(
                    "The description contains more than %d VMs.".formatted(MAX_VMS),
                    "Export fewer VMs at a time.");
        }
    }

    static ImportException malformedLineError(int lineNumber, String line) {
        return new ImportException(
                "Line %d of the description is truncated or malformed: %s."
                        .formatted(lineNumber, DescriptionValues.quote(line)),
                DescriptionValues.REMEDY_FIX_DESCRIPTION);
    }

    static ImportException unsupportedArchitectureError(String architecture) {
        return new ImportException(
                "The VM's architecture is %s, but Belay runs only x86 guests."
                        .formatted(DescriptionValues.quote(architecture)),
                "Install an x86-64 system in a new VM, and copy the data to it.");
    }

    static ImportException paravirtualizedGuestError() {
        return new ImportException(
                "The VM is a paravirtualized (PV) Xen guest, which boots without firmware and cannot run on KVM.",
                "Install a regular kernel and a boot loader in the guest, convert it to HVM, and export it again.");
    }

    static ImportException unsupportedContainerError() {
        return new ImportException(
                "The file describes a container, which has no kernel to boot.",
                "Create a VM with belay vm create, and copy the container's data to it.");
    }

    static void checkSectorSize(String diskLabel, String sectorBytes) {
        if (!sectorBytes.isEmpty() && !sectorBytes.equals("512")) {
            throw new ImportException(
                    "%s has logical sectors of %s bytes, but Belay supports only 512-byte sectors."
                            .formatted(diskLabel, DescriptionValues.toDisplayText(sectorBytes, 20)),
                    "In the guest, copy the data to a new disk with 512-byte sectors.");
        }
    }

    void name(String text) {
        name = DescriptionValues.truncate(text, MAX_TEXT_LENGTH);
    }

    void cpus(long count) {
        if (count > Integer.MAX_VALUE) {
            throw DescriptionValues.invalidValue("CPU count", String.valueOf(count));
        }
        cpus = (int) count;
    }

    void memory(String amount, long bytesPerUnit) {
        memoryMiB =
                Math.ceilDiv(
                        DescriptionValues.parseAmount(amount, bytesPerUnit, "memory size"),
                        DescriptionValues.MIB);
    }

    void guestOs(Optional<GuestOs> detectedOs) {
        guestOs = detectedOs;
    }

    void firmware(boolean uefi, boolean secureBoot) {
        var uefiVariant = secureBoot ? Firmware.UEFI_SECURE : Firmware.UEFI;
        firmware = uefi ? uefiVariant : Firmware.BIOS;
    }

    /**
     * Sets the firmware from XenServer's settings, which are the same in its XVA and OVF exports.
     */
    void xenFirmware(String type, String secureBoot) {
        boolean uefi =
                DescriptionValues.requireEmptyOrOneOf(
                                DescriptionValues.normalize(type), "firmware", "bios", "uefi")
                        .equals("uefi");
        boolean auto = secureBoot.equals("auto");
        firmware(uefi, uefi && !auto && DescriptionValues.parseFlag(secureBoot, "secureboot"));
        warnIf(
                uefi && auto,
                "The VM took its Secure Boot setting from its XenServer pool, so it is imported with Secure Boot off. To turn it on, set firmware: uefi-secure.");
    }

    void warnAboutUnknownBootDevices(Collection<String> devices, Predicate<String> exists) {
        for (var device : devices) {
            warnIf(
                    !device.isEmpty() && !exists.test(device),
                    "The boot order names the unknown device %s. Check that disk1 is the boot disk."
                            .formatted(DescriptionValues.quote(device)));
        }
    }

    int diskCount() {
        return disks.size();
    }

    void startOrder(long order) {
        startOrder = order;
    }

    void tpm(boolean present) {
        tpm = present;
    }

    void uuid(String text) {
        uuid = DescriptionValues.parseUuid(text);
        warnIfInvalid("UUID", text, uuid);
    }

    /**
     * Warns about an invalid UUID or MAC address. An all-zero value causes no warning, because it
     * means that none was assigned.
     */
    private void warnIfInvalid(String label, String text, Optional<String> parsed) {
        warnIf(
                parsed.isEmpty() && !DescriptionValues.normalize(text).matches("[-0:{} ]*"),
                "The %s %s is invalid, so the VM gets a new one."
                        .formatted(label, DescriptionValues.quote(text)));
    }

    void guestAgent(boolean present) {
        guestAgent = present;
    }

    /**
     * Adds a disk, and returns its ID.
     *
     * @param bootOrder lower values come first; disks without a boot order follow in insertion
     *     order
     */
    String addDisk(
            String slot,
            ForeignVm.DiskLocation location,
            String controller,
            Optional<Long> sizeBytes,
            Optional<Long> bootOrder) {
        checkDeviceCount(disks.size(), "disks");
        switch (location) {
            case ForeignVm.ImageFile file -> checkText(file.reference(), "disk path");
            case ForeignVm.ExternalDisk external -> checkText(external.reference(), "disk volume");
            case ForeignVm.ProxmoxVolume volume -> checkText(volume.reference(), "disk volume");
            case ForeignVm.XvaChunks _, ForeignVm.BlankDisk _ -> {}
        }
        var baseId =
                DescriptionValues.firstNonEmpty(
                        DescriptionValues.truncate(slot, 60).replaceAll("[^\\w.:-]", "_"), "disk");
        var id = diskIds.contains(baseId) ? baseId + "-" + (disks.size() + 1) : baseId;
        while (!diskIds.add(id)) {
            id += "x";
        }
        var disk =
                new ForeignVm.Disk(
                        id,
                        location,
                        DescriptionValues.toDisplayText(controller, 30),
                        controller.startsWith(DiskControllerNames.VIRTIO),
                        sizeBytes);
        disks.add(new RankedDisk(disk, bootOrder.orElse(Long.MAX_VALUE)));
        return id;
    }

    /**
     * Adds a NIC, and returns the name to use for it in messages.
     *
     * @param vlan a VLAN ID, or an empty string
     */
    String addNic(String network, String mac, String model, String vlan) {
        checkDeviceCount(nics.size(), "NICs");
        if (network.length() > MAX_TEXT_LENGTH) {
            throw DescriptionValues.invalidValue("network name", network);
        }
        var vlanId =
                DescriptionValues.parseNumber(vlan).filter(number -> number <= NicSpec.MAX_VLAN);
        if (!vlan.isEmpty() && vlanId.isEmpty()) {
            throw DescriptionValues.invalidValue("VLAN ID", vlan);
        }
        var sourceModel = DescriptionValues.normalize(model);
        nics.add(
                new ForeignVm.Nic(
                        network,
                        NicAddresses.parseMac(DescriptionValues.truncate(mac, 100)),
                        closestNicModel(sourceModel),
                        DescriptionValues.toDisplayText(sourceModel, 30),
                        vlanId.filter(number -> number > 0).map(Long::intValue)));
        warnIfInvalid("MAC address", mac, nics.getLast().mac());
        return "nic" + nics.size();
    }

    /**
     * PCNet maps to RTL8139, because a guest with PCNet is probably too old to have an e1000e
     * driver.
     */
    private static NicModel closestNicModel(String sourceModel) {
        if (sourceModel.startsWith("virtio")) {
            return NicModel.VIRTIO;
        }
        if (sourceModel.equals("e1000") || sourceModel.startsWith("e1000-")) {
            return NicModel.E1000;
        }
        return sourceModel.startsWith("pcnet")
                        || sourceModel.equals("vlance")
                        || sourceModel.equals("rtl8139")
                ? NicModel.RTL8139
                : NicModel.E1000E;
    }

    void warn(String warning) {
        warnings.add(warnings.size() < MAX_WARNINGS ? warning : "More warnings were omitted.");
    }

    void warnIf(boolean condition, String warning) {
        if (condition) {
            warn(warning);
        }
    }

    ForeignVm build() {
        if (memoryMiB == 0) {
            throw new ImportException(
                    "The description gives no memory size.",
                    DescriptionValues.REMEDY_FIX_DESCRIPTION);
        }
        return new ForeignVm(
                Optional.of(name).filter(text -> !text.isBlank()),
                cpus,
                memoryMiB,
                guestOs,
                firmware,
                tpm,
                uuid,
                guestAgent,
                startOrder,
                disks.stream()
                        .sorted(Comparator.comparingLong(RankedDisk::bootOrder))
                        .map(RankedDisk::disk)
                        .toList(),
                nics,
                List.copyOf(warnings));
    }

    private static void checkDeviceCount(int count, String kind) {
        if (count >= MAX_DEVICES) {
            throw new ImportException(
                    "The VM has more than %d %s.".formatted(MAX_DEVICES, kind),
                    "Remove %s from the VM, and export it again.".formatted(kind));
        }
    }

    private static void checkText(String text, String label) {
        if (text.isBlank()
                || text.length() > MAX_TEXT_LENGTH
                || !PlainText.maskControlCharacters(text).equals(text)) {
            throw DescriptionValues.invalidValue(label, text);
        }
    }
}
