package dev.belay.qemu.libvirt;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * Checks whether Belay can adopt (take control of) a libvirt domain. A feature is rejected if it
 * ties the domain to its server, or if it would bypass Belay's control of disk and network I/O.
 */
final class AdoptionRules {
    private static final int MAX_DISKS = 14;
    private static final int MAX_NICS = 4;
    private static final Set<String> PORTABLE_DEVICES =
            Set.of(
                    "emulator controller graphics sound audio video redirfilter watchdog memballoon rng panic iommu hub"
                            .split(" "));
    private static final Set<String> PORTABLE_CHAR_DEVICE_TYPES =
            Set.of("pty null file unix vc spicevmc spiceport qemu-vdagent".split(" "));

    private final XmlElement domain;
    private final List<String> obstacles = new ArrayList<>();

    private AdoptionRules(XmlElement domain) {
        this.domain = domain;
    }

    /** Returns one message for each obstacle to adoption, including how to remove it. */
    static List<String> findObstacles(XmlElement domain, UnaryOperator<String> networkXmlByName) {
        var rules = new AdoptionRules(domain);
        rules.checkMachine();
        domain.findAll("devices")
                .forEach(devices ->
                        devices.children()
                                .forEach(device -> rules.checkDevice(device, networkXmlByName)));
        return rules.obstacles.stream().distinct().toList();
    }

    private void checkMachine() {
        addObstacleIf(
                !Set.of("x86_64", "i686").contains(domain.attribute("os/type", "arch")),
                "Only x86 guests can be adopted.");
        addObstacleIf(
                DomainDefinition.isXen(domain) && domain.text("os/type").equals("hvm"),
                "Xen HVM guests have emulated NICs that Belay cannot fence. Switch the guest to PV or PVH, or move it to KVM with belay vm import.");
        addObstacleIf(
                domain.has("launchSecurity"),
                "Encrypted memory ties the VM to this server. Remove <launchSecurity>.");
        for (var element : domain.children()) {
            addObstacleIf(
                    element.name().contains(":"),
                    "Belay cannot tell what <"
                            + element.name()
                            + "> does. Remove it with virsh edit.");
        }
        int diskCount = DomainDefinition.diskElements(domain).size();
        addObstacleIf(
                diskCount < 1 || diskCount > MAX_DISKS,
                "The VM must have 1 to " + MAX_DISKS + " disks.");
        addObstacleIf(
                domain.findAll("devices/interface").size() > MAX_NICS,
                "The VM can have at most " + MAX_NICS + " NICs. Remove the others.");
        addObstacleIf(
                !Set.of("", "file").contains(domain.attribute("os/nvram", "type")),
                "The UEFI variables are not in a file. Copy them to a file, and update <nvram>.");
    }

    private void checkDevice(XmlElement device, UnaryOperator<String> networkXmlByName) {
        var type = device.attribute("type");
        switch (device.name()) {
            case "disk" -> checkDisk(device);
            case "interface" -> checkNic(device, networkXmlByName);
            case "tpm" ->
                    addObstacleIf(
                            !device.attribute("backend", "type").equals("emulator")
                                    || device.attribute("backend", "version").equals("1.2")
                                    || device.has("backend/encryption")
                                    || device.has("backend/source"),
                            "Only an emulated, unencrypted TPM 2.0 with its state in the default location can follow the VM to another server. Suspend BitLocker or similar, then replace or remove the TPM.");
            case "hostdev" ->
                    obstacles.add(
                            "A passed-through "
                                    + type
                                    + " device ties the VM to this server. Remove it.");
            case "filesystem" ->
                    obstacles.add(
                            "A shared directory ties the VM to this server. Remove it, and use NFS or SMB in the guest.");
            case "input" ->
                    addObstacleIf(
                            device.has("source"),
                            "A passed-through input device ties the VM to this server. Remove it.");
            case "serial", "parallel", "console", "channel", "redirdev" ->
                    addObstacleIf(
                            !PORTABLE_CHAR_DEVICE_TYPES.contains(type),
                            "A <%s> device of type %s cannot fail over. Remove it, or change its type to pty."
                                    .formatted(device.name(), type));
            default ->
                    addObstacleIf(
                            !PORTABLE_DEVICES.contains(device.name()),
                            "A <" + device.name() + "> device cannot fail over. Remove it.");
        }
    }

    private void checkDisk(XmlElement disk) {
        var label = "Disk " + disk.attribute("target", "dev");
        var type = disk.attribute("type");
        if (!disk.attribute("device").equals("disk")) {
            addObstacleIf(
                    disk.has("source") && !(type.equals("file") && disk.has("readonly")),
                    label
                            + " is a passed-through, remote or writable drive. Eject its medium, or remove it.");
            return;
        }
        addObstacleIf(
                !Set.of("file", "block").contains(type),
                label
                        + " has the type "
                        + type
                        + ". Give the path of a file or block device instead.");
        addObstacleIf(
                !Set.of("", "raw", "qcow2").contains(disk.attribute("driver", "type")),
                label + " is neither raw nor qcow2. Convert it with qemu-img convert.");
        for (var feature :
                List.of(
                        "shareable",
                        "transient",
                        "encryption",
                        "source/encryption",
                        "source/slices")) {
            addObstacleIf(
                    disk.has(feature),
                    "%s uses <%s>, which Belay does not support. Replace it with a plain image."
                            .formatted(label, feature.replace("source/", "")));
        }
    }

    private void checkNic(XmlElement nic, UnaryOperator<String> networkXmlByName) {
        var label = "NIC " + nic.attribute("mac", "address");
        addObstacleIf(
                DomainDefinition.bridge(nic, networkXmlByName).isEmpty() || nic.has("virtualport"),
                label
                        + " is not on a plain Linux bridge. NAT, routed, macvtap and Open vSwitch networks cannot fail over. Attach it to a bridge that all servers have.");
        for (var feature : List.of("filterref", "port", "script", "backenddomain", "bandwidth")) {
            addObstacleIf(
                    nic.has(feature),
                    "%s uses <%s>, which Belay would not apply. Remove it."
                            .formatted(label, feature));
        }
        addObstacleIf(
                nic.has("vlan")
                        && (DomainDefinition.isXen(domain)
                                || nic.attribute("vlan", "trunk").equals("yes")),
                label + " has a VLAN setting that Belay cannot apply. Use a bridge for each VLAN.");
        addObstacleIf(
                !Set.of("", "1").contains(nic.attribute("driver", "queues")),
                label + " has several queues. Remove the queues setting.");
    }

    private void addObstacleIf(boolean condition, String message) {
        if (condition) {
            obstacles.add(message);
        }
    }
}
