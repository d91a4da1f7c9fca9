package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isFalse;
import static dev.belay.foreign.Values.isTrue;
import static dev.belay.foreign.Values.keyword;

import dev.belay.model.GuestSystem;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Reads the default configuration of each VM in an OVF descriptor. */
final class Ovf {
    private static final List<String> ITEMS = List.of("Item", "StorageItem", "EthernetPortItem");
    private static final Pattern SPACE = Pattern.compile("\\s");
    private static final Pattern POWER = Pattern.compile("bytes?\\*(2|10)\\^(\\d{1,2})");
    private static final Pattern RESOURCE =
            Pattern.compile("(?:ovf:)?/{0,2}(disk|file)/(.{1,1024})");

    /** These are the CIM numbers of operating systems. */
    private static final Pattern WINDOWS = Pattern.compile("58|67|69|7[0-7]|103|105|11[1-6]");

    private static final Pattern LINUX = Pattern.compile("36|79|80|8[2-9]|9\\d|10[016-9]");

    private final Map<String, Node> files = new HashMap<>();
    private final Map<String, Node> disks = new HashMap<>();
    private final Map<String, String> properties = new HashMap<>();
    private final Map<String, Long> startOrder = new HashMap<>();
    private final List<Node> systems = new ArrayList<>();
    private final String configuration;

    /** An item for one configuration may omit the fields that a general item already has. */
    private record Item(Node own, Node general) {
        String get(String field) {
            return first(own.text(field), general.text(field));
        }

        String setting(String key) {
            return first(OvfDialects.vmware(own, key), OvfDialects.vmware(general, key));
        }

        /** Returns a drive's place on its controller. */
        long position() {
            var xen = OvfDialects.option(get("Connection"), "device");
            return Values.number(first(xen, get("AddressOnParent"))).orElse(0L);
        }
    }

    private Ovf(Node envelope) {
        envelope.at("References").all("File").forEach(f -> files.put(f.attribute("id"), f));
        envelope.at("DiskSection").all("Disk").forEach(d -> disks.put(d.attribute("diskId"), d));
        var options = envelope.at("DeploymentOptionSection");
        configuration =
                options.all("Configuration").stream()
                        .filter(option -> isTrue(option.attribute("default")))
                        .findFirst()
                        .orElseGet(() -> options.at("Configuration"))
                        .attribute("id");
    }

    static List<ForeignVm> read(Node envelope) {
        envelope.renameAll(Ovf::modernName);
        var ovf = new Ovf(envelope);
        ovf.collect(envelope);
        Draft.checkVmCount(ovf.systems.size());
        ovf.systems.sort(Comparator.comparingLong(ovf::startOrder));
        return ovf.systems.stream().map(ovf::vm).toList();
    }

    /** OVF 0.9 writes {@code <Section xsi:type="ovf:DiskSection_Type">}, for example. */
    private static String modernName(Node node) {
        var type = node.attribute("type");
        return List.of("Section", "Content").contains(node.name()) && type.endsWith("_Type")
                ? type.substring(type.indexOf(':') + 1).replace("_Type", "")
                : node.name();
    }

    /** Finds the VMs and properties. The XML's depth bounds the calls. */
    private void collect(Node parent) {
        parent.all("ProductSection").forEach(this::collectProperties);
        for (var item : parent.at("StartupSection").all("Item")) {
            Values.number(item.attribute("order"))
                    .ifPresent(order -> startOrder.put(item.attribute("id"), order));
        }
        for (var system : parent.all("VirtualSystem")) {
            systems.add(system);
            Draft.checkVmCount(systems.size());
            system.all("ProductSection").forEach(this::collectProperties);
        }
        parent.all("VirtualSystemCollection").forEach(this::collect);
    }

    private void collectProperties(Node section) {
        var prefix = Values.cut(section.attribute("class"), 100);
        var suffix = Values.cut(section.attribute("instance"), 100);
        for (var property : section.all("Property")) {
            if (applies(property)) {
                var value = property.all("Value").stream().filter(this::applies).findFirst();
                properties.putIfAbsent(
                        (prefix.isEmpty() ? "" : prefix + ".")
                                + property.attribute("key")
                                + (suffix.isEmpty() ? "" : "." + suffix),
                        value.orElse(property).attribute("value"));
            }
        }
    }

