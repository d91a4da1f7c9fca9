package dev.belay.foreign;

import dev.belay.input.Addresses;
import dev.belay.input.Amounts;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** Chooses the hardware of one VM. Belay never changes a guest, so it must need no new drivers. */
final class Mapper {
    private final ForeignVm vm;
    private final VmName name;
    private final GuestSystem system;
    private final Networks networks;
    private final List<String> summary = new ArrayList<>();
    private final Set<String> warnings;

    Mapper(ForeignVm vm, VmName name, GuestSystem system, Networks networks) {
        this.vm = vm;
        this.name = name;
        this.system = system;
        this.networks = networks;
        this.warnings = new LinkedHashSet<>(vm.warnings());
    }

    static void checkLimits(ForeignVm vm) {
        int internal = (vm.firmware() == Firmware.UEFI_SECURE ? 1 : 0) + (vm.tpm() ? 1 : 0);
        int disks = SpecReader.MOST_DISKS - internal;
        if (vm.disks().size() > disks) {
            var why = internal == 0 ? "" : ", because Secure Boot and a TPM use one each";
            throw beyond(
                    vm, vm.disks().size() + " disks", "at most " + disks + why, "Detach disks");
        }
        if (vm.nics().size() > SpecReader.MOST_NICS) {
            throw beyond(
                    vm,
                    vm.nics().size() + " NICs",
                    "at most " + SpecReader.MOST_NICS,
                    "Remove NICs");
        }
        if (vm.cpus() < 1 || vm.cpus() > SpecReader.MOST_CPUS) {
            throw beyond(
                    vm,
                    vm.cpus() + " CPUs",
                    "1 to " + SpecReader.MOST_CPUS,
                    "Change the CPU count");
        }
        if (vm.memoryMiB() < SpecReader.LEAST_MEMORY_MIB
                || vm.memoryMiB() > SpecReader.MOST_MEMORY_MIB) {
            throw beyond(
                    vm,
                    size(vm.memoryMiB()) + " of memory",
                    size(SpecReader.LEAST_MEMORY_MIB) + " to " + size(SpecReader.MOST_MEMORY_MIB),
                    "Change the memory size");
        }
        for (var disk : vm.disks()) {
            if (sizeMiB(disk) > Amounts.MOST_DISK_MIB) {
                throw beyond(
                        vm,
                        "a disk of %s (%s)"
                                .formatted(size(sizeMiB(disk)), Values.shown(disk.id(), 70)),
                        "at most " + size(Amounts.MOST_DISK_MIB),
                        "Shrink or detach the disk");
            }
        }
    }

    private static ImportException beyond(ForeignVm vm, String has, String limit, String change) {
        var subject = vm.name().map(text -> "VM " + Values.quoted(text)).orElse("The VM");
        return new ImportException(
                "%s has %s, but Belay supports %s.".formatted(subject, has, limit),
                change + " at the source, and export the VM again.");
    }

    Mapping mapping() {
        summary.add(
                "%s: %s, %s%s, %d CPU%s, %s"
                        .formatted(
                                name,
                                isWindows() ? "Windows" : "Linux",
                                switch (vm.firmware()) {
                                    case BIOS -> "BIOS";
                                    case UEFI -> "UEFI";
                                    case UEFI_SECURE -> "UEFI with Secure Boot";
                                },
                                vm.tpm() ? ", TPM" : "",
                                vm.cpus(),
                                vm.cpus() == 1 ? "" : "s",
                                size(vm.memoryMiB())));
        var disks = disks();
        var nics = nics();
        warnAboutFirmware();
        if (isWindows()) {
            warnings.add(
                    "Windows keeps its clock in local time. Set timeZone if the guest's time zone differs from the servers'.");
        }
        var hardware =
                Hardware.LEGACY
                        .withTpm(Optional.of(vm.tpm()))
                        .withUuid(vm.uuid().flatMap(Values::uuid));
        var spec =
                VmSpec.of(name, (int) vm.memoryMiB())
                        .withCpus(vm.cpus())
                        .withSystem(system)
                        .withFirmware(vm.firmware())
                        .withGuestAgent(vm.guestAgent())
                        .withLevel(Level.RESTART)
                        .withHardware(hardware)
                        .withDisks(disks)
                        .withNics(nics);
        return new Mapping(spec, vm.disks(), summary, List.copyOf(warnings));
    }

    private boolean isWindows() {
        return system == GuestSystem.WINDOWS;
    }

