package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isTrue;
import static dev.belay.foreign.Values.keyword;

import dev.belay.model.GuestSystem;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads a libvirt domain, as {@code virsh dumpxml} and {@code virt-v2v} write it. */
final class Libvirt {
    private static final Pattern UNIT = Pattern.compile("([kmgtpe])(|ib|b)");
    private static final List<String> FORMATS =
            List.of("raw", "qcow2", "qcow", "qed", "vmdk", "vdi", "vpc", "vhdx");

    private final Draft vm = new Draft();
    private final Map<String, String> scsiModels = new HashMap<>();

    private Libvirt() {}

    static ForeignVm read(Node domain) {
        return new Libvirt().vm(domain);
    }

    private ForeignVm vm(Node domain) {
        var os = domain.at("os");
        checkType(os.at("type"));
        vm.name(domain.text("name"));
        vm.uuid(domain.text("uuid"));
        var cpus = first(domain.at("vcpu").attribute("current"), domain.text("vcpu"), "1");
        vm.cpus(Values.amount(cpus, 1, "CPU count"));
        var memory = domain.find("memory").orElseGet(() -> domain.at("currentMemory"));
        vm.memory(memory.text(), unit(first(memory.attribute("unit"), "KiB")));
        vm.system(system(domain));
        vm.firmware(isUefi(os), hasSecureBoot(os));
        vm.warnIf(
                !os.text("kernel").isEmpty(),
                "The source boots a kernel from its host, which is not imported. Set kernel and initrd unless the first disk has a boot loader.");
        var devices = domain.at("devices");
        vm.tpm(devices.has("tpm"));
        vm.guestAgent(
                devices.all("channel").stream()
                        .map(channel -> channel.at("target").attribute("name"))
                        .anyMatch("org.qemu.guest_agent.0"::equals));
        for (var controller : devices.all("controller")) {
            if (controller.attribute("type").equals("scsi")) {
                scsiModels.put(
                        first(controller.attribute("index"), "0"), controller.attribute("model"));
            }
        }
        devices.all("disk").forEach(this::disk);
        devices.all("interface").forEach(this::nic);
        for (var device : devices.all("hostdev")) {
            var kind =
                    switch (device.attribute("type")) {
                        case "usb" -> "USB";
                        case "pci", "mdev" -> "PCI";
                        case "scsi", "scsi_host" -> "SCSI";
                        default -> "host";
                    };
            vm.warn(LeftBehind.passthrough(kind, ""));
        }
        for (var port : devices.all("serial")) {
            var type = port.attribute("type");
            var target = first(port.at("source").attribute("path"), type);
            vm.warnIf(
                    List.of("file", "dev", "pipe", "tcp", "udp").contains(type),
                    LeftBehind.serialPort(target));
        }
        vm.warnIf(devices.has("filesystem"), LeftBehind.SHARED_DIRECTORY);
        vm.warnIf(domain.has("commandline"), "The custom QEMU arguments are not imported.");
        return vm.finish();
    }

    private static void checkType(Node type) {
        if (type.text().equals("exe")) {
            throw Draft.container();
        }
        if (List.of("xen", "linux", "xenpvh").contains(type.text())) {
            throw Draft.paravirtualized();
        }
        if (!List.of("", "x86_64", "i686").contains(type.attribute("arch"))) {
            throw Draft.otherArchitecture(type.attribute("arch"));
        }
    }

    /** For libvirt, {@code KB} is 1000 bytes, while {@code K} and {@code KiB} are 1024. */
    private static long unit(String text) {
        var word = keyword(text);
        if (List.of("b", "byte", "bytes").contains(word)) {
            return 1;
        }
        var unit = UNIT.matcher(word);
        if (!unit.matches()) {
            throw Values.invalid("memory unit", text);
        }
        return Math.powExact(
                unit.group(2).equals("b") ? 1000L : 1024L, "kmgtpe".indexOf(unit.group(1)) + 1);
    }

    /** Hyper-V enlightenments are only ever configured for Windows. */
    private static Optional<GuestSystem> system(Node domain) {
        var id = domain.at("metadata", "libosinfo", "os").attribute("id");
        return Systems.named(id, domain.at("features").has("hyperv") ? "windows" : "");
    }

    private static boolean isUefi(Node os) {
        return Values.oneOf(os.attribute("firmware"), "firmware", "bios", "efi").equals("efi")
                || Values.oneOf(os.at("loader").attribute("type"), "loader type", "rom", "pflash")
                        .equals("pflash")
                || keyword(os.text("loader")).matches(".*(ovmf|edk2).*");
    }

