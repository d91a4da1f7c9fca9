package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.normalize;
import static java.util.stream.Collectors.joining;

import dev.belay.model.spec.GuestOs;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Converts a libvirt domain XML document to a {@link ForeignVm}. Such documents are written by
 * {@code virsh dumpxml} and {@code virt-v2v}.
 */
final class LibvirtDomainReader {
    private static final Pattern MEMORY_UNIT = Pattern.compile("([kmgtpe])(|ib|b)");
    private static final List<String> DISK_FORMATS =
            List.of("raw", "qcow2", "qcow", "qed", "vmdk", "vdi", "vpc", "vhdx");

    private final ForeignVmBuilder builder = new ForeignVmBuilder();
    private final Map<String, String> scsiModelsByIndex = new HashMap<>();

    private LibvirtDomainReader() {}

    static ForeignVm read(ConfigNode domain) {
        return new LibvirtDomainReader().readVm(domain);
    }

    private ForeignVm readVm(ConfigNode domain) {
        var os = domain.atPath("os");
        requireSupportedGuestType(os.atPath("type"));
        builder.name(domain.text("name"));
        builder.uuid(domain.text("uuid"));
        var cpus =
                firstNonEmpty(domain.atPath("vcpu").attribute("current"), domain.text("vcpu"), "1");
        builder.cpus(DescriptionValues.parseAmount(cpus, 1, "CPU count"));
        var memory = domain.findChild("memory").orElseGet(() -> domain.atPath("currentMemory"));
        builder.memory(memory.text(), bytesPerUnit(firstNonEmpty(memory.attribute("unit"), "KiB")));
        builder.guestOs(detectGuestOs(domain));
        builder.firmware(isUefi(os), hasSecureBoot(os));
        builder.warnIf(
                !os.text("kernel").isEmpty(),
                "The source boots a kernel from its host, which is not imported. Set kernel and initrd unless the first disk has a boot loader.");
        var devices = domain.atPath("devices");
        builder.tpm(devices.hasChild("tpm"));
        builder.guestAgent(
                devices.findChildren("channel").stream()
                        .map(channel -> channel.atPath("target").attribute("name"))
                        .anyMatch("org.qemu.guest_agent.0"::equals));
        for (var controller : devices.findChildren("controller")) {
            if (controller.attribute("type").equals("scsi")) {
                scsiModelsByIndex.put(
                        firstNonEmpty(controller.attribute("index"), "0"),
                        controller.attribute("model"));
            }
        }
        devices.findChildren("disk").forEach(this::readDisk);
        devices.findChildren("interface").forEach(this::readNic);
        for (var device : devices.findChildren("hostdev")) {
            var kind =
                    switch (device.attribute("type")) {
                        case "usb" -> "USB";
                        case "pci", "mdev" -> "PCI";
                        case "scsi", "scsi_host" -> "SCSI";
                        default -> "host";
                    };
            builder.warn(ImportWarnings.passthrough(kind, ""));
        }
        for (var port : devices.findChildren("serial")) {
            var type = port.attribute("type");
            var target = firstNonEmpty(port.atPath("source").attribute("path"), type);
            builder.warnIf(
                    List.of("file", "dev", "pipe", "tcp", "udp").contains(type),
                    ImportWarnings.serialPort(target));
        }
        builder.warnIf(devices.hasChild("filesystem"), ImportWarnings.SHARED_DIRECTORY);
        builder.warnIf(
                domain.hasChild("commandline"), "The custom QEMU arguments are not imported.");
        return builder.build();
    }

    private static void requireSupportedGuestType(ConfigNode type) {
        if (type.text().equals("exe")) {
            throw ForeignVmBuilder.unsupportedContainerError();
        }
        if (List.of("xen", "linux", "xenpvh").contains(type.text())) {
            throw ForeignVmBuilder.paravirtualizedGuestError();
        }
        if (!List.of("", "x86_64", "i686").contains(type.attribute("arch"))) {
            throw ForeignVmBuilder.unsupportedArchitectureError(type.attribute("arch"));
        }
    }

