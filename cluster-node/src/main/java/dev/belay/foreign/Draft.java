package dev.belay.foreign;

import dev.belay.input.Addresses;
import dev.belay.input.PlainText;
import dev.belay.model.CardModel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.NicSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** Collects what a reader finds, and applies the limits that all formats share. */
final class Draft {
    static final int MAX_VMS = 50;

    /** This limit only bounds the work. {@link Mapping} applies the real ones. */
    private static final int MAX_DEVICES = 256;

    private static final int MAX_WARNINGS = 30;
    private static final int MAX_TEXT = 1024;

    private String name = "";
    private int cpus = 1;
    private long memoryMiB;
    private Optional<GuestSystem> system = Optional.empty();
    private Firmware firmware = Firmware.BIOS;
    private boolean tpm;
    private long startOrder;
    private Optional<String> uuid = Optional.empty();
    private boolean guestAgent;
    private final List<Ranked> disks = new ArrayList<>();
    private final Set<String> ids = new HashSet<>();
    private final List<ForeignVm.Nic> nics = new ArrayList<>();
    private final Set<String> warnings = new LinkedHashSet<>();

    private record Ranked(ForeignVm.Disk disk, long bootOrder) {}

    static void checkVmCount(int count) {
        if (count == 0) {
            throw new ImportException("The description contains no VM.", Values.EXPORT_AGAIN);
        }
        if (count > MAX_VMS) {
            throw new ImportException(
                    "The description contains more than %d VMs.".formatted(MAX_VMS),
                    "Export fewer VMs at a time.");
        }
    }

    static ImportException badLine(int number, String line) {
        return new ImportException(
                "Line %d of the description is truncated or malformed: %s."
                        .formatted(number, Values.quoted(line)),
                Values.CORRECT_IT);
    }

    static ImportException otherArchitecture(String architecture) {
        return new ImportException(
                "The VM is for %s, but Belay runs only x86 guests."
                        .formatted(Values.quoted(architecture)),
                "Install an x86-64 system in a new VM, and copy the data to it.");
    }

    static ImportException paravirtualized() {
        return new ImportException(
                "The VM is a paravirtualized (PV) Xen guest, which boots without firmware and cannot run on KVM.",
                "Install a regular kernel and a boot loader in the guest, convert it to HVM, and export it again.");
    }

    static ImportException container() {
        return new ImportException(
                "The description is that of a container, which has no kernel to boot.",
                "Create a VM with belay vm create, and copy the container's data to it.");
    }

    /** Refuses a logical sector size that is given and is not 512. */
    static void checkSectorSize(String subject, String bytes) {
        if (!bytes.isEmpty() && !bytes.equals("512")) {
            throw new ImportException(
                    "%s has logical sectors of %s bytes, but Belay's disks have 512."
                            .formatted(subject, Values.shown(bytes, 20)),
                    "In the guest, copy the data to a new disk with 512-byte sectors.");
        }
    }

    void name(String text) {
        name = Values.cut(text, MAX_TEXT);
    }

    void cpus(long count) {
        if (count > Integer.MAX_VALUE) {
            throw Values.invalid("CPU count", String.valueOf(count));
        }
        cpus = (int) count;
    }

    void memory(String amount, long unit) {
        memoryMiB = Math.ceilDiv(Values.amount(amount, unit, "memory size"), Values.MIB);
    }

    void system(Optional<GuestSystem> found) {
        system = found;
    }

    void firmware(boolean uefi, boolean secureBoot) {
        var ifUefi = secureBoot ? Firmware.UEFI_SECURE : Firmware.UEFI;
        firmware = uefi ? ifUefi : Firmware.BIOS;
    }

    /** Reads XenServer's settings, which appear in XVAs and in its OVFs. */
    void xenFirmware(String type, String secureBoot) {
        boolean uefi =
                Values.oneOf(Values.keyword(type), "firmware", "bios", "uefi").equals("uefi");
        boolean auto = secureBoot.equals("auto");
        firmware(uefi, uefi && !auto && Values.flag(secureBoot, "secureboot"));
        warnIf(
                uefi && auto,
                "Secure Boot depends on the source's pool, and is turned off. To turn it on, set firmware: uefi-secure.");
    }

