package dev.belay.importer;

import dev.belay.input.Amounts;
import dev.belay.input.NicAddresses;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the virtual hardware for an imported VM. The hardware must work with the guest's existing
 * drivers, because Belay installs nothing in the guest.
 */
final class HardwareMapper {
    private final ForeignVm sourceVm;
    private final VmName name;
    private final GuestOs guestOs;
    private final NetworkMapper networkMapper;
    private final List<String> summary = new ArrayList<>();
    private final Set<String> warnings;

    HardwareMapper(ForeignVm sourceVm, VmName name, GuestOs guestOs, NetworkMapper networkMapper) {
        this.sourceVm = sourceVm;
        this.name = name;
        this.guestOs = guestOs;
        this.networkMapper = networkMapper;
        this.warnings = new LinkedHashSet<>(sourceVm.warnings());
    }

    static void checkLimits(ForeignVm sourceVm) {
        int reservedDiskCount =
                (sourceVm.firmware() == Firmware.UEFI_SECURE ? 1 : 0) + (sourceVm.tpm() ? 1 : 0);
        int maxDisks = SpecReader.MAX_DISKS - reservedDiskCount;
        if (sourceVm.disks().size() > maxDisks) {
            var reason =
                    reservedDiskCount == 0 ? "" : ", because Secure Boot and a TPM use one each";
            throw limitExceeded(
                    sourceVm,
                    sourceVm.disks().size() + " disks",
                    "at most " + maxDisks + reason,
                    "Detach disks");
        }
        if (sourceVm.nics().size() > SpecReader.MAX_NICS) {
            throw limitExceeded(
                    sourceVm,
                    sourceVm.nics().size() + " NICs",
                    "at most " + SpecReader.MAX_NICS,
                    "Remove NICs");
        }
        if (sourceVm.cpus() < 1 || sourceVm.cpus() > SpecReader.MAX_CPUS) {
            throw limitExceeded(
                    sourceVm,
                    sourceVm.cpus() + " CPUs",
                    "1 to " + SpecReader.MAX_CPUS,
                    "Change the CPU count");
        }
        if (sourceVm.memoryMiB() < SpecReader.MIN_MEMORY_MIB
                || sourceVm.memoryMiB() > SpecReader.MAX_MEMORY_MIB) {
            throw limitExceeded(
                    sourceVm,
                    formatSize(sourceVm.memoryMiB()) + " of memory",
                    formatSize(SpecReader.MIN_MEMORY_MIB)
                            + " to "
                            + formatSize(SpecReader.MAX_MEMORY_MIB),
                    "Change the memory size");
        }
        for (var disk : sourceVm.disks()) {
            if (sizeMiB(disk) > Amounts.MAX_DISK_MIB) {
                throw limitExceeded(
                        sourceVm,
                        "a disk of %s (%s)"
                                .formatted(
                                        formatSize(sizeMiB(disk)),
                                        DescriptionValues.toDisplayText(disk.id(), 70)),
                        "at most " + formatSize(Amounts.MAX_DISK_MIB),
                        "Shrink or detach the disk");
            }
        }
    }

    private static ImportException limitExceeded(
            ForeignVm sourceVm, String actual, String limit, String remedy) {
        var subject =
                sourceVm.name().map(text -> "VM " + DescriptionValues.quote(text)).orElse("The VM");
        return new ImportException(
                "%s has %s, but Belay supports %s.".formatted(subject, actual, limit),
                remedy + " at the source, and export the VM again.");
    }

    VmMapping map() {
        summary.add(
                "%s: %s, %s%s, %d CPU%s, %s"
                        .formatted(
                                name,
                                isWindows() ? "Windows" : "Linux",
                                switch (sourceVm.firmware()) {
                                    case BIOS -> "BIOS";
                                    case UEFI -> "UEFI";
                                    case UEFI_SECURE -> "UEFI with Secure Boot";
                                },
                                sourceVm.tpm() ? ", TPM" : "",
                                sourceVm.cpus(),
                                sourceVm.cpus() == 1 ? "" : "s",
                                formatSize(sourceVm.memoryMiB())));
        var disks = mapDisks();
        var nics = mapNics();
        warnAboutFirmwareAndTpm();
        if (isWindows()) {
            warnings.add(
                    "Windows keeps its clock in local time. Set timeZone if the guest's time zone differs from the servers'.");
        }
        var hardware =
                Hardware.UNSPECIFIED
                        .withTpm(Optional.of(sourceVm.tpm()))
                        .withUuid(sourceVm.uuid().flatMap(DescriptionValues::parseUuid));
        var spec =
                VmSpec.of(name, (int) sourceVm.memoryMiB())
                        .withCpus(sourceVm.cpus())
                        .withGuestOs(guestOs)
                        .withFirmware(sourceVm.firmware())
                        .withGuestAgent(sourceVm.guestAgent())
                        .withLevel(ProtectionLevel.RESTART)
                        .withHardware(hardware)
                        .withDisks(disks)
                        .withNics(nics);
        return new VmMapping(spec, sourceVm.disks(), summary, List.copyOf(warnings));
    }

    private boolean isWindows() {
        return guestOs == GuestOs.WINDOWS;
    }

