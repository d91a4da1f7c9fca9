package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isFalse;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.normalize;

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
    private static final Pattern EXPONENT_UNIT = Pattern.compile("bytes?\\*(2|10)\\^(\\d{1,2})");
    private static final Pattern RESOURCE_REFERENCE =
            Pattern.compile("(?:ovf:)?/{0,2}(disk|file)/(.{1,1024})");

    private static final Pattern WINDOWS_OS_IDS =
            Pattern.compile("58|67|69|7[0-7]|103|105|11[1-6]");

    private static final Pattern LINUX_OS_IDS = Pattern.compile("36|79|80|8[2-9]|9\\d|10[016-9]");

    private final Map<String, ConfigNode> filesById = new HashMap<>();
    private final Map<String, ConfigNode> disksById = new HashMap<>();
    private final Map<String, String> properties = new HashMap<>();
    private final Map<String, Long> startOrderByVmId = new HashMap<>();
    private final List<ConfigNode> virtualSystems = new ArrayList<>();
    private final String defaultConfiguration;

    /**
     * A hardware item, described by one or two XML elements.
     *
     * @param specific the element for the default configuration
     * @param general the element for all configurations; it supplies the fields that {@code
     *     specific} omits
     */
    private record Item(ConfigNode specific, ConfigNode general) {
        String field(String name) {
            return firstNonEmpty(specific.text(name), general.text(name));
        }

        String vmwareSetting(String key) {
            return firstNonEmpty(
                    OvfDialects.vmwareSetting(specific, key),
                    OvfDialects.vmwareSetting(general, key));
        }

        long positionOnController() {
            var xenDevice = OvfDialects.xenOption(field("Connection"), "device");
            return DescriptionValues.parseNumber(firstNonEmpty(xenDevice, field("AddressOnParent")))
                    .orElse(0L);
        }
    }

    private OvfReader(ConfigNode envelope) {
        envelope.atPath("References")
                .findChildren("File")
                .forEach(file -> filesById.put(file.attribute("id"), file));
        envelope.atPath("DiskSection")
                .findChildren("Disk")
                .forEach(disk -> disksById.put(disk.attribute("diskId"), disk));
        var options = envelope.atPath("DeploymentOptionSection");
        defaultConfiguration =
                options.findChildren("Configuration").stream()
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
        parent.findChildren("ProductSection").forEach(this::collectProperties);
        for (var item : parent.atPath("StartupSection").findChildren("Item")) {
            DescriptionValues.parseNumber(item.attribute("order"))
                    .ifPresent(order -> startOrderByVmId.put(item.attribute("id"), order));
        }
        for (var virtualSystem : parent.findChildren("VirtualSystem")) {
            virtualSystems.add(virtualSystem);
            ForeignVmBuilder.checkVmCount(virtualSystems.size());
            virtualSystem.findChildren("ProductSection").forEach(this::collectProperties);
        }
        parent.findChildren("VirtualSystemCollection").forEach(this::collectVmsAndProperties);
    }

    private void collectProperties(ConfigNode section) {
        var prefix = DescriptionValues.truncate(section.attribute("class"), 100);
        var suffix = DescriptionValues.truncate(section.attribute("instance"), 100);
        for (var property : section.findChildren("Property")) {
            if (isInDefaultConfiguration(property)) {
                var value =
                        property.findChildren("Value").stream()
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
        var configurationIds = node.attribute("configuration");
        return configurationIds.isEmpty()
                || SPACE.splitAsStream(configurationIds).anyMatch(defaultConfiguration::equals);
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
        var tpm = normalize(virtualBoxHardware.atPath("TrustedPlatformModule").attribute("type"));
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

    private List<Item> readItems(ConfigNode hardware) {
        var items = new ArrayList<Item>();
        var generalItemIndexes = new HashMap<String, Integer>();
        for (var node : hardware.children()) {
            if (!ITEM_ELEMENTS.contains(node.name())
                    || !isInDefaultConfiguration(node)
                    || List.of("min", "max").contains(node.attribute("bound"))) {
                continue;
            }
            var id = node.text("InstanceID");
            boolean isSpecific = !node.attribute("configuration").isEmpty();
            var generalIndex = generalItemIndexes.get(id);
            if (isSpecific && generalIndex != null) {
                items.set(generalIndex, new Item(node, items.get(generalIndex).general()));
            } else {
                if (!isSpecific && !id.isEmpty()) {
                    generalItemIndexes.put(id, items.size());
                }
                items.add(new Item(node, node));
            }
        }
        return items;
    }

    /** The resource types are 3 (CPU), 4 (memory), 10 (NIC), and 15 and 16 (CD and DVD drives). */
    private void readDevices(ForeignVmBuilder builder, ConfigNode virtualSystem) {
        var hardware = virtualSystem.atPath("VirtualHardwareSection");
        var items = readItems(hardware);
        var drivesByController = new LinkedHashMap<String, List<Item>>();
        var virtualBoxAdapters =
                virtualSystem
                        .atPath("Machine", "Hardware", "Network")
                        .findChildren("Adapter")
                        .stream()
                        .filter(adapter -> isTrue(adapter.attribute("enabled")))
                        .iterator();
        boolean isVirtualBox =
                normalize(hardware.text("System", "VirtualSystemType")).startsWith("virtualbox");
        for (var item : items) {
            var subtype = normalize(item.field("ResourceSubType"));
            switch (item.field("ResourceType")) {
                case "3" ->
                        builder.cpus(DescriptionValues.parseAmount(quantity(item), 1, "CPU count"));
                case "4" ->
                        builder.memory(
                                quantity(item),
                                bytesPerUnit(firstNonEmpty(item.field("AllocationUnits"), "MB")));
                case "10" -> {
                    var virtualBoxMac =
                            virtualBoxAdapters.hasNext()
                                    ? virtualBoxAdapters.next().attribute("MACAddress")
                                    : "";
                    var network = item.field("Connection");
                    var nic =
                            builder.addNic(
                                    network,
                                    // MACAddress takes precedence, because oVirt uses Address for
                                    // the PCI address.
                                    firstNonEmpty(
                                            item.field("MACAddress"),
                                            item.field("Address"),
                                            virtualBoxMac),
                                    OvfDialects.nicModel(subtype),
                                    "");
                    builder.warnIf(
                            !isVirtualBox && !network.isEmpty(),
                            ImportWarnings.possibleVlan(network));
                    builder.warnIf(
                            isFalse(
                                    firstNonEmpty(
                                            item.field("Linked"),
                                            item.field("AutomaticAllocation"))),
                            ImportWarnings.disconnectedDevice(nic));
                }
                case "15", "16" ->
                        findIsoFile(item.field("HostResource"))
                                .ifPresent(file ->
                                        builder.warn(
                                                ImportWarnings.attachedIso(
                                                        file.attribute("href"))));
                case "14" -> {} // Floppy drives are not imported.
                default -> {
                    if (isDisk(item)) {
                        drivesByController
                                .computeIfAbsent(item.field("Parent"), _ -> new ArrayList<>())
                                .add(item);
                    } else if (subtype.equals("vmware.vtpm") || item.field("Type").equals("tpm")) {
                        builder.tpm(true);
                    } else if (subtype.startsWith("vmware.pci.passthrough")) {
                        builder.warn(ImportWarnings.passthrough("PCI", item.field("ElementName")));
                    } else if (subtype.equals("vmware.nvdimm.device")) {
                        builder.warn("Persistent memory (NVDIMM) and its data are not imported.");
                    } else if (hostResource(item).contains("disk/")) {
                        throw DescriptionValues.invalidValue(
                                "resource type for a disk", item.field("ResourceType"));
                    }
                }
            }
        }
        readDisks(builder, virtualSystem, items, drivesByController);
    }

    /** The resource types are 17 (disk drive), 31 (logical disk) and 19 (storage extent). */
    private boolean isDisk(Item item) {
        var type = item.field("ResourceType");
        return type.equals("17")
                || type.equals("31")
                || (type.equals("19") && !hostResource(item).isEmpty());
    }

    /**
     * Returns the item's reference to a disk or file. XenCenter may omit the reference and give the
     * item the same ID as its disk instead.
     */
    private String hostResource(Item item) {
        var id = item.field("InstanceID");
        boolean hasDiskWithSameId =
                item.field("ResourceType").equals("19") && disksById.containsKey(id);
        return firstNonEmpty(item.field("HostResource"), hasDiskWithSameId ? "/disk/" + id : "");
    }

    private void readDisks(
            ForeignVmBuilder builder,
            ConfigNode virtualSystem,
            List<Item> items,
            Map<String, List<Item>> drivesByController) {
        var controllerNames = new HashMap<String, String>();
        items.forEach(item ->
                controllerName(item)
                        .ifPresent(name -> controllerNames.put(item.field("InstanceID"), name)));
        var bootPositions = new HashMap<String, Long>();
        for (var entry : virtualSystem.findChildren("BootOrderSection")) {
            bootPositions.putIfAbsent(entry.attribute("instanceId"), (long) bootPositions.size());
        }
        drivesByController.forEach((controllerId, drives) -> {
            drives.sort(Comparator.comparingLong(Item::positionOnController));
            for (var item : drives) {
                readDisk(
                        builder,
                        item,
                        controllerNames.getOrDefault(controllerId, "unknown"),
                        Optional.ofNullable(bootPositions.get(item.field("InstanceID"))));
            }
        });
    }

    /** The resource types are 5 (IDE), 6 (SCSI) and 20 (other storage controller, such as SATA). */
    private static Optional<String> controllerName(Item item) {
        var subtype = item.field("ResourceSubType");
        return switch (item.field("ResourceType")) {
            case "5" -> Optional.of(DiskControllerNames.IDE);
            case "6" ->
                    Optional.of(DiskControllerNames.normalize(subtype, DiskControllerNames.SCSI));
            case "20" -> Optional.of(DiskControllerNames.normalize(subtype, "unknown"));
            default -> Optional.empty();
        };
    }

    private String quantity(Item item) {
        return resolveProperty(item.field("VirtualQuantity"));
    }

    /** Replaces {@code ${key}} with the property's default value. */
    private String resolveProperty(String text) {
        return text.startsWith("${") && text.endsWith("}")
                ? properties.getOrDefault(text.substring(2, text.length() - 1), text)
                : text;
    }

    /** Exporters write {@code MegaBytes} or {@code MB} for MiB, and likewise for other units. */
    private static long bytesPerUnit(String text) {
        var unit = normalize(text).replace(" ", "");
        var exponentMatcher = EXPONENT_UNIT.matcher(unit);
        if (exponentMatcher.matches()) {
            long base = Long.parseLong(exponentMatcher.group(1));
            int exponent = Integer.parseInt(exponentMatcher.group(2));
            if (exponent <= (base == 2 ? 62 : 18)) {
                return Math.powExact(base, exponent);
            }
        }
        return switch (unit) {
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
        var disk = reference.group(1).equals("disk") ? disksById.get(reference.group(2)) : null;
        return Optional.ofNullable(
                filesById.get(disk == null ? reference.group(2) : disk.attribute("fileRef")));
    }

    private void readDisk(
            ForeignVmBuilder builder, Item item, String controller, Optional<Long> bootPosition) {
        var resource = hostResource(item);
        if (resource.isEmpty() && !quantity(item).isEmpty()) {
            // An item without a resource describes a new, empty disk of this size.
            long size =
                    DescriptionValues.parseAmount(
                            quantity(item),
                            bytesPerUnit(item.field("AllocationUnits")),
                            "disk size");
            var slot = "disk" + item.field("InstanceID");
            builder.addDisk(
                    slot, new ForeignVm.BlankDisk(), controller, Optional.of(size), bootPosition);
            return;
        }
        var reference = RESOURCE_REFERENCE.matcher(resource);
        if (!reference.matches()) {
            throw DescriptionValues.invalidValue("disk reference", resource);
        }
        var id = reference.group(2);
        boolean isFile = reference.group(1).equals("file");
        var disk = isFile ? new ConfigNode("") : requireDeclared(disksById, "disk", id);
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
                                requireDeclared(filesById, "file", fileId),
                                disk.attribute("format"));
        var capacity = resolveProperty(disk.attribute("capacity"));
        long unitBytes = bytesPerUnit(disk.attribute("capacityAllocationUnits"));
        // A disk needs a declared capacity only if it has no image file. An image file records its
        // own size.
        boolean hasSize =
                fileId.isEmpty() || DescriptionValues.parseNumber(capacity).orElse(0L) > 0;
        var size =
                hasSize
                        ? Optional.of(
                                DescriptionValues.parseAmount(capacity, unitBytes, "disk size"))
                        : Optional.<Long>empty();
        var bus = disk.attribute("disk-interface");
        var diskId =
                builder.addDisk(
                        id,
                        location,
                        DiskControllerNames.normalize(bus, firstNonEmpty(bus, controller)),
                        size,
                        OvfDialects.isBootDisk(disk) ? Optional.of(-1L) : bootPosition);
        builder.warnIf(
                isFalse(item.field("IsPlugged")),
                ImportWarnings.disconnectedDevice("Disk " + diskId));
        if (normalize(item.vmwareSetting("virtualDiskFormat")).equals("native_4k")) {
            ForeignVmBuilder.checkSectorSize("Disk " + diskId, "4096");
        }
        builder.warnIf(
                normalize(item.vmwareSetting("backing.sharing")).contains("multiwriter"),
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
        if (normalize(href).contains("://")) {
            return new ForeignVm.ExternalDisk(href);
        }
        var uri = normalize(formatUri);
        var format = List.of("vmdk", "qcow2").stream().filter(uri::contains).findFirst();
        // Trust the size attribute as the file length only for VMDK files. oVirt and XenCenter use
        // that attribute for the space that the disk took before the export.
        var length =
                DescriptionValues.parseNumber(file.attribute("size"))
                        .filter(size -> size > 0 && uri.contains("vmdk"));
        return new ForeignVm.ImageFile(href, format, compression.equals("gzip"), length, 0);
    }
}