    void checkBootOrder(Collection<String> devices, Predicate<String> exists) {
        for (var device : devices) {
            warnIf(
                    !device.isEmpty() && !exists.test(device),
                    "The boot order names the unknown device %s. Check that disk1 is the boot disk."
                            .formatted(Values.quoted(device)));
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
        uuid = Values.uuid(text);
        warnIfReplaced("UUID", text, uuid);
    }

    /** Zeros mean that the source has not assigned a value. */
    private void warnIfReplaced(String what, String text, Optional<String> parsed) {
        warnIf(
                parsed.isEmpty() && !Values.keyword(text).matches("[-0:{} ]*"),
                "The %s %s is invalid, so the VM gets a new one."
                        .formatted(what, Values.quoted(text)));
    }

    void guestAgent(boolean present) {
        guestAgent = present;
    }

    /**
     * Adds a disk, and returns its ID.
     *
     * @param bootOrder lower comes first; disks without one follow in the order of the calls
     */
    String disk(
            String slot,
            ForeignVm.Origin origin,
            String controller,
            Optional<Long> sizeBytes,
            Optional<Long> bootOrder) {
        checkDeviceCount(disks.size(), "disks");
        switch (origin) {
            case ForeignVm.File file -> checkText(file.reference(), "disk path");
            case ForeignVm.External other -> checkText(other.reference(), "disk volume");
            case ForeignVm.Volume volume -> checkText(volume.reference(), "disk volume");
            case ForeignVm.Chunks _, ForeignVm.Blank _ -> {}
        }
        var base = Values.first(Values.cut(slot, 60).replaceAll("[^\\w.:-]", "_"), "disk");
        var id = ids.contains(base) ? base + "-" + (disks.size() + 1) : base;
        while (!ids.add(id)) {
            id += "x";
        }
        var disk =
                new ForeignVm.Disk(
                        id,
                        origin,
                        Values.shown(controller, 30),
                        controller.startsWith(Controllers.VIRTIO),
                        sizeBytes);
        disks.add(new Ranked(disk, bootOrder.orElse(Long.MAX_VALUE)));
        return id;
    }

    /**
     * Adds a NIC, and returns its name in messages.
     *
     * @param vlan a VLAN ID, or empty text
     */
    String nic(String network, String mac, String model, String vlan) {
        checkDeviceCount(nics.size(), "NICs");
        if (network.length() > MAX_TEXT) {
            throw Values.invalid("network name", network);
        }
        var id = Values.number(vlan).filter(number -> number <= NicSpec.MAX_VLAN);
        if (!vlan.isEmpty() && id.isEmpty()) {
            throw Values.invalid("VLAN ID", vlan);
        }
        var sourceModel = Values.keyword(model);
        nics.add(
                new ForeignVm.Nic(
                        network,
                        Addresses.mac(Values.cut(mac, 100)),
                        model(sourceModel),
                        Values.shown(sourceModel, 30),
                        id.filter(number -> number > 0).map(Long::intValue)));
        warnIfReplaced("MAC address", mac, nics.getLast().mac());
        return "nic" + nics.size();
    }

    /** A guest with a PCNet NIC is probably too old to have a driver for e1000e. */
    private static CardModel model(String source) {
        if (source.startsWith("virtio")) {
            return CardModel.VIRTIO;
        }
        if (source.equals("e1000") || source.startsWith("e1000-")) {
            return CardModel.E1000;
        }
        return source.startsWith("pcnet") || source.equals("vlance") || source.equals("rtl8139")
                ? CardModel.RTL8139
                : CardModel.E1000E;
    }

    void warn(String warning) {
        warnings.add(warnings.size() < MAX_WARNINGS ? warning : "More warnings were omitted.");
    }

    void warnIf(boolean applies, String warning) {
        if (applies) {
            warn(warning);
        }
    }

    ForeignVm finish() {
        if (memoryMiB == 0) {
            throw new ImportException("The description gives no memory size.", Values.CORRECT_IT);
        }
        return new ForeignVm(
                Optional.of(name).filter(text -> !text.isBlank()),
                cpus,
                memoryMiB,
                system,
                firmware,
                tpm,
                uuid,
                guestAgent,
                startOrder,
                disks.stream()
                        .sorted(Comparator.comparingLong(Ranked::bootOrder))
                        .map(Ranked::disk)
                        .toList(),
                nics,
                List.copyOf(warnings));
    }

    private static void checkDeviceCount(int added, String kind) {
        if (added >= MAX_DEVICES) {
            throw new ImportException(
                    "The VM has more than %d %s.".formatted(MAX_DEVICES, kind),
                    "Remove %s from the VM, and export it again.".formatted(kind));
        }
    }

    private static void checkText(String text, String what) {
        if (text.isBlank() || text.length() > MAX_TEXT || !PlainText.marked(text).equals(text)) {
            throw Values.invalid(what, text);
        }
    }
}
