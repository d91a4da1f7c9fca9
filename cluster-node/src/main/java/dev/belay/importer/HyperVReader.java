package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.normalize;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Converts a Hyper-V configuration to a {@link ForeignVm}. The configuration is a tree in which
 * each device's key is its GUID enclosed in underscores.
 */
final class HyperVReader {
    private static final String BIOS_KEY = "_ac6b8dc1-3257-4a70-b1b2-a9c9215659ad_";
    private static final String IDE_KEY = "_83f8638b-8dca-4152-9eda-2ca8b33039b4_";
    private static final String SERIAL_KEY = "_8e3a359f-559a-4b6a-98a9-1690a6100ed7_";
    private static final String VLAN_FEATURE = "Feature_952C5004-4465-451C-8CB8-FA9AB382B773";
    private static final Pattern PASSTHROUGH_DEVICE =
            Pattern.compile("virtual pci|pci express|gpu|fibre ?channel");

    private final ForeignVmBuilder builder = new ForeignVmBuilder();

    private HyperVReader() {}

    static ForeignVm read(ConfigNode configuration) {
        if (!configuration.atPath("settings").hasChild("memory")) {
            throw new ImportException(
                    "The file does not contain the settings of a Hyper-V VM.",
                    "Specify the .vmcx or .xml file in the export's directory 'Virtual Machines'.");
        }
        return new HyperVReader().readVm(configuration);
    }

    /**
     * The {@code subtype} value 1 denotes a generation 2 VM, which uses UEFI. A drive of type VFD
     * is a floppy.
     */
    private ForeignVm readVm(ConfigNode root) {
        builder.name(root.text("properties", "name"));
        var cpus = firstNonEmpty(root.text("settings", "processors", "count"), "1");
        builder.cpus(DescriptionValues.parseAmount(cpus, 1, "CPU count"));
        var memory = root.atPath("settings", "memory", "bank");
        builder.memory(memory.text("size"), DescriptionValues.MIB);
        builder.warnIf(
                isTrue(memory.text("dynamic_memory_enabled")),
                "Dynamic memory is not supported, so the VM gets its startup memory. Increase memoryMiB if it needs more.");
        boolean uefi =
                DescriptionValues.requireEmptyOrOneOf(
                                root.text("properties", "subtype"), "subtype", "0", "1")
                        .equals("1");
        builder.firmware(
                uefi,
                DescriptionValues.parseFlag(
                        root.text(BIOS_KEY, "secure_boot_enabled"), "secure_boot_enabled"));
        builder.uuid(root.text(BIOS_KEY, "bios_guid"));
        var security = root.atPath("security", "settings");
        builder.tpm(DescriptionValues.parseFlag(security.text("tpm_enabled"), "tpm_enabled"));
        builder.warnIf(
                isTrue(security.text("shielding_requested")),
                "The VM is shielded. Turn off BitLocker in the guest before you export it.");
        readDrives(root.atPath(IDE_KEY), Optional.empty());
        int scsiControllerCount = 0;
        for (var device : devices(root)) {
            if (device.hasChild("MacAddress")) {
                readNic(device, "synthetic");
            } else if (device.hasChild("ChannelInstanceGuid") || device.hasChild("controller0")) {
                // SCSI controllers are numbered consecutively, including those without drives. The
                // floppy and IDE controllers also match the condition above, but must not be
                // counted.
                boolean isFloppy = device.text("controller0", "drive0", "type").equals("VFD");
                if (!isFloppy && !normalize(device.name()).equals(IDE_KEY)) {
                    readDrives(device, Optional.of(scsiControllerCount++));
                }
            }
            device.children().stream()
                    .filter(child -> child.hasChild("MacAddress"))
                    .forEach(child -> readNic(child, "legacy"));
        }
        builder.warnIf(
                uefi && builder.diskCount() > 1,
                "The boot order of a generation 2 VM cannot be read. Check that disk1 is the boot disk.");
        addWarnings(root);
        return builder.build();
    }