    private boolean applies(Node node) {
        var names = node.attribute("configuration");
        return names.isEmpty() || SPACE.splitAsStream(names).anyMatch(configuration::equals);
    }

    private long startOrder(Node system) {
        return startOrder.getOrDefault(system.attribute("id"), 0L);
    }

    private ForeignVm vm(Node system) {
        var vm = new Draft();
        var hardware = system.at("VirtualHardwareSection");
        // VirtualBox keeps firmware, UUID and MAC addresses only in a section of its own.
        var box = system.at("Machine");
        var boxHardware = box.at("Hardware");
        vm.name(name(system));
        vm.system(system(system.at("OperatingSystemSection"), box));
        OvfDialects.readFirmware(vm, system);
        vm.uuid(
                first(
                        OvfDialects.vmware(hardware, "uuid"),
                        boxHardware.attribute("uuid"),
                        box.attribute("uuid")));
        var tpm = keyword(boxHardware.at("TrustedPlatformModule").attribute("type"));
        vm.tpm(!tpm.isEmpty() && !tpm.equals("none"));
        devices(vm, system);
        vm.startOrder(startOrder(system));
        vm.warnIf(
                !hardware.attribute("transport").isEmpty() && !properties.isEmpty(),
                "The guest does not receive the OVF properties. Configure the appliance from its console.");
        return vm.finish();
    }

    private static String name(Node system) {
        return first(
                system.text("Name"),
                system.at("Machine").attribute("name"),
                system.attribute("id"));
    }

    private static Optional<GuestSystem> system(Node section, Node box) {
        var id = section.attribute("id");
        return Systems.named(
                section.attribute("osType"),
                box.attribute("OSType"),
                section.text("OSType"),
                section.text("Description"),
                WINDOWS.matcher(id).matches() ? "windows" : "",
                LINUX.matcher(id).matches() ? "linux" : "");
    }

    private List<Item> items(Node hardware) {
        var items = new ArrayList<Item>();
        var general = new HashMap<String, Integer>();
        for (var node : hardware.children()) {
            if (!ITEMS.contains(node.name())
                    || !applies(node)
                    || List.of("min", "max").contains(node.attribute("bound"))) {
                continue;
            }
            var id = node.text("InstanceID");
            boolean specific = !node.attribute("configuration").isEmpty();
            var earlier = general.get(id);
            if (specific && earlier != null) {
                items.set(earlier, new Item(node, items.get(earlier).general()));
            } else {
                if (!specific && !id.isEmpty()) {
                    general.put(id, items.size());
                }
                items.add(new Item(node, node));
            }
        }
        return items;
    }

