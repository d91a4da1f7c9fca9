package dev.belay.spec;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.belay.input.Amounts;
import dev.belay.input.DocumentParser;
import dev.belay.input.EnumChoice;
import dev.belay.input.FieldReader;
import dev.belay.input.FieldReader.Element;
import dev.belay.input.NicAddresses;
import dev.belay.model.ClusterImage;
import dev.belay.model.FieldError;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Ipv6;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.ShutdownPolicy;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Reads and validates one VM specification. After an invalid field, the reader continues with a
 * placeholder value so that all errors are reported together.
 */
public final class SpecReader {
    public static final int MAX_CPUS = 64;
    public static final int MAX_DISKS = 16;
    public static final int MIN_MEMORY_MIB = 16;
    public static final int MAX_MEMORY_MIB = 4 * 1024 * 1024;

    /** Belay reserves only this many device slots for NICs. */
    public static final int MAX_NICS = 4;

    /** The number of ports on a VM's single SATA controller. */
    public static final int MAX_SATA_DEVICES = 6;

    private static final int MAX_PATH_LENGTH = 1024;
    private static final int MIN_LATENCY_BUDGET_MILLIS = 50;
    private static final int MAX_LATENCY_BUDGET_MILLIS = 10_000;
    private static final int MAX_SHUTDOWN_SECONDS = 24 * 60 * 60;
    public static final String PATH_FORMAT_DESCRIPTION =
            "an absolute path on the server, like /srv/vms/web.qcow2";
    public static final Pattern DEVICE_NAME_PATTERN = Pattern.compile("[a-zA-Z][a-zA-Z0-9-]{0,30}");
    public static final Pattern BRIDGE_NAME_PATTERN =
            Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,14}");

    /** All fields that {@code belay vm show --json} prints. */
    private static final Set<String> API_OUTPUT_FIELDS =
            Stream.of(SpecFields.STATUS_FIELDS, SpecFields.fieldNames(), List.of("adopted"))
                    .flatMap(Collection::stream)
                    .collect(toUnmodifiableSet());

    private final List<FieldError> errors = new ArrayList<>();
    private final DeviceReader deviceReader = new DeviceReader();
    private final FieldReader vmFields;

    /**
     * Whether the input was copied from {@code vm show --json}. Status fields are ignored in such
     * input, and rejected otherwise.
     */
    private final boolean isApiOutput;

    private SpecReader(JsonNode node) {
        vmFields = new FieldReader(node, "", errors);
        isApiOutput = Stream.of("state", "epoch", "explanation").allMatch(node::has);
    }

    static SpecParser.Result read(JsonNode node) {
        var reader = new SpecReader(node);
        var spec = reader.readSpec();
        if (reader.errors.isEmpty()) {
            HealthCheckSection.validate(spec).ifPresent(reader.errors::add);
        }
        return reader.errors.isEmpty()
                ? new SpecParser.Parsed(spec)
                : new SpecParser.InvalidFields(reader.errors);
    }

    private VmSpec readSpec() {
        var name = readName();
        int cpus = vmFields.number("cpus", 1, MAX_CPUS, Optional.of(1));
        int memoryMiB =
                vmFields.mebibytes("memoryMiB", MIN_MEMORY_MIB, MAX_MEMORY_MIB, Optional.empty());
        var level = vmFields.choice("level", EnumChoice.LEVEL).orElse(ProtectionLevel.RESTART);
        int priority = vmFields.number("priority", 0, 1000, Optional.of(100));
        var placement =
                vmFields.object("placement").map(this::readPlacement).orElse(Placement.ANYWHERE);
        var kernelBoot = readKernelBoot();
        var disks = vmFields.list("disks", MAX_DISKS, this::readDisk);
        checkUnique("disks", disks.stream().map(DiskSpec::name).toList());
        if (disks.isEmpty()
                && !vmFields.has("kernel")
                && !vmFields.hasError("kernel")
                && !vmFields.hasError("disks")) {
            vmFields.addError(
                    "disks",
                    "at least one disk is required, because a VM boots from its first disk unless kernel and initrd are set");
        }
        var nics = vmFields.list("nics", MAX_NICS, this::readNic);
        checkUnique("nics", nics.stream().map(NicSpec::mac).toList());
        var latencyBudget = readLatencyBudget();
        var shutdown = readShutdown();
        boolean guestAgent = vmFields.flag("guestAgent", false);
        var screen = vmFields.flag("screen");
        var guestOs = vmFields.choice("system", EnumChoice.GUEST_OS).orElse(GuestOs.LINUX);
        var cdroms = vmFields.list("cdroms", MAX_SATA_DEVICES, this::readCdrom);
        checkUnique("cdroms", cdroms.stream().map(CdromSpec::name).toList());
        checkSataPorts(disks, cdroms);
        var firmware = vmFields.choice("firmware", EnumChoice.FIRMWARE).orElse(Firmware.BIOS);
        var vapic = vmFields.flag("vapic");
        boolean secureBoot2023 = vmFields.flag("secureBoot2023", false);
        if (secureBoot2023 && firmware != Firmware.UEFI_SECURE) {
            vmFields.addError("secureBoot2023", "requires firmware: uefi-secure");
        }
        var cloudInit = CloudInitSection.read(vmFields);
        var hardware = HardwareReader.read(vmFields, guestOs);
        var description = VmMetadataReader.readDescription(vmFields);
        var tags = VmMetadataReader.readTags(vmFields);
        var startAfter = VmMetadataReader.readStartDependencies(vmFields);
        var bootOrder = DeviceReader.readBootOrder(vmFields);
        var healthCheck = HealthCheckSection.read(vmFields);
        vmFields.rejectUnknownFields(isApiOutput ? API_OUTPUT_FIELDS : Set.of());
        return VmSpec.of(name, memoryMiB)
                .withCpus(cpus)
                .withKernelBoot(kernelBoot)
                .withDisks(InternalDisks.addTo(disks, firmware, hardware, vmFields))
                .withHardware(hardware)
                .withDescription(description)
                .withTags(tags)
                .withStartAfter(startAfter)
                .withNics(nics)
                .withSlots(deviceReader.slots())
                .withBootOrder(bootOrder)
                .withHealthCheck(healthCheck)
                .withLevel(level)
                .withPlacement(placement)
                .withPriority(priority)
                .withLatencyBudgetMillis(latencyBudget)
                .withShutdown(shutdown)
                .withGuestAgent(guestAgent)
                .withScreen(screen)
                .withVapic(vapic)
                .withGuestOs(guestOs)
                .withCdroms(cdroms)
                .withFirmware(firmware)
                .withSecureBoot2023(secureBoot2023)
                .withCloudInit(cloudInit.map(CloudInitSection::cloudInit))
                .withCloudNetwork(
                        cloudInit.map(CloudInitSection::network).orElse(CloudNetwork.NONE));
    }

    /** CD drives and SATA disks share one controller. */
    private void checkSataPorts(List<DiskSpec> disks, List<CdromSpec> cdroms) {
        long sataDiskCount = disks.stream().filter(disk -> disk.bus() == DiskBus.SATA).count();
        if (sataDiskCount + cdroms.size() > MAX_SATA_DEVICES) {
            vmFields.addError(
                    "cdroms",
                    "at most %d SATA disks and CD drives are allowed in total, but got %d"
                            .formatted(MAX_SATA_DEVICES, sataDiskCount + cdroms.size()));
        }
    }

    private Optional<CdromSpec> readCdrom(Element element) {
        return vmFields.object(element)
                .map(drive -> {
                    var name = readDeviceName(drive, "drive");
                    var image = readImage(drive, "image");
                    deviceReader.readSlot(drive, element.field(), Slots.Bus.SATA);
                    drive.rejectUnknownFields();
                    return new CdromSpec(name, image);
                });
    }

    private ShutdownPolicy readShutdown() {
        var defaults = ShutdownPolicy.DEFAULT;
        return new ShutdownPolicy(
                vmFields.choice("onPowerOff", EnumChoice.ON_POWER_OFF)
                        .orElse(defaults.onPowerOff()),
                vmFields.number(
                        "shutdownSeconds",
                        1,
                        MAX_SHUTDOWN_SECONDS,
                        Optional.of(defaults.seconds())));
    }

    private Optional<Integer> readLatencyBudget() {
        var field = "latencyBudgetMillis";
        int millis =
                vmFields.number(
                        field,
                        MIN_LATENCY_BUDGET_MILLIS,
                        MAX_LATENCY_BUDGET_MILLIS,
                        Optional.of(0));
        return Optional.of(millis).filter(_ -> vmFields.has(field));
    }

    private VmName readName() {
        var text =
                vmFields.required(
                        "name",
                        vmFields.text("name", 200),
                        "1 to 40 characters (a-z, 0-9 or '-'), starting with a letter");
        return parseName(
                        vmFields,
                        "name",
                        text,
                        VmName::new,
                        NameSuggestion.messageSuffix(text, "vm"))
                .orElse(new VmName("unnamed"));
    }

    private Placement readPlacement(FieldReader fields) {
        var placement =
                new Placement(
                        readServers(fields, "only"),
                        readServers(fields, "prefer"),
                        readServers(fields, "avoid"),
                        VmMetadataReader.readAntiAffinityGroup(fields));
        fields.rejectUnknownFields();
        return placement;
    }

    private static List<ServerName> readServers(FieldReader fields, String field) {
        return fields.list(
                field,
                100,
                element -> {
                    if (element.node().isValueNode()) {
                        return parseName(
                                fields,
                                element.field(),
                                element.node().asString(""),
                                ServerName::new,
                                "");
                    }
                    fields.addError(
                            element.field(),
                            "expected a server name, but got "
                                    + DocumentParser.describeValue(element.node()));
                    return Optional.empty();
                });
    }

    private Optional<KernelBoot> readKernelBoot() {
        var kernel = readPath(vmFields, "kernel");
        var initrd = readPath(vmFields, "initrd");
        // Treat an empty string as absent, because backups and "belay vm show" write a missing
        // command line that way.
        var commandLine =
                vmFields.isEmptyText("commandLine")
                        ? Optional.<String>empty()
                        : vmFields.text("commandLine", 2000);
        if (!vmFields.has("kernel")) {
            if (vmFields.has("initrd") || vmFields.has("commandLine")) {
                vmFields.addError("kernel", "missing; required when initrd or commandLine is set");
            }
            return Optional.empty();
        }
        if (!vmFields.has("initrd")) {
            vmFields.addError(
                    "initrd",
                    "missing; required when kernel is set. Specify " + PATH_FORMAT_DESCRIPTION);
        }
        return kernel.flatMap(kernelPath ->
                initrd.map(initrdPath ->
                        new KernelBoot(kernelPath, initrdPath, commandLine.orElse(""))));
    }

    private Optional<DiskSpec> readDisk(Element element) {
        return vmFields.object(element).map(this::readDisk);
    }

    private static String readDeviceName(FieldReader device, String suggestedPrefix) {
        var expected = "1 to 31 letters, digits or '-', starting with a letter";
        var name = device.required("name", device.text("name", 200), expected);
        if (!name.isEmpty() && !DEVICE_NAME_PATTERN.matcher(name).matches()) {
            device.addError(
                    "name",
                    "expected %s, but got '%s'%s"
                            .formatted(
                                    expected,
                                    FieldReader.toDisplayText(name),
                                    NameSuggestion.messageSuffix(name, suggestedPrefix)));
        }
        return name;
    }

    private DiskSpec readDisk(FieldReader disk) {
        var name = readDeviceName(disk, "disk");
        var explicitKind = disk.choice("kind", EnumChoice.DISK_KIND);
        if (!disk.has("kind")) {
            disk.addError("kind", "missing; expected " + EnumChoice.DISK_KIND.describeOptions());
        }
        var kind = explicitKind.orElse(DiskKind.SHARED);
        var path = readDiskPath(disk, kind);
        var image = readImage(disk, "image");
        if (disk.has("path") && disk.has("image")) {
            disk.addError("image", "specify either path or image, not both");
        }
        boolean hasFile = disk.has("path") || disk.has("image");
        if (kind == DiskKind.MIRRORED && disk.has("path") && !isApiOutput) {
            disk.addError(
                    "path",
                    "not allowed for a mirrored disk, which Belay stores in each server's data directory; specify image (the initial contents) or sizeMiB");
        }
        if (!hasFile && explicitKind.isPresent() && !kind.isCreatedByBelay()) {
            disk.addError(
                    "path",
                    "missing; a %s disk needs %s".formatted(label(kind), PATH_FORMAT_DESCRIPTION));
        }
        var bus = disk.choice("bus", EnumChoice.DISK_BUS).orElse(DiskBus.VIRTIO);
        var sizeMiB = readSize(disk, kind, hasFile || bus == DiskBus.FLASH);
        var source = path.or(() -> image);
        var format = readFormat(disk, source);
        if (path.filter(DiskLocation::hasScheme).isPresent()) {
            if (format.equals("qcow2")) {
                disk.addError("format", "must be raw for a Ceph image or a LUN");
            }
            format = "raw";
        }
        boolean readOnly = disk.flag("readOnly", false);
        if (readOnly && kind.isCreatedByBelay()) {
            disk.addError(
                    "readOnly",
                    "allowed only for a shared or local disk; %s %s disk is private to the VM, and its image is never modified"
                            .formatted(indefiniteArticle(kind), label(kind)));
        }
        boolean fastPath = disk.flag("fastPath", false);
        if (fastPath && (bus == DiskBus.FLASH || bus == DiskBus.TPM)) {
            disk.addError("fastPath", "not allowed for the Secure Boot disk or the TPM disk");
        }
        boolean preallocate = disk.flag("preallocate", false);
        if (preallocate && kind == DiskKind.EPHEMERAL) {
            disk.addError("preallocate", "not allowed for an ephemeral disk, which is always thin");
        }
        deviceReader.readDiskSlot(disk, bus);
        disk.rejectUnknownFields();
        return new DiskSpec(
                name, kind, source, format, sizeMiB, readOnly, bus, fastPath, preallocate);
    }

    private Optional<String> readDiskPath(FieldReader disk, DiskKind kind) {
        var text = disk.text("path", MAX_PATH_LENGTH);
        if (text.isEmpty()) {
            return text;
        }
        if (!DiskLocation.hasScheme(text.get())) {
            // A specification from a backup may use "path" for the name of an image that the
            // cluster stores.
            return readLocation(disk, "path", isApiOutput || kind.isCreatedByBelay());
        }
        if (kind != DiskKind.SHARED) {
            disk.addError("path", "a Ceph image or a LUN needs kind: shared");
        } else if (DiskLocation.parse(text.get()).isEmpty()) {
            disk.addError(
                    "path",
                    "expected %s, but got '%s'"
                            .formatted(
                                    DiskLocation.expectedForm(text.get()),
                                    FieldReader.toDisplayText(text.get())));
        }
        return text;
    }

    private static int readSize(FieldReader disk, DiskKind kind, boolean hasFile) {
        int sizeMiB = disk.mebibytes("sizeMiB", 0, Amounts.MAX_DISK_MIB, Optional.of(0));
        if (kind.isCreatedByBelay() && !hasFile && sizeMiB == 0 && !disk.hasError("sizeMiB")) {
            disk.addError(
                    "sizeMiB",
                    "required for %s %s disk without an image, for example 20G (1 to %d MiB)"
                            .formatted(indefiniteArticle(kind), label(kind), Amounts.MAX_DISK_MIB));
        }
        if (sizeMiB > 0 && hasFile && !kind.isCreatedByBelay()) {
            disk.addError(
                    "sizeMiB",
                    "allowed only for an ephemeral or mirrored disk; to enlarge this disk, run qemu-img resize on its file");
        }
        return sizeMiB;
    }

    /**
     * Returns the disk's format, or "" if a server must detect it. The detected format is then
     * stored with the VM; see {@code DiskFormatResolver}.
     */
    private static String readFormat(FieldReader disk, Optional<String> file) {
        var expected = "raw or qcow2";
        var explicitFormat =
                disk.text("format", 100)
                        .map(text -> text.toLowerCase(Locale.ROOT))
                        .filter(text -> {
                            boolean isSupported = List.of("raw", "qcow2").contains(text);
                            if (!isSupported) {
                                disk.addError(
                                        "format",
                                        "must be %s, not '%s'; convert other formats with: qemu-img convert -O qcow2 <file> <new file>"
                                                .formatted(
                                                        expected, FieldReader.toDisplayText(text)));
                            }
                            return isSupported;
                        });
        return explicitFormat.orElse(file.isEmpty() || disk.has("format") ? "raw" : "");
    }

    private Optional<NicSpec> readNic(Element element) {
        return vmFields.object(element)
                .map(nic -> {
                    var expected =
                            "the name of a network bridge on the server, at most 15 letters, digits, '-', '_' or '.'";
                    var bridge =
                            nic.required(
                                    "bridge",
                                    nic.text(
                                            "bridge",
                                            200,
                                            expected,
                                            text -> BRIDGE_NAME_PATTERN.matcher(text).matches()),
                                    expected);
                    var mac =
                            nic.text(
                                            "mac",
                                            100,
                                            NicAddresses.MAC_FORMAT_DESCRIPTION,
                                            text -> NicAddresses.parseMac(text).isPresent())
                                    .flatMap(NicAddresses::parseMac)
                                    .orElse("");
                    var address =
                            nic.text(
                                    "address",
                                    100,
                                    "an IP address like 192.0.2.7 or 2001:db8::7",
                                    NicAddresses::isIpAddress);
                    var model = nic.choice("model", EnumChoice.NIC_MODEL).orElse(NicModel.VIRTIO);
                    boolean vhost = nic.flag("vhost", false);
                    if (vhost && model != NicModel.VIRTIO) {
                        nic.addError("vhost", "requires model: virtio");
                    }
                    int vlanId = nic.number("vlan", 1, NicSpec.MAX_VLAN, Optional.of(0));
                    var vlan = Optional.of(vlanId).filter(_ -> nic.has("vlan"));
                    var ipv6 = nic.choice("ipv6", EnumChoice.IPV6).orElse(Ipv6.DROPPED);
                    deviceReader.readSlot(nic, element.field(), Slots.Bus.NIC);
                    nic.rejectUnknownFields();
                    return new NicSpec(bridge, mac, address, model, vhost, vlan, ipv6);
                });
    }

    private void checkUnique(String field, List<String> keys) {
        var seen = new HashSet<String>();
        for (int i = 0; i < keys.size(); i++) {
            if (!keys.get(i).isEmpty() && !seen.add(keys.get(i))) {
                vmFields.addError(
                        "%s[%d].%s".formatted(field, i, field.equals("nics") ? "mac" : "name"),
                        "must be unique within the VM, but '%s' appears twice"
                                .formatted(keys.get(i)));
            }
        }
    }

    /** Reads a file path or an image name. {@code ImageResolver} resolves image names later. */
    public static Optional<String> readImage(FieldReader fields, String field) {
        return readLocation(fields, field, true);
    }

    private static Optional<String> readPath(FieldReader fields, String field) {
        return readLocation(fields, field, false);
    }

    private static Optional<String> readLocation(
            FieldReader fields, String field, boolean allowsImageName) {
        return fields.text(field, MAX_PATH_LENGTH)
                .filter(text -> {
                    boolean isImageName =
                            allowsImageName && ClusterImage.NAME_PATTERN.matcher(text).matches();
                    if (isImageName || (text.startsWith("/") && !text.endsWith("/"))) {
                        return true;
                    }
                    fields.addError(
                            field,
                            "expected %s, but got '%s'%s"
                                    .formatted(
                                            PATH_FORMAT_DESCRIPTION,
                                            FieldReader.toDisplayText(text),
                                            urlHint(text)));
                    return false;
                });
    }

    private static String urlHint(String text) {
        var localPath = text.replaceFirst("^file:(//(localhost)?)?(?=/[^/])", "");
        if (!localPath.equals(text)) {
            return "; use " + FieldReader.toDisplayText(localPath);
        }
        if (text.matches("(https?|ftps?)://.*")) {
            return "; download it to each server first: curl -fLo /srv/images/<name> <url>";
        }
        return text.matches("[a-z0-9+]+:.*")
                ? "; mount the storage on each server or copy the file there. For Ceph and LUNs, see docs/shared-storage.md"
                : "";
    }

    private static <T> Optional<T> parseName(
            FieldReader fields,
            String field,
            String text,
            Function<String, T> constructor,
            String suggestion) {
        if (text.isEmpty() && !field.contains("[")) {
            // The caller has already reported the empty field. An empty list element such as
            // only[0] is reported below instead.
            return Optional.empty();
        }
        try {
            return Optional.of(constructor.apply(text));
        } catch (IllegalArgumentException e) {
            var message = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
            var errorText =
                    message.startsWith("VM")
                            ? message
                            : Character.toLowerCase(message.charAt(0)) + message.substring(1);
            fields.addError(field, errorText + suggestion);
            return Optional.empty();
        }
    }

    private static String indefiniteArticle(DiskKind kind) {
        return kind == DiskKind.EPHEMERAL ? "an" : "a";
    }

    private static String label(DiskKind kind) {
        return kind.name().toLowerCase(Locale.ROOT);
    }
}
