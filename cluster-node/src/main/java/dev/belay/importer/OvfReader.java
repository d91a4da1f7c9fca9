package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isFalse;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.toKeyword;

import dev.belay.model.spec.GuestOs;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Reads the VMs in an OVF descriptor. If the descriptor offers several deployment configurations,
 * the default one is used. Resource types and operating system IDs are the numeric codes of the CIM
 * standard.
 */
final class OvfReader {
    private static final List<String> ITEM_ELEMENTS =
            List.of("Item", "StorageItem", "EthernetPortItem");
    private static final Pattern SPACE = Pattern.compile("\\s");
    private static final Pattern POWER_UNIT = Pattern.compile("bytes?\\*(2|10)\\^(\\d{1,2})");
    private static final Pattern RESOURCE_REFERENCE =
            Pattern.compile("(?:ovf:)?/{0,2}(disk|file)/(.{1,1024})");

    private static final Pattern WINDOWS_OS_IDS =
            Pattern.compile("58|67|69|7[0-7]|103|105|11[1-6]");

    private static final Pattern LINUX_OS_IDS = Pattern.compile("36|79|80|8[2-9]|9\\d|10[016-9]");

    private final Map<String, ConfigNode> files = new HashMap<>();
    private final Map<String, ConfigNode> disks = new HashMap<>();
    private final Map<String, String> properties = new HashMap<>();
    private final Map<String, Long> startOrderByVmId = new HashMap<>();
    private final List<ConfigNode> virtualSystems = new ArrayList<>();
    private final String defaultConfiguration;

    /**
     * A hardware item.
     *
     * @param specific the element that applies to the default configuration
     * @param general the element that applies to all configurations; it supplies the fields that
     *     {@code specific} omits
     */
    private record Item(ConfigNode specific, ConfigNode general) {
        String get(String field) {
            return firstNonEmpty(specific.text(field), general.text(field));
        }

        String vmwareSetting(String key) {
            return firstNonEmpty(
                    OvfDialects.vmwareSetting(specific, key),
                    OvfDialects.vmwareSetting(general, key));
        }

        long positionOnController() {
            var xenDevice = OvfDialects.xenOption(get("Connection"), "device");
            return DescriptionValues.parseNumber(firstNonEmpty(xenDevice, get("AddressOnParent")))
                    .orElse(0L);
        }
    }

    private OvfReader(ConfigNode envelope) {
        envelope.atPath("References")
                .findAll("File")
                .forEach(file -> files.put(file.attribute("id"), file));
        envelope.atPath("DiskSection")
                .findAll("Disk")
                .forEach(disk -> disks.put(disk.attribute("diskId"), disk));
        var options = envelope.atPath("DeploymentOptionSection");
        defaultConfiguration =
                options.findAll("Configuration").stream()
                        .filter(option -> isTrue(option.attribute("default")))
                        .findFirst()
                        .orElseGet(() -> options.atPath("Configuration"))
                        .attribute("id");
    }

    static List<ForeignVm> read(ConfigNode envelope) {
        envelope.renameDescendants(OvfReader::normalizeElementName);
        var ovf = new OvfReader(envelope);
        ovf.collectVmsAndProperties(envelope);
        ForeignVmBuilder.checkVmCount(ovf.virtualSystems.size());
        ovf.virtualSystems.sort(Comparator.comparingLong(ovf::startOrder));
        return ovf.virtualSystems.stream().map(ovf::readVm).toList();
    }

    /**
     * Converts an OVF 0.9 element name to OVF 1.0. For example, {@code <Section
     * xsi:type="ovf:DiskSection_Type">} becomes {@code DiskSection}.
     */
    private static String normalizeElementName(ConfigNode node) {
        var type = node.attribute("type");
        return List.of("Section", "Content").contains(node.name()) && type.endsWith("_Type")
                ? type.substring(type.indexOf(':') + 1).replace("_Type", "")
                : node.name();
    }