    private void devices(Draft vm, Node system) {
        var hardware = system.at("VirtualHardwareSection");
        var items = items(hardware);
        var drives = new LinkedHashMap<String, List<Item>>();
        var adapters =
                system.at("Machine", "Hardware", "Network").all("Adapter").stream()
                        .filter(adapter -> isTrue(adapter.attribute("enabled")))
                        .iterator();
        boolean virtualBox =
                keyword(hardware.text("System", "VirtualSystemType")).startsWith("virtualbox");
        for (var item : items) {
            var subtype = keyword(item.get("ResourceSubType"));
            switch (item.get("ResourceType")) {
                case "3" -> vm.cpus(Values.amount(quantity(item), 1, "CPU count"));
                case "4" ->
                        vm.memory(quantity(item), unit(first(item.get("AllocationUnits"), "MB")));
                case "10" -> {
                    var mac = adapters.hasNext() ? adapters.next().attribute("MACAddress") : "";
                    var network = item.get("Connection");
                    var nic =
                            vm.nic(
                                    network,
                                    // In oVirt, Address is the PCI address.
                                    first(item.get("MACAddress"), item.get("Address"), mac),
                                    OvfDialects.nicModel(subtype),
                                    "");
                    vm.warnIf(!virtualBox && !network.isEmpty(), LeftBehind.possibleVlan(network));
                    vm.warnIf(
                            isFalse(first(item.get("Linked"), item.get("AutomaticAllocation"))),
                            LeftBehind.disconnected(nic));
                }
                case "15", "16" ->
                        medium(item.get("HostResource"))
                                .ifPresent(file -> vm.warn(LeftBehind.iso(file.attribute("href"))));
                case "14" -> {} // Floppy drives are left behind.
                default -> {
                    if (isDisk(item)) {
                        drives.computeIfAbsent(item.get("Parent"), _ -> new ArrayList<>())
                                .add(item);
                    } else if (subtype.equals("vmware.vtpm") || item.get("Type").equals("tpm")) {
                        vm.tpm(true);
                    } else if (subtype.startsWith("vmware.pci.passthrough")) {
                        vm.warn(LeftBehind.passthrough("PCI", item.get("ElementName")));
                    } else if (subtype.equals("vmware.nvdimm.device")) {
                        vm.warn("Persistent memory (NVDIMM) and its data are not imported.");
                    } else if (resource(item).contains("disk/")) {
                        throw Values.invalid("resource type for a disk", item.get("ResourceType"));
                    }
                }
            }
        }
        disks(vm, system, items, drives);
    }

    private boolean isDisk(Item item) {
        var type = item.get("ResourceType");
        return type.equals("17")
                || type.equals("31")
                || (type.equals("19") && !resource(item).isEmpty());
    }

    /** XenCenter may link an item to its disk only by giving both the same ID. */
    private String resource(Item item) {
        var id = item.get("InstanceID");
        boolean linked = item.get("ResourceType").equals("19") && disks.containsKey(id);
        return first(item.get("HostResource"), linked ? "/disk/" + id : "");
    }

    private void disks(
            Draft vm, Node system, List<Item> items, Map<String, List<Item>> byController) {
        var controllers = new HashMap<String, String>();
        items.forEach(item ->
                controller(item).ifPresent(c -> controllers.put(item.get("InstanceID"), c)));
        var bootOrder = new HashMap<String, Long>();
        for (var entry : system.all("BootOrderSection")) {
            bootOrder.putIfAbsent(entry.attribute("instanceId"), (long) bootOrder.size());
        }
        byController.forEach((parent, drives) -> {
            drives.sort(Comparator.comparingLong(Item::position));
            for (var item : drives) {
                disk(
                        vm,
                        item,
                        controllers.getOrDefault(parent, "unknown"),
                        Optional.ofNullable(bootOrder.get(item.get("InstanceID"))));
            }
        });
    }

    private static Optional<String> controller(Item item) {
        var subtype = item.get("ResourceSubType");
        return switch (item.get("ResourceType")) {
            case "5" -> Optional.of(Controllers.IDE);
            case "6" -> Optional.of(Controllers.named(subtype, Controllers.SCSI));
            case "20" -> Optional.of(Controllers.named(subtype, "unknown"));
            default -> Optional.empty();
        };
    }

    private String quantity(Item item) {
        return resolved(item.get("VirtualQuantity"));
    }

    /** Replaces {@code ${key}} with the property's default value. */
    private String resolved(String text) {
        return text.startsWith("${") && text.endsWith("}")
                ? properties.getOrDefault(text.substring(2, text.length() - 1), text)
                : text;
    }

    /** Exporters that write {@code MegaBytes} or {@code MB} mean powers of two. */
    private static long unit(String text) {
        var word = keyword(text).replace(" ", "");
        var power = POWER.matcher(word);
        if (power.matches()) {
            long base = Long.parseLong(power.group(1));
            int exponent = Integer.parseInt(power.group(2));
            if (exponent <= (base == 2 ? 62 : 18)) {
                return Math.powExact(base, exponent);
            }
        }
        return switch (word) {
            case "", "byte", "bytes" -> 1;
            case "kilobytes", "kb", "byte*1024" -> 1024;
            case "megabytes", "mb", "byte*1024*1024" -> Values.MIB;
            case "gigabytes", "gb", "byte*1024*1024*1024" -> 1024 * Values.MIB;
            default -> throw Values.invalid("unit", text);
        };
    }