    private List<DiskSpec> disks() {
        var disks = new ArrayList<DiskSpec>();
        var overflow = new ArrayList<String>();
        int ports = 0;
        for (var disk : vm.disks()) {
            var diskName = "disk" + (disks.size() + 1);
            // Windows has separate drivers for virtio-scsi and for Belay's virtio-blk.
            boolean scsi = disk.controller().equals(Controllers.VIRTIO_SCSI);
            boolean sata = !disk.virtio() || (scsi && isWindows());
            if (sata && ++ports > SpecReader.MOST_SATA) {
                overflow.add(diskName);
                sata = false;
            }
            int size = (int) sizeMiB(disk);
            var bus = sata ? DiskBus.SATA : DiskBus.VIRTIO;
            disks.add(
                    new DiskSpec(
                            diskName,
                            DiskKind.MIRRORED,
                            Optional.empty(),
                            "raw",
                            size,
                            false,
                            bus));
            summary.add(
                    "  %s  %s%s%s"
                            .formatted(
                                    diskName,
                                    size == 0 ? "" : size(size) + ", ",
                                    disk.origin() instanceof ForeignVm.Blank ? "empty, " : "",
                                    change(
                                            disk.controller(),
                                            sata ? Controllers.SATA : Controllers.VIRTIO)));
        }
        if (disks.isEmpty()) {
            warnings.add("The VM has no disks, so it has nothing to boot from.");
        } else {
            warnAboutController(vm.disks().getFirst().controller());
        }
        if (!overflow.isEmpty()) {
            warnings.add(
                    "A VM has only %d SATA ports, so the guest needs a virtio driver for %s."
                            .formatted(SpecReader.MOST_SATA, String.join(", ", overflow)));
        }
        return disks;
    }

    private void warnAboutController(String boot) {
        if (isWindows() && !boot.equals(Controllers.SATA) && !boot.equals(Controllers.VIRTIO)) {
            warnings.add(
                    "Windows may not boot from SATA if it has never used it. In that case, start it once at the source with a SATA disk attached, and import it again.");
        }
        if (!isWindows()
                && List.of(Controllers.VIRTIO_SCSI, Controllers.NVME, Controllers.XEN)
                        .contains(boot)) {
            warnings.add(
                    "The disks get different device names. Make sure that /etc/fstab and the boot loader refer to them by UUID or label.");
        }
    }

    private List<NicSpec> nics() {
        var nics = new ArrayList<NicSpec>();
        var macs = new HashSet<String>();
        for (var nic : vm.nics()) {
            var target = networks.target(nic.network()).orElseThrow();
            var own = nic.mac().flatMap(Addresses::mac).filter(mac -> !macs.contains(mac));
            var mac = own.orElse(Addresses.mac(name, nics.size()));
            for (int index = SpecReader.MOST_NICS; !macs.add(mac); index++) {
                mac = Addresses.mac(name, index);
            }
            var vlan = target.vlan().or(nic::vlan);
            var spec = new NicSpec(target.bridge(), mac, Optional.empty(), nic.model());
            nics.add(vlan.map(spec::withVlan).orElse(spec));
            summary.add(
                    "  nic%d  %s%s on %s%s, %s"
                            .formatted(
                                    nics.size(),
                                    mac,
                                    own.isEmpty() ? " (new)" : "",
                                    target.bridge(),
                                    vlan.map(id -> " VLAN " + id).orElse(""),
                                    change(
                                            nic.sourceModel(),
                                            nic.model().name().toLowerCase(Locale.ROOT))));
            if (target.vlan().isPresent()) {
                warnings.remove(LeftBehind.possibleVlan(nic.network()));
                warnings.remove(LeftBehind.unreadableVlan(nic.network()));
            }
            if (!networks.exists(target.bridge())) {
                warnings.add(
                        "This server has no bridge '%s'. Create it before you import the VM, or choose another with --network."
                                .formatted(target.bridge()));
            }
        }
        // Even with the same model and MAC, a NIC is in a different PCI slot.
        if (!nics.isEmpty()) {
            warnings.add(
                    "The guest may treat each NIC as a new one. If it has a static IP address, set that again from its console.");
        }
        return nics;
    }

    private void warnAboutFirmware() {
        if (vm.tpm()) {
            warnings.add(
                    "The TPM starts empty. If the guest uses %s, have the recovery key ready."
                            .formatted(isWindows() ? "BitLocker" : "disk encryption"));
        }
        if (vm.firmware() != Firmware.BIOS) {
            warnings.add(
                    "UEFI boot entries are not carried over. The guest boots only if its EFI partition has \\EFI\\BOOT\\BOOTX64.EFI.");
        }
        if (vm.firmware() == Firmware.UEFI_SECURE) {
            warnings.add(
                    "Secure Boot excludes level system. To use that level, set firmware: uefi.");
        }
    }

    private static String change(String was, String now) {
        return was.equals(now) ? now : "was %s, now %s".formatted(Values.shown(was, 31), now);
    }

    private static long sizeMiB(ForeignVm.Disk disk) {
        return Math.ceilDiv(Math.max(0, disk.sizeBytes().orElse(0L)), Values.MIB);
    }

    private static String size(long mib) {
        if (mib >= Values.MIB && mib % Values.MIB == 0) {
            return mib / Values.MIB + " TiB";
        }
        return mib >= 1024 && mib % 1024 == 0 ? mib / 1024 + " GiB" : mib + " MiB";
    }
}