    /** The recursion is bounded by {@link ConfigNode#MAX_DEPTH}. */
    private void collectVmsAndProperties(ConfigNode parent) {
        parent.findAll("ProductSection").forEach(this::collectProperties);
        for (var item : parent.atPath("StartupSection").findAll("Item")) {
            DescriptionValues.parseNumber(item.attribute("order"))
                    .ifPresent(order -> startOrderByVmId.put(item.attribute("id"), order));
        }
        for (var virtualSystem : parent.findAll("VirtualSystem")) {
            virtualSystems.add(virtualSystem);
            ForeignVmBuilder.checkVmCount(virtualSystems.size());
            virtualSystem.findAll("ProductSection").forEach(this::collectProperties);
        }
        parent.findAll("VirtualSystemCollection").forEach(this::collectVmsAndProperties);
    }

    private void collectProperties(ConfigNode section) {
        var prefix = DescriptionValues.truncate(section.attribute("class"), 100);
        var suffix = DescriptionValues.truncate(section.attribute("instance"), 100);
        for (var property : section.findAll("Property")) {
            if (isInDefaultConfiguration(property)) {
                var value =
                        property.findAll("Value").stream()
                                .filter(this::isInDefaultConfiguration)
                                .findFirst();
                properties.putIfAbsent(
                        (prefix.isEmpty() ? "" : prefix + ".")
                                + property.attribute("key")
                                + (suffix.isEmpty() ? "" : "." + suffix),
                        value.orElse(property).attribute("value"));
            }
        }
    }

    private boolean isInDefaultConfiguration(ConfigNode node) {
        var names = node.attribute("configuration");
        return names.isEmpty() || SPACE.splitAsStream(names).anyMatch(defaultConfiguration::equals);
    }

    private long startOrder(ConfigNode virtualSystem) {
        return startOrderByVmId.getOrDefault(virtualSystem.attribute("id"), 0L);
    }

    private ForeignVm readVm(ConfigNode virtualSystem) {
        var builder = new ForeignVmBuilder();
        var hardware = virtualSystem.atPath("VirtualHardwareSection");
        // VirtualBox stores the firmware, UUID and MAC addresses in its vendor-specific Machine
        // section.
        var virtualBoxMachine = virtualSystem.atPath("Machine");
        var virtualBoxHardware = virtualBoxMachine.atPath("Hardware");
        builder.name(vmName(virtualSystem));
        builder.guestOs(
                detectGuestOs(virtualSystem.atPath("OperatingSystemSection"), virtualBoxMachine));
        OvfDialects.readFirmware(builder, virtualSystem);
        builder.uuid(
                firstNonEmpty(
                        OvfDialects.vmwareSetting(hardware, "uuid"),
                        virtualBoxHardware.attribute("uuid"),
                        virtualBoxMachine.attribute("uuid")));
        var tpm = toKeyword(virtualBoxHardware.atPath("TrustedPlatformModule").attribute("type"));
        builder.tpm(!tpm.isEmpty() && !tpm.equals("none"));
        readDevices(builder, virtualSystem);
        builder.startOrder(startOrder(virtualSystem));
        builder.warnIf(
                !hardware.attribute("transport").isEmpty() && !properties.isEmpty(),
                "The guest does not receive the OVF properties. Configure the appliance from its console.");
        return builder.build();
    }

    private static String vmName(ConfigNode virtualSystem) {
        return firstNonEmpty(
                virtualSystem.text("Name"),
                virtualSystem.atPath("Machine").attribute("name"),
                virtualSystem.attribute("id"));
    }

    private static Optional<GuestOs> detectGuestOs(
            ConfigNode section, ConfigNode virtualBoxMachine) {
        var id = section.attribute("id");
        return GuestOsDetector.fromLabels(
                section.attribute("osType"),
                virtualBoxMachine.attribute("OSType"),
                section.text("OSType"),
                section.text("Description"),
                WINDOWS_OS_IDS.matcher(id).matches() ? "windows" : "",
                LINUX_OS_IDS.matcher(id).matches() ? "linux" : "");
    }

