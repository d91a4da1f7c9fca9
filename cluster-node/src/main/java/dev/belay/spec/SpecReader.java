package dev.belay.spec;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.input.Addresses;
import dev.belay.input.Amounts;
import dev.belay.input.Choice;
import dev.belay.input.Documents;
import dev.belay.input.Fields;
import dev.belay.input.Fields.Element;
import dev.belay.model.CardModel;
import dev.belay.model.CdromSpec;
import dev.belay.model.CloudNetwork;
import dev.belay.model.ClusterImage;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Ipv6;
import dev.belay.model.KernelBoot;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import dev.belay.model.Shutdown;
import dev.belay.model.Slots;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The rules of a VM's specification, field by field. */
public final class SpecReader {
    public static final int MOST_CPUS = 64;
    public static final int MOST_DISKS = 16;
    public static final int LEAST_MEMORY_MIB = 16;
    public static final int MOST_MEMORY_MIB = 4 * 1024 * 1024;

    /** QEMU's command has room for no more. */
    public static final int MOST_NICS = 4;

    /** The ports of the one controller that a VM has. */
    public static final int MOST_SATA = 6;

    private static final int LONGEST_PATH = 1024;
    private static final int LEAST_BUDGET_MILLIS = 50;
    private static final int MOST_BUDGET_MILLIS = 10_000;
    private static final int LONGEST_SHUTDOWN_SECONDS = 24 * 60 * 60;
    public static final String PATH_FORM =
            "an absolute path on the server, like /srv/vms/web.qcow2";
    static final Pattern DISK_NAME = Pattern.compile("[a-zA-Z][a-zA-Z0-9-]{0,30}");
    public static final Pattern BRIDGE = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,14}");

    /** All fields that {@code vm show --json} prints. */
    private static final Set<String> SHOWN =
            Stream.of(SpecFields.STATUS, SpecFields.names(), List.of("adopted"))
                    .flatMap(Collection::stream)
                    .collect(Collectors.toUnmodifiableSet());

    private final List<Fault> faults = new ArrayList<>();
    private final DeviceReader devices = new DeviceReader();
    private final Fields vm;

    /**
     * Whether this is what {@code vm show --json} printed: it has fields that nobody writes by
     * hand. Only then are other fields of a VM's state passed over.
     */
    private final boolean wasShown;

    private SpecReader(JsonNode node) {
        vm = new Fields(node, "", faults);
        wasShown = Stream.of("state", "epoch", "explanation").allMatch(node::has);
    }

    static SpecParser.Result read(JsonNode node) {
        var reader = new SpecReader(node);
        var spec = reader.spec();
        return reader.faults.isEmpty()
                ? new SpecParser.Parsed(spec)
                : new SpecParser.Invalid(reader.faults);
    }

    private VmSpec spec() {
        var name = name();
        int cpus = vm.number("cpus", 1, MOST_CPUS, Optional.of(1));
        int memory = vm.mebibytes("memoryMiB", LEAST_MEMORY_MIB, MOST_MEMORY_MIB, Optional.empty());
        var level = vm.choice("level", Choice.LEVEL).orElse(Level.RESTART);
        int priority = vm.number("priority", 0, 1000, Optional.of(100));
        var placement = vm.object("placement").map(this::placement).orElse(Placement.ANYWHERE);
        var boot = boot();
        var disks = vm.list("disks", MOST_DISKS, this::disk);
        unique("disks", disks.stream().map(DiskSpec::name).toList());
        if (disks.isEmpty() && !vm.has("kernel") && !vm.faulty("kernel") && !vm.faulty("disks")) {
            vm.fault(
                    "disks",
                    "at least one disk is required, because a VM boots from its first disk unless kernel and initrd are set");
        }
        var nics = vm.list("nics", MOST_NICS, this::nic);
        unique("nics", nics.stream().map(NicSpec::mac).toList());
        var budget = latencyBudget();
        var shutdown = shutdown();
        boolean guestAgent = vm.flag("guestAgent", false);
        var screen = vm.flag("screen");
        var system = vm.choice("system", Choice.SYSTEM).orElse(GuestSystem.LINUX);
        var cdroms = vm.list("cdroms", MOST_SATA, this::cdrom);
        unique("cdroms", cdroms.stream().map(CdromSpec::name).toList());
        refuseTooManyPorts(disks, cdroms);
        var firmware = vm.choice("firmware", Choice.FIRMWARE).orElse(Firmware.BIOS);
        var vapic = vm.flag("vapic");
        boolean secureBoot2023 = vm.flag("secureBoot2023", false);
        if (secureBoot2023 && firmware != Firmware.UEFI_SECURE) {
            vm.fault("secureBoot2023", "requires firmware: uefi-secure");
        }
        var firstStart = CloudInitReader.read(vm);
        var hardware = HardwareReader.read(vm, system);
        var description = LabelReader.description(vm);
        var tags = LabelReader.tags(vm);
        var after = LabelReader.after(vm);
        var bootOrder = DeviceReader.bootOrder(vm);
        vm.refuseOthers(wasShown ? SHOWN : Set.of());
        return VmSpec.of(name, memory)
                .withCpus(cpus)
                .withBoot(boot)
                .withDisks(InternalDisks.among(disks, firmware, hardware, vm))
                .withHardware(hardware)
                .withDescription(description)
                .withTags(tags)
                .withAfter(after)
                .withNics(nics)
                .withSlots(devices.slots())
                .withBootOrder(bootOrder)
                .withLevel(level)
                .withPlacement(placement)
                .withPriority(priority)
                .withLatencyBudgetMillis(budget)
                .withShutdown(shutdown)
                .withGuestAgent(guestAgent)
                .withScreen(screen)
                .withVapic(vapic)
                .withSystem(system)
                .withCdroms(cdroms)
                .withFirmware(firmware)
                .withSecureBoot2023(secureBoot2023)
                .withCloudInit(firstStart.map(CloudInitReader::cloudInit))
                .withCloudNetwork(
                        firstStart.map(CloudInitReader::network).orElse(CloudNetwork.NONE));
    }

    /** CD drives and SATA disks stand at the same controller. */
    private void refuseTooManyPorts(List<DiskSpec> disks, List<CdromSpec> cdroms) {
        long sata = disks.stream().filter(disk -> disk.bus() == DiskBus.SATA).count();
        if (sata + cdroms.size() > MOST_SATA) {
            vm.fault(
                    "cdroms",
                    "at most %d SATA disks and CD drives are allowed in total, but got %d"
                            .formatted(MOST_SATA, sata + cdroms.size()));
        }
    }

    private Optional<CdromSpec> cdrom(Element element) {
        return vm.object(element)
                .map(drive -> {
                    var name = deviceName(drive, "drive");
                    var image = image(drive, "image");
                    devices.slot(drive, element.field(), Slots.Bus.SATA);
                    drive.refuseOthers();
                    return new CdromSpec(name, image);
                });
    }

    private Shutdown shutdown() {
        var usual = Shutdown.DEFAULT;
        return new Shutdown(
                vm.choice("onPowerOff", Choice.ON_POWER_OFF).orElse(usual.onPowerOff()),
                vm.number(
                        "shutdownSeconds",
                        1,
                        LONGEST_SHUTDOWN_SECONDS,
                        Optional.of(usual.seconds())));
    }

    private Optional<Integer> latencyBudget() {
        var field = "latencyBudgetMillis";
        int millis = vm.number(field, LEAST_BUDGET_MILLIS, MOST_BUDGET_MILLIS, Optional.of(0));
        return Optional.of(millis).filter(_ -> vm.has(field));
    }

    private VmName name() {
        var text =
                vm.required(
                        "name",
                        vm.text("name", 200),
                        "1 to 40 characters (a-z, 0-9 or '-'), starting with a letter");
        return legal(vm, "name", text, VmName::new, NameSuggestion.of(text, "vm"))
                .orElse(new VmName("unnamed"));
    }

    private Placement placement(Fields fields) {
        var placement =
                new Placement(
                        servers(fields, "only"),
                        servers(fields, "prefer"),
                        servers(fields, "avoid"),
                        LabelReader.apart(fields));
        fields.refuseOthers();
        return placement;
    }

    private static List<ServerName> servers(Fields fields, String field) {
        return fields.list(
                field,
                100,
                element -> {
                    if (element.node().isValueNode()) {
                        return legal(
                                fields,
                                element.field(),
                                element.node().asText(),
                                ServerName::new,
                                "");
                    }
                    fields.fault(
                            element.field(),
                            "expected a server name, but got " + Documents.kind(element.node()));
                    return Optional.empty();
                });
    }

    private Optional<KernelBoot> boot() {
        var kernel = path(vm, "kernel");
        var initrd = path(vm, "initrd");
        // Backups and vm show write an empty one.
        var commandLine =
                vm.isEmptyText("commandLine")
                        ? Optional.<String>empty()
                        : vm.text("commandLine", 2000);
        if (!vm.has("kernel")) {
            if (vm.has("initrd") || vm.has("commandLine")) {
                vm.fault("kernel", "missing; required when initrd or commandLine is set");
            }
            return Optional.empty();
        }
        if (!vm.has("initrd")) {
            vm.fault("initrd", "missing; required when kernel is set. Specify " + PATH_FORM);
        }
        return kernel.flatMap(k -> initrd.map(i -> new KernelBoot(k, i, commandLine.orElse(""))));
    }

    private Optional<DiskSpec> disk(Element element) {
        return vm.object(element).map(this::disk);
    }

    /**
     * @param what it is, for the proposal of another name
     */
    private static String deviceName(Fields device, String what) {
        var form = "1 to 31 letters, digits or '-', starting with a letter";
        var name = device.required("name", device.text("name", 200), form);
        if (!name.isEmpty() && !DISK_NAME.matcher(name).matches()) {
            device.fault(
                    "name",
                    "expected %s, but got '%s'%s"
                            .formatted(form, Fields.shown(name), NameSuggestion.of(name, what)));
        }
        return name;
    }

    private DiskSpec disk(Fields disk) {
        var name = deviceName(disk, "disk");
        var given = disk.choice("kind", Choice.DISK_KIND);
        if (!disk.has("kind")) {
            disk.fault("kind", "missing; expected " + Choice.DISK_KIND.expected());
        }
        var kind = given.orElse(DiskKind.SHARED);
        // A backup's specification names an image of the cluster there.
        var path = file(disk, "path", wasShown || kind.isMade());
        var image = image(disk, "image");
        if (disk.has("path") && disk.has("image")) {
            disk.fault("image", "specify either path or image, not both");
        }
        boolean file = disk.has("path") || disk.has("image");
        if (kind == DiskKind.MIRRORED && disk.has("path") && !wasShown) {
            disk.fault(
                    "path",
                    "not allowed for a mirrored disk, which Belay stores in each server's data directory; specify image (the initial contents) or sizeMiB");
        }
        if (!file && given.isPresent() && !kind.isMade()) {
            disk.fault("path", "missing; a %s disk needs %s".formatted(word(kind), PATH_FORM));
        }
        var bus = disk.choice("bus", Choice.DISK_BUS).orElse(DiskBus.VIRTIO);
        var size = size(disk, kind, file || bus == DiskBus.FLASH);
        var where = path.or(() -> image);
        var format = format(disk, where);
        boolean readOnly = disk.flag("readOnly", false);
        if (readOnly && kind.isMade()) {
            disk.fault(
                    "readOnly",
                    "allowed only for a shared or local disk; %s %s disk is private to the VM, and its image is never modified"
                            .formatted(article(kind), word(kind)));
        }
        boolean fastPath = disk.flag("fastPath", false);
        if (fastPath && (bus == DiskBus.FLASH || bus == DiskBus.TPM)) {
            disk.fault("fastPath", "not allowed for the Secure Boot disk or the TPM disk");
        }
        boolean preallocate = disk.flag("preallocate", false);
        if (preallocate && kind == DiskKind.EPHEMERAL) {
            disk.fault("preallocate", "not allowed for an ephemeral disk, which is always thin");
        }
        devices.diskSlot(disk, bus);
        disk.refuseOthers();
        return new DiskSpec(name, kind, where, format, size, readOnly, bus, fastPath, preallocate);
    }

    private static int size(Fields disk, DiskKind kind, boolean file) {
        int size = disk.mebibytes("sizeMiB", 0, Amounts.MOST_DISK_MIB, Optional.of(0));
        if (kind.isMade() && !file && size == 0 && !disk.faulty("sizeMiB")) {
            disk.fault(
                    "sizeMiB",
                    "required for %s %s disk without an image, for example 20G (1 to %d MiB)"
                            .formatted(article(kind), word(kind), Amounts.MOST_DISK_MIB));
        }
        if (size > 0 && file && !kind.isMade()) {
            disk.fault(
                    "sizeMiB",
                    "allowed only for an ephemeral or mirrored disk; to enlarge this disk, run qemu-img resize on its file");
        }
        return size;
    }

    /**
     * The disk's format; empty: a server has to look. What it finds stays with the VM, see {@link
     * FileFormats}.
     */
    private static String format(Fields disk, Optional<String> file) {
        var form = "raw or qcow2";
        var given =
                disk.text("format", 100)
                        .map(text -> text.toLowerCase(Locale.ROOT))
                        .filter(text -> {
                            boolean ok = List.of("raw", "qcow2").contains(text);
                            if (!ok) {
                                disk.fault(
                                        "format",
                                        "must be %s, not '%s'; convert other formats with: qemu-img convert -O qcow2 <file> <new file>"
                                                .formatted(form, Fields.shown(text)));
                            }
                            return ok;
                        });
        return given.orElse(file.isEmpty() || disk.has("format") ? "raw" : "");
    }

    private Optional<NicSpec> nic(Element element) {
        return vm.object(element)
                .map(nic -> {
                    var form =
                            "the name of a network bridge on the server, at most 15 letters, digits, '-', '_' or '.'";
                    var bridge =
                            nic.required(
                                    "bridge",
                                    nic.text(
                                            "bridge",
                                            200,
                                            form,
                                            text -> BRIDGE.matcher(text).matches()),
                                    form);
                    var mac =
                            nic.text(
                                            "mac",
                                            100,
                                            Addresses.MAC_FORM,
                                            text -> Addresses.mac(text).isPresent())
                                    .flatMap(Addresses::mac)
                                    .orElse("");
                    var address =
                            nic.text(
                                    "address",
                                    100,
                                    "an IP address like 192.0.2.7 or 2001:db8::7",
                                    Addresses::isIp);
                    var model = nic.choice("model", Choice.CARD_MODEL).orElse(CardModel.VIRTIO);
                    boolean vhost = nic.flag("vhost", false);
                    if (vhost && model != CardModel.VIRTIO) {
                        nic.fault("vhost", "requires model: virtio");
                    }
                    int id = nic.number("vlan", 1, NicSpec.MAX_VLAN, Optional.of(0));
                    var vlan = Optional.of(id).filter(_ -> nic.has("vlan"));
                    var ipv6 = nic.choice("ipv6", Choice.IPV6).orElse(Ipv6.DROPPED);
                    devices.slot(nic, element.field(), Slots.Bus.NIC);
                    nic.refuseOthers();
                    return new NicSpec(bridge, mac, address, model, vhost, vlan, ipv6);
                });
    }

    private void unique(String field, List<String> keys) {
        var seen = new HashSet<String>();
        for (int i = 0; i < keys.size(); i++) {
            if (!keys.get(i).isEmpty() && !seen.add(keys.get(i))) {
                vm.fault(
                        "%s[%d].%s".formatted(field, i, field.equals("nics") ? "mac" : "name"),
                        "must be unique within the VM, but '%s' appears twice"
                                .formatted(keys.get(i)));
            }
        }
    }

    /** A path, or the name of an image of the cluster, which {@link ImageResolver} looks for. */
    public static Optional<String> image(Fields fields, String field) {
        return file(fields, field, true);
    }

    private static Optional<String> path(Fields fields, String field) {
        return file(fields, field, false);
    }

    private static Optional<String> file(Fields fields, String field, boolean mayBeNamed) {
        return fields.text(field, LONGEST_PATH)
                .filter(text -> {
                    boolean isNamed = mayBeNamed && ClusterImage.NAME.matcher(text).matches();
                    if (isNamed || (text.startsWith("/") && !text.endsWith("/"))) {
                        return true;
                    }
                    fields.fault(
                            field,
                            "expected %s, but got '%s'%s"
                                    .formatted(PATH_FORM, Fields.shown(text), remedy(text)));
                    return false;
                });
    }

    /** What to do about an address where a path should be; may be empty. */
    private static String remedy(String text) {
        var local = text.replaceFirst("^file:(//(localhost)?)?(?=/[^/])", "");
        if (!local.equals(text)) {
            return "; use " + Fields.shown(local);
        }
        if (text.matches("(https?|ftps?)://.*")) {
            return "; download it to each server first: curl -fLo /srv/images/<name> <url>";
        }
        return text.matches("[a-z0-9+]+:.*")
                ? "; only file paths are supported, so mount the storage on each server or copy the file there"
                : "";
    }

    private static <T> Optional<T> legal(
            Fields fields, String field, String text, Function<String, T> make, String proposal) {
        if (text.isEmpty() && !field.contains("[")) {
            // The fault was told when it was read.
            return Optional.empty();
        }
        try {
            return Optional.of(make.apply(text));
        } catch (IllegalArgumentException e) {
            var why = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
            var clause =
                    why.startsWith("VM")
                            ? why
                            : Character.toLowerCase(why.charAt(0)) + why.substring(1);
            fields.fault(field, clause + proposal);
            return Optional.empty();
        }
    }

    private static String article(DiskKind kind) {
        return kind == DiskKind.EPHEMERAL ? "an" : "a";
    }

    private static String word(DiskKind kind) {
        return kind.name().toLowerCase(Locale.ROOT);
    }
}
