package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isTrue;

import dev.belay.model.GuestSystem;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the configuration of a Proxmox VE VM. Snapshots and pending changes follow a {@code [}. */
final class Proxmox {
    private static final Pattern TYPICAL =
            Pattern.compile(
                    "(memory|cores|sockets|ostype|smbios1|vmgenid|scsihw|bootdisk"
                            + "|(ide|sata|scsi|virtio|net|efidisk)\\d{1,3}):[ \\t]*+\\S");
    private static final Pattern KEY = Pattern.compile("([a-z][a-z0-9_.-]{0,60}):");

    /** Proxmox looks for a boot disk in this order. */
    private static final List<String> KINDS =
            List.of("ide", "scsi", "virtio", "sata", "net", "hostpci", "usb", "serial", "virtiofs");

    private static final Pattern DEVICE = Pattern.compile("([a-z]+)(\\d{1,3})");
    private static final Pattern SIZE = Pattern.compile("(\\d{1,18}(?:\\.\\d{1,9})?)([KMGT]?)");
    private static final Pattern NIC_MODEL =
            Pattern.compile("virtio|e1000.*|rtl8139|vmxnet3|pcnet|ne2k_.*|i8255.*");
    private static final Pattern SECTOR_SIZE = Pattern.compile("logical_block_size=(\\w+)");
    private static final int MAX_OPTIONS_LENGTH = 4096;

    private final Map<String, String> settings = new HashMap<>();
    private final Draft vm = new Draft();

    private Proxmox() {}

    static boolean matches(String text) {
        return lines(text).anyMatch(line -> TYPICAL.matcher(line).lookingAt());
    }

    private static Stream<String> lines(String text) {
        return text.lines().map(String::strip).takeWhile(line -> !line.startsWith("["));
    }

    static ForeignVm read(String text) {
        var conf = new Proxmox();
        var lines = lines(text).iterator();
        for (int number = 1; lines.hasNext(); number++) {
            var line = lines.next();
            var key = KEY.matcher(line);
            if (key.lookingAt()) {
                conf.settings.put(key.group(1), line.substring(key.end()).strip());
            } else if (line.startsWith("#")) {
                conf.settings.put("description", line);
            } else if (!line.isEmpty()) {
                throw Draft.badLine(number, line);
            }
        }
        return conf.vm();
    }

    private String get(String key) {
        return settings.getOrDefault(key, "");
    }

    /** A setting such as {@code local:vm-1-disk-0,size=8G}. One value may omit its key. */
    private record Options(Map<String, String> values) {
        String get(String key) {
            return values.getOrDefault(key, "");
        }

        String main(String key) {
            return first(get(""), get(key));
        }
    }

    private Options options(String key) {
        if (get(key).length() > MAX_OPTIONS_LENGTH) {
            throw Values.invalid("value for " + key, get(key));
        }
        var values = new LinkedHashMap<String, String>();
        for (var option : get(key).split(",", -1)) {
            int equals = option.indexOf('=');
            values.putIfAbsent(
                    option.substring(0, Math.max(0, equals)).strip(),
                    option.substring(equals + 1).strip());
        }
        return new Options(values);
    }

    private ForeignVm vm() {
        if (settings.containsKey("rootfs")) {
            throw Draft.container();
        }
        if (!first(get("arch"), "x86_64").equals("x86_64")) {
            throw Draft.otherArchitecture(get("arch"));
        }
        vm.name(get("name"));
        long sockets = Values.amount(first(get("sockets"), "1"), 1, "socket count");
        long cpus = Values.amount(first(get("cores"), "1"), sockets, "CPU count");
        vm.cpus(get("vcpus").isEmpty() ? cpus : Values.amount(get("vcpus"), 1, "CPU count"));
        vm.memory(first(options("memory").main("current"), "512"), Values.MIB);
        vm.system(system(get("ostype")));
        vm.firmware(
                Values.oneOf(get("bios"), "bios", "seabios", "ovmf").equals("ovmf"),
                Values.flag(options("efidisk0").get("pre-enrolled-keys"), "pre-enrolled-keys"));
        SECTOR_SIZE
                .matcher(get("args"))
                .results()
                .forEach(size -> Draft.checkSectorSize("A disk in args", size.group(1)));
        vm.tpm(settings.containsKey("tpmstate0"));
        vm.uuid(options("smbios1").get("uuid"));
        vm.guestAgent(Values.flag(options("agent").main("enabled"), "agent"));
        var order = first(options("boot").get("order"), get("bootdisk"));
        var bootOrder = List.of(Values.cut(order, 1000).split(";", -1));
        vm.checkBootOrder(bootOrder, settings::containsKey);
        settings.keySet().stream()
                .sorted()
                .map(DEVICE::matcher)
                .filter(key -> key.matches() && KINDS.contains(key.group(1)))
                .sorted(
                        Comparator.<Matcher>comparingInt(key -> KINDS.indexOf(key.group(1)))
                                .thenComparingInt(key -> Integer.parseInt(key.group(2))))
                .forEach(key -> device(key.group(), key.group(1), bootOrder));
        vm.warnIf(settings.containsKey("parent"), LeftBehind.SNAPSHOTS);
        vm.warnIf(settings.containsKey("vmstate"), LeftBehind.SAVED_MEMORY);
        vm.warnIf(settings.containsKey("args"), "The QEMU arguments in args are not imported.");
        vm.warnIf(
                settings.keySet().stream().anyMatch(key -> key.startsWith("unused")),
                "Unused (detached) disks are not imported.");
        vm.warnIf(
                Stream.of("description", "tags", "startup").anyMatch(settings::containsKey),
                "Notes, tags and the start order are not imported. Set them with belay vm change.");
        return vm.finish();
    }

    private static Optional<GuestSystem> system(String type) {
        if (type.equals("l24") || type.equals("l26")) {
            return Optional.of(GuestSystem.LINUX);
        }
        return type.startsWith("w") ? Optional.of(GuestSystem.WINDOWS) : Optional.empty();
    }

    private void device(String key, String kind, List<String> bootOrder) {
        var options = options(key);
        var host = first(options.main("host"), options.get("mapping"));
        switch (kind) {
            case "net" -> nic(options);
            case "hostpci" -> vm.warn(LeftBehind.passthrough("PCI", host));
            case "usb" -> vm.warnIf(!host.equals("spice"), LeftBehind.passthrough("USB", host));
            case "serial" -> vm.warnIf(!host.equals("socket"), LeftBehind.serialPort(host));
            case "virtiofs" -> vm.warn(LeftBehind.SHARED_DIRECTORY);
            default -> drive(key, kind, options, bootOrder.indexOf(key));
        }
    }

    private void drive(String key, String bus, Options options, long bootRank) {
        var volume = first(options.main("file"), options.get("volume"));
        if (volume.matches(".*[:/](vm-\\d+-)?cloudinit(\\.\\w+)?")) {
            vm.warn(
                    "The cloud-init drive is not imported. Without it, cloud-init may reset the guest's network settings and SSH host keys.");
            return;
        }
        boolean empty = volume.equals("none") || volume.equals("cdrom");
        if (empty || Values.oneOf(options.get("media"), "media", "disk", "cdrom").equals("cdrom")) {
            vm.warnIf(!empty, LeftBehind.iso(volume));
            return;
        }
        var model = bus.equals("scsi") ? first(get("scsihw"), "lsi") : bus;
        vm.disk(
                key,
                volume.startsWith("/")
                        ? new ForeignVm.File(volume, format(volume, options), false)
                        : new ForeignVm.Volume(volume),
                Controllers.named(model, Controllers.SCSI),
                size(options.get("size")),
                Optional.of(bootRank).filter(rank -> rank >= 0));
    }

    /** A device is raw, whatever its guest has written to its first sector. */
    private static Optional<String> format(String path, Options options) {
        var implied = path.startsWith("/dev/") ? "raw" : Values.extension(path);
        String[] known = {"raw", "qcow2", "qcow", "qed", "vmdk"};
        return Optional.of(first(Values.oneOf(options.get("format"), "format", known), implied))
                .filter(List.of(known)::contains);
    }

    private static Optional<Long> size(String text) {
        if (text.isEmpty()) {
            return Optional.empty();
        }
        var size = SIZE.matcher(text);
        if (!size.matches()) {
            throw Values.invalid("disk size", text);
        }
        int power = size.group(2).isEmpty() ? 0 : "KMGT".indexOf(size.group(2)) + 1;
        var bytes =
                new BigDecimal(size.group(1))
                        .multiply(BigDecimal.valueOf(1L << (10 * power)))
                        .setScale(0, RoundingMode.CEILING);
        if (bytes.toBigInteger().bitLength() >= Long.SIZE) {
            throw Values.invalid("disk size", text);
        }
        return Optional.of(bytes.longValue()).filter(count -> count > 0);
    }

    /** The model is usually the key of the MAC address, as in {@code virtio=BC:24:11:00:00:01}. */
    private void nic(Options options) {
        var model =
                options.values().keySet().stream()
                        .filter(key -> NIC_MODEL.matcher(key).matches())
                        .findFirst()
                        .orElse(first(options.main("model"), "unknown"));
        var nic =
                vm.nic(
                        options.get("bridge"),
                        first(options.get("macaddr"), options.get(model)),
                        model,
                        options.get("tag"));
        vm.warnIf(
                isTrue(options.get("firewall")),
                "The Proxmox firewall rules of %s are not imported. Belay does not filter guest traffic."
                        .formatted(nic));
        var trunks = options.get("trunks");
        vm.warnIf(!trunks.isEmpty(), LeftBehind.trunk(nic, trunks.replace(";", ", ")));
        vm.warnIf(isTrue(options.get("link_down")), LeftBehind.disconnected(nic));
    }
}