    private List<Item> items(ConfigNode hardware) {
        var items = new ArrayList<Item>();
        var generalItemIndexes = new HashMap<String, Integer>();
        for (var node : hardware.children()) {
            if (!ITEM_ELEMENTS.contains(node.name())
                    || !isInDefaultConfiguration(node)
                    || List.of("min", "max").contains(node.attribute("bound"))) {
                continue;
            }
            var id = node.text("InstanceID");
            boolean specific = !node.attribute("configuration").isEmpty();
            var generalIndex = generalItemIndexes.get(id);
            if (specific && generalIndex != null) {
                items.set(generalIndex, new Item(node, items.get(generalIndex).general()));
            } else {
                if (!specific && !id.isEmpty()) {
                    generalItemIndexes.put(id, items.size());
                }
                items.add(new Item(node, node));
            }
        }
        return items;
    }

    private void readDevices(ForeignVmBuilder builder, ConfigNode virtualSystem) {
        var hardware = virtualSystem.atPath("VirtualHardwareSection");
        var items = items(hardware);
        var drivesByController = new LinkedHashMap<String, List<Item>>();
        var virtualBoxAdapters =
                virtualSystem.atPath("Machine", "Hardware", "Network").findAll("Adapter").stream()
                        .filter(adapter -> isTrue(adapter.attribute("enabled")))
                        .iterator();
        boolean isVirtualBox =
                toKeyword(hardware.text("System", "VirtualSystemType")).startsWith("virtualbox");
        for (var item : items) {
            var subtype = toKeyword(item.get("ResourceSubType"));
            switch (item.get("ResourceType")) {
                case "3" ->
                        builder.cpus(DescriptionValues.parseAmount(quantity(item), 1, "CPU count"));
                case "4" ->
                        builder.memory(
                                quantity(item),
                                bytesPerUnit(firstNonEmpty(item.get("AllocationUnits"), "MB")));
                case "10" -> {
                    var mac =
                            virtualBoxAdapters.hasNext()
                                    ? virtualBoxAdapters.next().attribute("MACAddress")
                                    : "";
                    var network = item.get("Connection");
                    var nic =
                            builder.addNic(
                                    network,
                                    // MACAddress takes precedence, because oVirt uses Address for
                                    // the PCI address.
                                    firstNonEmpty(item.get("MACAddress"), item.get("Address"), mac),
                                    OvfDialects.nicModel(subtype),
                                    "");
                    builder.warnIf(
                            !isVirtualBox && !network.isEmpty(),
                            ImportWarnings.possibleVlan(network));
                    builder.warnIf(
                            isFalse(
                                    firstNonEmpty(
                                            item.get("Linked"), item.get("AutomaticAllocation"))),
                            ImportWarnings.disconnectedDevice(nic));
                }
                case "15", "16" ->
                        findIsoFile(item.get("HostResource"))
                                .ifPresent(file ->
                                        builder.warn(
                                                ImportWarnings.attachedIso(
                                                        file.attribute("href"))));
                case "14" -> {} // Floppy drives are not imported.
                default -> {
                    if (isDisk(item)) {
                        drivesByController
                                .computeIfAbsent(item.get("Parent"), _ -> new ArrayList<>())
                                .add(item);
                    } else if (subtype.equals("vmware.vtpm") || item.get("Type").equals("tpm")) {
                        builder.tpm(true);
                    } else if (subtype.startsWith("vmware.pci.passthrough")) {
                        builder.warn(ImportWarnings.passthrough("PCI", item.get("ElementName")));
                    } else if (subtype.equals("vmware.nvdimm.device")) {
                        builder.warn("Persistent memory (NVDIMM) and its data are not imported.");
                    } else if (hostResource(item).contains("disk/")) {
                        throw DescriptionValues.invalidValue(
                                "resource type for a disk", item.get("ResourceType"));
                    }
                }
            }
        }
        readDisks(builder, virtualSystem, items, drivesByController);
    }