    private List<DiskSpec> mapDisks() {
        var disks = new ArrayList<DiskSpec>();
        var disksWithoutSataPort = new ArrayList<String>();
        int sataPortsNeeded = 0;
        for (var disk : sourceVm.disks()) {
            var diskName = "disk" + (disks.size() + 1);
            // Belay's virtio disks use virtio-blk. A Windows guest that used virtio-scsi may have
            // no virtio-blk driver, so it gets SATA.
            boolean wasVirtioScsi = disk.controller().equals(DiskControllerNames.VIRTIO_SCSI);
            boolean useSata = !disk.virtio() || (wasVirtioScsi && isWindows());
            if (useSata && ++sataPortsNeeded > SpecReader.MAX_SATA_DEVICES) {
                disksWithoutSataPort.add(diskName);
                useSata = false;
            }
            int sizeMiB = (int) sizeMiB(disk);
            var bus = useSata ? DiskBus.SATA : DiskBus.VIRTIO;
            disks.add(
                    new DiskSpec(
                            diskName,
                            DiskKind.MIRRORED,
                            Optional.empty(),
                            "raw",
                            sizeMiB,
                            false,
                            bus));
            summary.add(
                    "  %s  %s%s%s"
                            .formatted(
                                    diskName,
                                    sizeMiB == 0 ? "" : formatSize(sizeMiB) + ", ",
                                    disk.location() instanceof ForeignVm.BlankDisk ? "empty, " : "",
                                    describeChange(
                                            disk.controller(),
                                            useSata
                                                    ? DiskControllerNames.SATA
                                                    : DiskControllerNames.VIRTIO)));
        }
        if (disks.isEmpty()) {
            warnings.add("The VM has no disks, so it has nothing to boot from.");
        } else {
            warnAboutBootDiskController(sourceVm.disks().getFirst().controller());
        }
        if (!disksWithoutSataPort.isEmpty()) {
            warnings.add(
                    "A VM has only %d SATA ports, so the guest needs a virtio driver for %s."
                            .formatted(
                                    SpecReader.MAX_SATA_DEVICES,
                                    String.join(", ", disksWithoutSataPort)));
        }
        return disks;
    }

    private void warnAboutBootDiskController(String bootController) {
        if (isWindows()
                && !bootController.equals(DiskControllerNames.SATA)
                && !bootController.equals(DiskControllerNames.VIRTIO)) {
            warnings.add(
                    "Windows may not boot from SATA if it has never used it. In that case, start it once at the source with a SATA disk attached, and import it again.");
        }
        if (!isWindows()
                && List.of(
                                DiskControllerNames.VIRTIO_SCSI,
                                DiskControllerNames.NVME,
                                DiskControllerNames.XEN)
                        .contains(bootController)) {
            warnings.add(
                    "The disks get different device names. Make sure that /etc/fstab and the boot loader refer to them by UUID or label.");
        }
    }

    private List<NicSpec> mapNics() {
        var nics = new ArrayList<NicSpec>();
        var usedMacs = new HashSet<String>();
        for (var nic : sourceVm.nics()) {
            var target = networkMapper.targetFor(nic.network()).orElseThrow();
            var originalMac =
                    nic.mac()
                            .flatMap(NicAddresses::parseMac)
                            .filter(mac -> !usedMacs.contains(mac));
            var mac = originalMac.orElse(NicAddresses.generateMac(name, nics.size()));
            for (int index = SpecReader.MAX_NICS; !usedMacs.add(mac); index++) {
                mac = NicAddresses.generateMac(name, index);
            }
            var vlan = target.vlan().or(nic::vlan);
            var spec = new NicSpec(target.bridge(), mac, Optional.empty(), nic.model());
            nics.add(vlan.map(spec::withVlan).orElse(spec));
            summary.add(
                    "  nic%d  %s%s on %s%s, %s"
                            .formatted(
                                    nics.size(),
                                    mac,
                                    originalMac.isEmpty() ? " (new)" : "",
                                    target.bridge(),
                                    vlan.map(id -> " VLAN " + id).orElse(""),
                                    describeChange(
                                            nic.sourceModel(),
                                            nic.model().name().toLowerCase(Locale.ROOT))));
            if (target.vlan().isPresent()) {
                warnings.remove(ImportWarnings.possibleVlan(nic.network()));
                warnings.remove(ImportWarnings.unreadableVlan(nic.network()));
            }
            if (!networkMapper.hasBridge(target.bridge())) {
                warnings.add(
                        "This server has no bridge '%s'. Create it before you import the VM, or choose another with --network."
                                .formatted(target.bridge()));
            }
        }
        // Always warn, because the PCI slot of a NIC changes even if its model and MAC address stay
        // the same.
        if (!nics.isEmpty()) {
            warnings.add(
                    "The guest may treat each NIC as a new one. If it has a static IP address, set that again from its console.");
        }
        return nics;
    }

    private void warnAboutFirmwareAndTpm() {
        if (sourceVm.tpm()) {
            warnings.add(
                    "The TPM starts empty. If the guest uses %s, have the recovery key ready."
                            .formatted(isWindows() ? "BitLocker" : "disk encryption"));
        }
        if (sourceVm.firmware() != Firmware.BIOS) {
            warnings.add(
                    "UEFI boot entries are not carried over. The guest boots only if its EFI partition has \\EFI\\BOOT\\BOOTX64.EFI.");
        }
    }

    private static String describeChange(String before, String after) {
        return before.equals(after)
                ? after
                : "was %s, now %s".formatted(DescriptionValues.toDisplayText(before, 31), after);
    }

    private static long sizeMiB(ForeignVm.Disk disk) {
        return Math.ceilDiv(Math.max(0, disk.sizeBytes().orElse(0L)), DescriptionValues.MIB);
    }

    /** {@code MIB} (2^20) is also the number of MiB in a TiB. */
    private static String formatSize(long mib) {
        if (mib >= DescriptionValues.MIB && mib % DescriptionValues.MIB == 0) {
            return mib / DescriptionValues.MIB + " TiB";
        }
        return mib >= 1024 && mib % 1024 == 0 ? mib / 1024 + " GiB" : mib + " MiB";
    }
}
