package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isTrue;
import static dev.belay.foreign.Values.keyword;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Reads a Hyper-V configuration. Each device is a key named after its instance GUID. */
final class HyperV {
    private static final String BIOS = "_ac6b8dc1-3257-4a70-b1b2-a9c9215659ad_";
    private static final String IDE = "_83f8638b-8dca-4152-9eda-2ca8b33039b4_";
    private static final String SERIAL = "_8e3a359f-559a-4b6a-98a9-1690a6100ed7_";
    private static final String VLAN_FEATURE = "Feature_952C5004-4465-451C-8CB8-FA9AB382B773";
    private static final Pattern ASSIGNED =
            Pattern.compile("virtual pci|pci express|gpu|fibre ?channel");

    private final Draft vm = new Draft();

    private HyperV() {}

    static ForeignVm read(Node configuration) {
        if (!configuration.at("settings").has("memory")) {
            throw new ImportException(
                    "The file does not contain the settings of a Hyper-V VM.",
                    "Specify the .vmcx or .xml file in the export's directory 'Virtual Machines'.");
        }
        return new HyperV().vm(configuration);
    }

    private ForeignVm vm(Node root) {
        vm.name(root.text("properties", "name"));
        var cpus = first(root.text("settings", "processors", "count"), "1");
        vm.cpus(Values.amount(cpus, 1, "CPU count"));
        var memory = root.at("settings", "memory", "bank");
        vm.memory(memory.text("size"), Values.MIB);
        vm.warnIf(
                isTrue(memory.text("dynamic_memory_enabled")),
                "Dynamic memory is not supported, so the VM gets its startup memory. Increase memoryMiB if it needs more.");
        boolean uefi =
                Values.oneOf(root.text("properties", "subtype"), "subtype", "0", "1").equals("1");
        vm.firmware(
                uefi, Values.flag(root.text(BIOS, "secure_boot_enabled"), "secure_boot_enabled"));
        vm.uuid(root.text(BIOS, "bios_guid"));
        var security = root.at("security", "settings");
        vm.tpm(Values.flag(security.text("tpm_enabled"), "tpm_enabled"));
        vm.warnIf(
                isTrue(security.text("shielding_requested")),
                "The VM is shielded. Turn off BitLocker in the guest before you export it.");
        drives(root.at(IDE), Optional.empty());
        int controllers = 0;
        for (var device : devices(root)) {
            if (device.has("MacAddress")) {
                nic(device, "synthetic");
            } else if (device.has("ChannelInstanceGuid") || device.has("controller0")) {
                // An empty SCSI controller has a number too, but a floppy controller does not.
                boolean floppy = device.text("controller0", "drive0", "type").equals("VFD");
                if (!floppy && !keyword(device.name()).equals(IDE)) {
                    drives(device, Optional.of(controllers++));
                }
            }
            device.children().stream()
                    .filter(child -> child.has("MacAddress"))
                    .forEach(child -> nic(child, "legacy"));
        }
        vm.warnIf(
                uefi && vm.diskCount() > 1,
                "The boot order of a generation 2 VM cannot be read. Check that disk1 is the boot disk.");
        warnings(root);
        return vm.finish();
    }

    /** Returns the devices in the order of the manifest, which is the order of their creation. */
    private static List<Node> devices(Node root) {
        var entries = new HashMap<String, String>();
        for (var entry : root.at("manifest").children()) {
            entries.put("_" + keyword(entry.text("instance")) + "_", entry.name());
        }
        return root.children().stream()
                .filter(device -> device.name().startsWith("_"))
                .sorted(
                        Comparator.comparing(
                                device -> entries.getOrDefault(keyword(device.name()), "~")))
                .toList();
    }

    /** The IDE device has two controllers, while each SCSI controller is a device of its own. */
    private void drives(Node device, Optional<Integer> scsi) {
        for (var controller : numbered(device, "controller")) {
            for (var drive : numbered(controller.node(), "drive")) {
                var bus = scsi.map(index -> "scsi" + index).orElse("ide" + controller.number());
                drive(
                        drive.node(),
                        bus + ":" + drive.number(),
                        scsi.isPresent() ? Controllers.SCSI : Controllers.IDE);
            }
        }
    }

    private record Numbered(long number, Node node) {}

    private static List<Numbered> numbered(Node parent, String prefix) {
        return parent.children().stream()
                .filter(child -> child.name().startsWith(prefix))
                .flatMap(child ->
                        Values.number(child.name().substring(prefix.length())).stream()
                                .map(number -> new Numbered(number, child)))
                .sorted(Comparator.comparingLong(Numbered::number))
                .toList();
    }

    private void drive(Node drive, String slot, String controller) {
        var path = drive.text("pathname");
        switch (keyword(drive.text("type"))) {
            case "vhd" -> {
                if (!path.isEmpty()) {
                    disk(drive, slot, controller);
                }
            }
            case "iso" -> vm.warnIf(!path.isEmpty(), LeftBehind.iso(path));
            case "", "none", "vfd" -> {}
            default ->
                    vm.warn(
                            LeftBehind.passthrough(
                                    "storage", slot + ", type " + drive.text("type")));
        }
    }

    private void disk(Node drive, String slot, String controller) {
        var path = drive.text("pathname");
        var origin = new ForeignVm.File(path, Optional.empty(), false);
        var id = vm.disk(slot, origin, controller, Optional.empty(), Optional.empty());
        vm.warnIf(Values.extension(path).startsWith("avhd"), LeftBehind.SNAPSHOTS);
        vm.warnIf(
                isTrue(drive.text("persistent_reservations_supported")), LeftBehind.sharedDisk(id));
    }

    private void nic(Node device, String model) {
        var connection = device.at("Connection");
        var network =
                first(
                        connection.text("AltSwitchName"),
                        device.text("AltSwitchName"),
                        device.text("SwitchName"));
        var nic = vm.nic(network, device.text("MacAddress"), model, "");
        if (connection.has(VLAN_FEATURE)) {
            vm.warn(LeftBehind.unreadableVlan(network));
        } else {
            vm.warn(
                    network.isEmpty()
                            ? LeftBehind.disconnected(nic)
                            : LeftBehind.possibleVlan(network));
        }
    }

    private void warnings(Node root) {
        var snapshots = Values.number(root.text("global_settings", "snapshots", "list", "size"));
        vm.warnIf(snapshots.orElse(0L) > 0, LeftBehind.SNAPSHOTS);
        vm.warnIf(!root.text("savedstate", "vsvlocation").isEmpty(), LeftBehind.SAVED_MEMORY);
        for (var port : root.at(SERIAL).children()) {
            if (!port.text("connection").isEmpty()) {
                vm.warn(LeftBehind.serialPort(port.text("connection")));
            }
        }
        for (var entry : root.at("manifest").children()) {
            if (ASSIGNED.matcher(keyword(entry.text("name"))).find()) {
                vm.warn(LeftBehind.passthrough("host", entry.text("name")));
            }
        }
    }
}