    private boolean isDisk(Item item) {
        var type = item.get("ResourceType");
        return type.equals("17")
                || type.equals("31")
                || (type.equals("19") && !hostResource(item).isEmpty());
    }

    /**
     * Returns the item's reference to a disk or file. XenCenter may omit the reference and give the
     * item the same ID as its disk instead.
     */
    private String hostResource(Item item) {
        var id = item.get("InstanceID");
        boolean hasDiskWithSameId = item.get("ResourceType").equals("19") && disks.containsKey(id);
        return firstNonEmpty(item.get("HostResource"), hasDiskWithSameId ? "/disk/" + id : "");
    }

    private void readDisks(
            ForeignVmBuilder builder,
            ConfigNode virtualSystem,
            List<Item> items,
            Map<String, List<Item>> drivesByController) {
        var controllers = new HashMap<String, String>();
        items.forEach(item ->
                controllerName(item)
                        .ifPresent(name -> controllers.put(item.get("InstanceID"), name)));
        var bootOrder = new HashMap<String, Long>();
        for (var entry : virtualSystem.findAll("BootOrderSection")) {
            bootOrder.putIfAbsent(entry.attribute("instanceId"), (long) bootOrder.size());
        }
        drivesByController.forEach((parent, drives) -> {
            drives.sort(Comparator.comparingLong(Item::positionOnController));
            for (var item : drives) {
                readDisk(
                        builder,
                        item,
                        controllers.getOrDefault(parent, "unknown"),
                        Optional.ofNullable(bootOrder.get(item.get("InstanceID"))));
            }
        });
    }

    private static Optional<String> controllerName(Item item) {
        var subtype = item.get("ResourceSubType");
        return switch (item.get("ResourceType")) {
            case "5" -> Optional.of(DiskControllerNames.IDE);
            case "6" ->
                    Optional.of(DiskControllerNames.normalize(subtype, DiskControllerNames.SCSI));
            case "20" -> Optional.of(DiskControllerNames.normalize(subtype, "unknown"));
            default -> Optional.empty();
        };
    }

    private String quantity(Item item) {
        return resolveProperty(item.get("VirtualQuantity"));
    }

    /** Replaces {@code ${key}} with the property's default value. */
    private String resolveProperty(String text) {
        return text.startsWith("${") && text.endsWith("}")
                ? properties.getOrDefault(text.substring(2, text.length() - 1), text)
                : text;
    }

    /**
     * Returns the size of a unit. Exporters write {@code MegaBytes} or {@code MB} for MiB, and
     * likewise for other units.
     */
    private static long bytesPerUnit(String text) {
        var keyword = toKeyword(text).replace(" ", "");
        var power = POWER_UNIT.matcher(keyword);
        if (power.matches()) {
            long base = Long.parseLong(power.group(1));
            int exponent = Integer.parseInt(power.group(2));
            if (exponent <= (base == 2 ? 62 : 18)) {
                return Math.powExact(base, exponent);
            }
        }
        return switch (keyword) {
            case "", "byte", "bytes" -> 1;
            case "kilobytes", "kb", "byte*1024" -> 1024;
            case "megabytes", "mb", "byte*1024*1024" -> DescriptionValues.MIB;
            case "gigabytes", "gb", "byte*1024*1024*1024" -> 1024 * DescriptionValues.MIB;
            default -> throw DescriptionValues.invalidValue("unit", text);
        };
    }

    private Optional<ConfigNode> findIsoFile(String resource) {
        var reference = RESOURCE_REFERENCE.matcher(resource);
        if (!reference.matches()) {
            return Optional.empty();
        }
        var disk = reference.group(1).equals("disk") ? disks.get(reference.group(2)) : null;
        return Optional.ofNullable(
                files.get(disk == null ? reference.group(2) : disk.attribute("fileRef")));
    }