    /**
     * Returns the devices in order of creation, as listed in the configuration's {@code manifest}
     * section. Unlisted devices sort last.
     */
    private static List<ConfigNode> devices(ConfigNode root) {
        var manifestEntryByDevice = new HashMap<String, String>();
        for (var entry : root.atPath("manifest").children()) {
            manifestEntryByDevice.put("_" + normalize(entry.text("instance")) + "_", entry.name());
        }
        return root.children().stream()
                .filter(device -> device.name().startsWith("_"))
                .sorted(
                        Comparator.comparing(device ->
                                manifestEntryByDevice.getOrDefault(normalize(device.name()), "~")))
                .toList();
    }

    /**
     * Reads the drives of a storage device. The IDE device has two controllers, while each SCSI
     * controller is a separate device.
     *
     * @param scsiIndex empty for the IDE device
     */
    private void readDrives(ConfigNode device, Optional<Integer> scsiIndex) {
        for (var controller : numberedChildren(device, "controller")) {
            for (var drive : numberedChildren(controller.node(), "drive")) {
                var bus =
                        scsiIndex.map(index -> "scsi" + index).orElse("ide" + controller.number());
                readDrive(
                        drive.node(),
                        bus + ":" + drive.number(),
                        scsiIndex.isPresent() ? DiskControllerNames.SCSI : DiskControllerNames.IDE);
            }
        }
    }

    private record NumberedNode(long number, ConfigNode node) {}

    private static List<NumberedNode> numberedChildren(ConfigNode parent, String prefix) {
        return parent.children().stream()
                .filter(child -> child.name().startsWith(prefix))
                .flatMap(child ->
                        DescriptionValues.parseNumber(child.name().substring(prefix.length()))
                                .stream()
                                .map(number -> new NumberedNode(number, child)))
                .sorted(Comparator.comparingLong(NumberedNode::number))
                .toList();
    }

    private void readDrive(ConfigNode drive, String slot, String controllerType) {
        var path = drive.text("pathname");
        switch (normalize(drive.text("type"))) {
            case "vhd" -> {
                if (!path.isEmpty()) {
                    readDisk(drive, slot, controllerType);
                }
            }
            case "iso" -> builder.warnIf(!path.isEmpty(), ImportWarnings.attachedIso(path));
            case "", "none", "vfd" -> {}
            default ->
                    builder.warn(
                            ImportWarnings.passthrough(
                                    "storage", slot + ", type " + drive.text("type")));
        }
    }

    private void readDisk(ConfigNode drive, String slot, String controllerType) {
        var path = drive.text("pathname");
        var location = new ForeignVm.ImageFile(path, Optional.empty(), false);
        var diskId =
                builder.addDisk(slot, location, controllerType, Optional.empty(), Optional.empty());
        builder.warnIf(
                DescriptionValues.extension(path).startsWith("avhd"), ImportWarnings.SNAPSHOTS);
        builder.warnIf(
                isTrue(drive.text("persistent_reservations_supported")),
                ImportWarnings.sharedDisk(diskId));
    }

    private void readNic(ConfigNode device, String model) {
        var connection = device.atPath("Connection");
        var network =
                firstNonEmpty(
                        connection.text("AltSwitchName"),
                        device.text("AltSwitchName"),
                        device.text("SwitchName"));
        var nic = builder.addNic(network, device.text("MacAddress"), model, "");
        if (connection.hasChild(VLAN_FEATURE)) {
            builder.warn(ImportWarnings.unreadableVlan(network));
        } else {
            builder.warn(
                    network.isEmpty()
                            ? ImportWarnings.disconnectedDevice(nic)
                            : ImportWarnings.possibleVlan(network));
        }
    }

    private void addWarnings(ConfigNode root) {
        var snapshotCount =
                DescriptionValues.parseNumber(
                        root.text("global_settings", "snapshots", "list", "size"));
        builder.warnIf(snapshotCount.orElse(0L) > 0, ImportWarnings.SNAPSHOTS);
        builder.warnIf(
                !root.text("savedstate", "vsvlocation").isEmpty(), ImportWarnings.SAVED_MEMORY);
        for (var port : root.atPath(SERIAL_KEY).children()) {
            if (!port.text("connection").isEmpty()) {
                builder.warn(ImportWarnings.serialPort(port.text("connection")));
            }
        }
        for (var entry : root.atPath("manifest").children()) {
            if (PASSTHROUGH_DEVICE.matcher(normalize(entry.text("name"))).find()) {
                builder.warn(ImportWarnings.passthrough("host", entry.text("name")));
            }
        }
    }
}