    private Optional<Node> medium(String resource) {
        var target = RESOURCE.matcher(resource);
        if (!target.matches()) {
            return Optional.empty();
        }
        var disk = target.group(1).equals("disk") ? disks.get(target.group(2)) : null;
        return Optional.ofNullable(
                files.get(disk == null ? target.group(2) : disk.attribute("fileRef")));
    }

    private void disk(Draft vm, Item item, String controller, Optional<Long> bootOrder) {
        var resource = resource(item);
        if (resource.isEmpty() && !quantity(item).isEmpty()) {
            // Without a resource, the item asks for a new disk of this size.
            long size =
                    Values.amount(quantity(item), unit(item.get("AllocationUnits")), "disk size");
            var slot = "disk" + item.get("InstanceID");
            vm.disk(slot, new ForeignVm.Blank(), controller, Optional.of(size), bootOrder);
            return;
        }
        var target = RESOURCE.matcher(resource);
        if (!target.matches()) {
            throw Values.invalid("disk reference", resource);
        }
        var id = target.group(2);
        boolean isFile = target.group(1).equals("file");
        var disk = isFile ? new Node("") : require(disks, "disk", id);
        if (!disk.attribute("parentRef").isEmpty()) {
            throw new ImportException(
                    "Disk %s holds only the changes to another disk.".formatted(Values.quoted(id)),
                    "Export the VM again with full disks.");
        }
        var fileId = isFile ? id : disk.attribute("fileRef");
        var origin =
                fileId.isEmpty()
                        ? new ForeignVm.Blank()
                        : origin(require(files, "file", fileId), disk.attribute("format"));
        var capacity = resolved(disk.attribute("capacity"));
        long unit = unit(disk.attribute("capacityAllocationUnits"));
        // A file knows its own size, so only an empty disk depends on the capacity.
        boolean sized = fileId.isEmpty() || Values.number(capacity).orElse(0L) > 0;
        var size =
                sized
                        ? Optional.of(Values.amount(capacity, unit, "disk size"))
                        : Optional.<Long>empty();
        var bus = disk.attribute("disk-interface");
        var added =
                vm.disk(
                        id,
                        origin,
                        Controllers.named(bus, first(bus, controller)),
                        size,
                        OvfDialects.isBootDisk(disk) ? Optional.of(-1L) : bootOrder);
        vm.warnIf(isFalse(item.get("IsPlugged")), LeftBehind.disconnected("Disk " + added));
        if (keyword(item.setting("virtualDiskFormat")).equals("native_4k")) {
            Draft.checkSectorSize("Disk " + added, "4096");
        }
        vm.warnIf(
                keyword(item.setting("backing.sharing")).contains("multiwriter"),
                LeftBehind.sharedDisk(added));
    }

    private static Node require(Map<String, Node> declared, String kind, String id) {
        var node = declared.get(id);
        if (node == null) {
            throw new ImportException(
                    "The description refers to the %s %s, but does not declare it."
                            .formatted(kind, Values.quoted(id)),
                    Values.CORRECT_IT);
        }
        return node;
    }

    private static ForeignVm.Origin origin(Node file, String formatUri) {
        var href = file.attribute("href");
        var compression = file.attribute("compression");
        if (!List.of("", "identity", "gzip").contains(compression)) {
            throw Values.invalid("compression", compression);
        }
        if (keyword(href).contains("://")) {
            return new ForeignVm.External(href);
        }
        var uri = keyword(formatUri);
        var format = List.of("vmdk", "qcow2").stream().filter(uri::contains).findFirst();
        // oVirt and XenCenter give the space that the disk took at the source instead.
        var length =
                Values.number(file.attribute("size"))
                        .filter(size -> size > 0 && uri.contains("vmdk"));
        return new ForeignVm.File(href, format, compression.equals("gzip"), length, 0);
    }
}