    private void readDisk(
            ForeignVmBuilder builder, Item item, String controller, Optional<Long> bootOrder) {
        var resource = hostResource(item);
        if (resource.isEmpty() && !quantity(item).isEmpty()) {
            // An item without a resource describes a new, empty disk of this size.
            long size =
                    DescriptionValues.parseAmount(
                            quantity(item), bytesPerUnit(item.get("AllocationUnits")), "disk size");
            var slot = "disk" + item.get("InstanceID");
            builder.addDisk(
                    slot, new ForeignVm.BlankDisk(), controller, Optional.of(size), bootOrder);
            return;
        }
        var reference = RESOURCE_REFERENCE.matcher(resource);
        if (!reference.matches()) {
            throw DescriptionValues.invalidValue("disk reference", resource);
        }
        var id = reference.group(2);
        boolean isFile = reference.group(1).equals("file");
        var disk = isFile ? new ConfigNode("") : requireDeclared(disks, "disk", id);
        if (!disk.attribute("parentRef").isEmpty()) {
            throw new ImportException(
                    "Disk %s holds only the changes to another disk."
                            .formatted(DescriptionValues.quote(id)),
                    "Export the VM again with full disks.");
        }
        var fileId = isFile ? id : disk.attribute("fileRef");
        var location =
                fileId.isEmpty()
                        ? new ForeignVm.BlankDisk()
                        : diskLocation(
                                requireDeclared(files, "file", fileId), disk.attribute("format"));
        var capacity = resolveProperty(disk.attribute("capacity"));
        long unit = bytesPerUnit(disk.attribute("capacityAllocationUnits"));
        // An image file records its own size, so only an empty disk requires a declared capacity.
        boolean hasSize =
                fileId.isEmpty() || DescriptionValues.parseNumber(capacity).orElse(0L) > 0;
        var size =
                hasSize
                        ? Optional.of(DescriptionValues.parseAmount(capacity, unit, "disk size"))
                        : Optional.<Long>empty();
        var bus = disk.attribute("disk-interface");
        var diskId =
                builder.addDisk(
                        id,
                        location,
                        DiskControllerNames.normalize(bus, firstNonEmpty(bus, controller)),
                        size,
                        OvfDialects.isBootDisk(disk) ? Optional.of(-1L) : bootOrder);
        builder.warnIf(
                isFalse(item.get("IsPlugged")),
                ImportWarnings.disconnectedDevice("Disk " + diskId));
        if (toKeyword(item.vmwareSetting("virtualDiskFormat")).equals("native_4k")) {
            ForeignVmBuilder.checkSectorSize("Disk " + diskId, "4096");
        }
        builder.warnIf(
                toKeyword(item.vmwareSetting("backing.sharing")).contains("multiwriter"),
                ImportWarnings.sharedDisk(diskId));
    }

    private static ConfigNode requireDeclared(
            Map<String, ConfigNode> declarations, String kind, String id) {
        var node = declarations.get(id);
        if (node == null) {
            throw new ImportException(
                    "The description refers to the %s %s, but does not declare it."
                            .formatted(kind, DescriptionValues.quote(id)),
                    DescriptionValues.REMEDY_FIX_DESCRIPTION);
        }
        return node;
    }

    private static ForeignVm.DiskLocation diskLocation(ConfigNode file, String formatUri) {
        var href = file.attribute("href");
        var compression = file.attribute("compression");
        if (!List.of("", "identity", "gzip").contains(compression)) {
            throw DescriptionValues.invalidValue("compression", compression);
        }
        if (toKeyword(href).contains("://")) {
            return new ForeignVm.ExternalDisk(href);
        }
        var uri = toKeyword(formatUri);
        var format = List.of("vmdk", "qcow2").stream().filter(uri::contains).findFirst();
        // The size attribute is the file length only for VMDK files. For other formats, oVirt and
        // XenCenter report the space that the disk used before the export.
        var length =
                DescriptionValues.parseNumber(file.attribute("size"))
                        .filter(size -> size > 0 && uri.contains("vmdk"));
        return new ForeignVm.ImageFile(href, format, compression.equals("gzip"), length, 0);
    }
}