    /** In libvirt, {@code KB} is 1000 bytes, while {@code K} and {@code KiB} are 1024. */
    private static long bytesPerUnit(String text) {
        var unit = normalize(text);
        if (List.of("b", "byte", "bytes").contains(unit)) {
            return 1;
        }
        var matcher = MEMORY_UNIT.matcher(unit);
        if (!matcher.matches()) {
            throw DescriptionValues.invalidValue("memory unit", text);
        }
        return Math.powExact(
                matcher.group(2).equals("b") ? 1000L : 1024L,
                "kmgtpe".indexOf(matcher.group(1)) + 1);
    }

    /**
     * Detects the OS from the libosinfo ID, or else from the {@code hyperv} features, which are
     * normally enabled only for Windows.
     */
    private static Optional<GuestOs> detectGuestOs(ConfigNode domain) {
        var osId = domain.atPath("metadata", "libosinfo", "os").attribute("id");
        return GuestOsDetector.fromLabels(
                osId, domain.atPath("features").hasChild("hyperv") ? "windows" : "");
    }

    private static boolean isUefi(ConfigNode os) {
        return DescriptionValues.requireEmptyOrOneOf(
                                os.attribute("firmware"), "firmware", "bios", "efi")
                        .equals("efi")
                || DescriptionValues.requireEmptyOrOneOf(
                                os.atPath("loader").attribute("type"),
                                "loader type",
                                "rom",
                                "pflash")
                        .equals("pflash")
                || normalize(os.text("loader")).matches(".*(ovmf|edk2).*");
    }

    /**
     * Returns whether Secure Boot is enforced, which requires enrolled keys as well as firmware
     * support. NVRAM templates with keys have "secboot" or "ms" (Microsoft) in their names.
     */
    private static boolean hasSecureBoot(ConfigNode os) {
        var features = new HashMap<String, Boolean>();
        for (var feature : os.atPath("firmware").findChildren("feature")) {
            features.put(
                    feature.attribute("name"),
                    DescriptionValues.parseFlag(
                            feature.attribute("enabled"), "a firmware feature"));
        }
        var nvramTemplate =
                normalize(DescriptionValues.fileName(os.atPath("nvram").attribute("template")));
        boolean hasFirmwareSupport =
                features.getOrDefault(
                        "secure-boot",
                        DescriptionValues.parseFlag(
                                os.atPath("loader").attribute("secure"), "secure"));
        boolean templateHasKeys =
                nvramTemplate.contains("secboot") || nvramTemplate.matches(".*[.-]ms[.-].*");
        return features.getOrDefault(
                "enrolled-keys", nvramTemplate.isEmpty() ? hasFirmwareSupport : templateHasKeys);
    }

    private void readDisk(ConfigNode disk) {
        var source = disk.atPath("source");
        var path =
                firstNonEmpty(
                        source.attribute("file"),
                        source.attribute("dev"),
                        source.attribute("volume"));
        var deviceType =
                DescriptionValues.requireEmptyOrOneOf(
                        disk.attribute("device"), "device", "disk", "lun", "cdrom", "floppy");
        if (deviceType.equals("cdrom") || deviceType.equals("floppy")) {
            var iso = firstNonEmpty(path, source.attribute("name"));
            builder.warnIf(
                    deviceType.equals("cdrom") && !iso.isEmpty(), ImportWarnings.attachedIso(iso));
            return;
        }
        // If the file is encrypted, or the disk is only a slice of the file, the user has to
        // convert it to a plain image.
        boolean needsConversion =
                disk.hasChild("encryption")
                        || source.hasChild("encryption")
                        || source.hasChild("slices");
        var diskId =
                builder.addDisk(
                        disk.atPath("target").attribute("dev"),
                        path.isEmpty() || needsConversion
                                ? new ForeignVm.ExternalDisk(
                                        firstNonEmpty(path, describeExternalSource(disk)))
                                : new ForeignVm.ImageFile(
                                        path,
                                        Optional.of(diskFormat(disk)),
                                        false,
                                        Optional.empty(),
                                        countBackingFiles(disk)),
                        controllerName(disk),
                        Optional.empty(),
                        disk.findChild("boot")
                                .map(boot ->
                                        DescriptionValues.parseAmount(
                                                boot.attribute("order"), 1, "boot order")));
        ForeignVmBuilder.checkSectorSize(
                "Disk " + diskId, disk.atPath("blockio").attribute("logical_block_size"));
        builder.warnIf(
                needsConversion,
                "Disk %s is encrypted, or is only a part of its file. The file given with --disk must be a plain copy."
                        .formatted(diskId));
        builder.warnIf(disk.hasChild("shareable"), ImportWarnings.sharedDisk(diskId));
    }