    /** Firmware that supports Secure Boot enforces it only if keys are enrolled. */
    private static boolean hasSecureBoot(Node os) {
        var features = new HashMap<String, Boolean>();
        for (var feature : os.at("firmware").all("feature")) {
            features.put(
                    feature.attribute("name"),
                    Values.flag(feature.attribute("enabled"), "a firmware feature"));
        }
        var template = keyword(Values.fileName(os.at("nvram").attribute("template")));
        boolean supported =
                features.getOrDefault(
                        "secure-boot", Values.flag(os.at("loader").attribute("secure"), "secure"));
        boolean enrolled = template.contains("secboot") || template.matches(".*[.-]ms[.-].*");
        return features.getOrDefault("enrolled-keys", template.isEmpty() ? supported : enrolled);
    }

    private void disk(Node disk) {
        var source = disk.at("source");
        var path =
                first(
                        source.attribute("file"),
                        source.attribute("dev"),
                        source.attribute("volume"));
        var device =
                Values.oneOf(disk.attribute("device"), "device", "disk", "lun", "cdrom", "floppy");
        if (device.equals("cdrom") || device.equals("floppy")) {
            var medium = first(path, source.attribute("name"));
            vm.warnIf(device.equals("cdrom") && !medium.isEmpty(), LeftBehind.iso(medium));
            return;
        }
        // The bytes of such a file are not what the guest sees, so the user has to convert it.
        boolean indirect =
                disk.has("encryption") || source.has("encryption") || source.has("slices");
        var id =
                vm.disk(
                        disk.at("target").attribute("dev"),
                        path.isEmpty() || indirect
                                ? new ForeignVm.External(first(path, volume(disk)))
                                : new ForeignVm.File(
                                        path,
                                        Optional.of(format(disk)),
                                        false,
                                        Optional.empty(),
                                        parents(disk)),
                        controller(disk),
                        Optional.empty(),
                        disk.find("boot")
                                .map(boot ->
                                        Values.amount(boot.attribute("order"), 1, "boot order")));
        Draft.checkSectorSize("Disk " + id, disk.at("blockio").attribute("logical_block_size"));
        vm.warnIf(
                indirect,
                "Disk %s is encrypted, or is only a part of its file. The file given with --disk must be a plain copy."
                        .formatted(id));
        vm.warnIf(disk.has("shareable"), LeftBehind.sharedDisk(id));
    }

    /** The XML's depth bounds the calls. */
    private static int parents(Node disk) {
        var parent = disk.at("backingStore");
        return parent.has("source") ? 1 + parents(parent) : 0;
    }

    private static String volume(Node disk) {
        var source = disk.at("source");

        return source.attribute("protocol").isEmpty()
                ? disk.attribute("type")
                : source.attribute("protocol") + ":" + source.attribute("name");
    }

    /** Like libvirt, this assumes raw: a guest could fake any header in its own raw disk. */
    private static String format(Node disk) {
        var type = first(disk.at("driver").attribute("type"), "raw");
        var format = type.equals("vhd") ? "vpc" : type;
        if (!FORMATS.contains(format)) {
            throw new ImportException(
                    "The disk format %s is not supported.".formatted(Values.quoted(type)),
                    "Convert the disk to qcow2 with qemu-img convert, and update the description.");
        }
        return format;
    }

    private String controller(Node disk) {
        var target = disk.at("target");
        var implied =
                switch (Values.cut(target.attribute("dev"), 2)) {
                    case "vd" -> "virtio";
                    case "sd" -> "scsi";
                    case "xv" -> "xen";
                    default -> "ide";
                };
        var bus = first(target.attribute("bus"), implied);
        var index = first(disk.at("address").attribute("controller"), "0");
        var model = bus.equals("scsi") ? scsiModels.getOrDefault(index, "") : bus;
        // The transitional virtio models name no bus.
        return bus.equals("scsi") && model.startsWith("virtio")
                ? Controllers.VIRTIO_SCSI
                : Controllers.named(model, Controllers.SCSI);
    }

    private void nic(Node device) {
        if (device.attribute("type").equals("hostdev")) {
            vm.warn(LeftBehind.passthrough("network", device.at("mac").attribute("address")));
            return;
        }
        var source = device.at("source");
        var tags = device.at("vlan").all("tag");
        boolean trunk =
                tags.size() > 1
                        || (!tags.isEmpty() && isTrue(device.at("vlan").attribute("trunk")));
        var vlans = tags.stream().map(tag -> tag.attribute("id")).collect(Collectors.joining(", "));
        var nic =
                vm.nic(
                        first(
                                source.attribute("network"),
                                source.attribute("bridge"),
                                source.attribute("dev")),
                        device.at("mac").attribute("address"),
                        first(device.at("model").attribute("type"), "rtl8139"),
                        trunk ? "" : vlans);
        vm.warnIf(trunk, LeftBehind.trunk(nic, vlans));
        vm.warnIf(
                tags.isEmpty() && !source.attribute("portgroup").isEmpty(),
                LeftBehind.possibleVlan(source.attribute("network")));
        vm.warnIf(
                device.at("link").attribute("state").equals("down"), LeftBehind.disconnected(nic));
    }
}