    /** The recursion is bounded by {@link ConfigNode#MAX_DEPTH}. */
    private static int countBackingFiles(ConfigNode disk) {
        var backingStore = disk.atPath("backingStore");
        return backingStore.hasChild("source") ? 1 + countBackingFiles(backingStore) : 0;
    }

    private static String describeExternalSource(ConfigNode disk) {
        var source = disk.atPath("source");

        return source.attribute("protocol").isEmpty()
                ? disk.attribute("type")
                : source.attribute("protocol") + ":" + source.attribute("name");
    }

    /**
     * Returns the declared format, which defaults to raw. The format is never probed, because a
     * guest could write any image header to its own raw disk.
     */
    private static String diskFormat(ConfigNode disk) {
        var type = firstNonEmpty(disk.atPath("driver").attribute("type"), "raw");
        var format = type.equals("vhd") ? "vpc" : type;
        if (!DISK_FORMATS.contains(format)) {
            throw new ImportException(
                    "The disk format %s is not supported.".formatted(DescriptionValues.quote(type)),
                    "Convert the disk to qcow2 with qemu-img convert, and update the description.");
        }
        return format;
    }

    private String controllerName(ConfigNode disk) {
        var target = disk.atPath("target");
        var impliedBus =
                switch (DescriptionValues.truncate(target.attribute("dev"), 2)) {
                    case "vd" -> "virtio";
                    case "sd" -> "scsi";
                    case "xv" -> "xen";
                    default -> "ide";
                };
        var bus = firstNonEmpty(target.attribute("bus"), impliedBus);
        var controllerIndex = firstNonEmpty(disk.atPath("address").attribute("controller"), "0");
        var model = bus.equals("scsi") ? scsiModelsByIndex.getOrDefault(controllerIndex, "") : bus;
        // Models such as "virtio-transitional" do not contain "scsi", so DiskControllerNames would
        // mistake them for virtio-blk.
        return bus.equals("scsi") && model.startsWith("virtio")
                ? DiskControllerNames.VIRTIO_SCSI
                : DiskControllerNames.normalize(model, DiskControllerNames.SCSI);
    }

    private void readNic(ConfigNode device) {
        if (device.attribute("type").equals("hostdev")) {
            builder.warn(
                    ImportWarnings.passthrough(
                            "network", device.atPath("mac").attribute("address")));
            return;
        }
        var source = device.atPath("source");
        var vlanTags = device.atPath("vlan").findChildren("tag");
        boolean isTrunk =
                vlanTags.size() > 1
                        || (!vlanTags.isEmpty()
                                && isTrue(device.atPath("vlan").attribute("trunk")));
        var vlans = vlanTags.stream().map(tag -> tag.attribute("id")).collect(joining(", "));
        var nicLabel =
                builder.addNic(
                        firstNonEmpty(
                                source.attribute("network"),
                                source.attribute("bridge"),
                                source.attribute("dev")),
                        device.atPath("mac").attribute("address"),
                        firstNonEmpty(device.atPath("model").attribute("type"), "rtl8139"),
                        isTrunk ? "" : vlans);
        builder.warnIf(isTrunk, ImportWarnings.vlanTrunk(nicLabel, vlans));
        builder.warnIf(
                vlanTags.isEmpty() && !source.attribute("portgroup").isEmpty(),
                ImportWarnings.possibleVlan(source.attribute("network")));
        builder.warnIf(
                device.atPath("link").attribute("state").equals("down"),
                ImportWarnings.disconnectedDevice(nicLabel));
    }
}
