package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isTrue;

import dev.belay.model.spec.GuestOs;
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

/**
 * Reads the configuration of a Proxmox VE VM. Reading stops at the first {@code [section]}, because
 * sections hold only snapshots and pending changes.
 */
final class ProxmoxReader {
    private static final Pattern IDENTIFYING_SETTING =
            Pattern.compile(
                    "(memory|cores|sockets|ostype|smbios1|vmgenid|scsihw|bootdisk"
                            + "|(ide|sata|scsi|virtio|net|efidisk)\\d{1,3}):[ \\t]*+\\S");
    private static final Pattern KEY = Pattern.compile("([a-z][a-z0-9_.-]{0,60}):");

    /**
     * Devices are read in this order. For disk buses, it matches Proxmox's search order for a boot
     * disk.
     */
    private static final List<String> DEVICE_KINDS =
            List.of("ide", "scsi", "virtio", "sata", "net", "hostpci", "usb", "serial", "virtiofs");

    private static final Pattern DEVICE = Pattern.compile("([a-z]+)(\\d{1,3})");
    private static final Pattern SIZE = Pattern.compile("(\\d{1,18}(?:\\.\\d{1,9})?)([KMGT]?)");
    private static final Pattern NIC_MODEL =
            Pattern.compile("virtio|e1000.*|rtl8139|vmxnet3|pcnet|ne2k_.*|i8255.*");
    private static final Pattern SECTOR_SIZE = Pattern.compile("logical_block_size=(\\w+)");
    private static final int MAX_OPTIONS_LENGTH = 4096;

    private final Map<String, String> settings = new HashMap<>();
    private final ForeignVmBuilder builder = new ForeignVmBuilder();

    private ProxmoxReader() {}

    static boolean matches(String text) {
        return linesBeforeFirstSection(text)
                .anyMatch(line -> IDENTIFYING_SETTING.matcher(line).lookingAt());
    }

    private static Stream<String> linesBeforeFirstSection(String text) {
        return text.lines().map(String::strip).takeWhile(line -> !line.startsWith("["));
    }

    static ForeignVm read(String text) {
        var reader = new ProxmoxReader();
        var lines = linesBeforeFirstSection(text).iterator();
        for (int lineNumber = 1; lines.hasNext(); lineNumber++) {
            var line = lines.next();
            var keyMatcher = KEY.matcher(line);
            if (keyMatcher.lookingAt()) {
                reader.settings.put(keyMatcher.group(1), line.substring(keyMatcher.end()).strip());
            } else if (line.startsWith("#")) {
                reader.settings.put("description", line);
            } else if (!line.isEmpty()) {
                throw ForeignVmBuilder.malformedLineError(lineNumber, line);
            }
        }
        return reader.readVm();
    }

    private String setting(String key) {
        return settings.getOrDefault(key, "");
    }

    /**
     * The comma-separated options of one setting, such as {@code local:vm-1-disk-0,size=8G}. An
     * option without a key is stored under the empty string.
     */
    private record Options(Map<String, String> values) {
        String get(String key) {
            return values.getOrDefault(key, "");
        }

        /** Returns the setting's main value, which may be written with or without its key. */
        String mainValue(String key) {
            return firstNonEmpty(get(""), get(key));
        }
    }

    private Options options(String key) {
        if (setting(key).length() > MAX_OPTIONS_LENGTH) {
            throw DescriptionValues.invalidValue("value for " + key, setting(key));
        }
        var values = new LinkedHashMap<String, String>();
        for (var option : setting(key).split(",", -1)) {
            int separator = option.indexOf('=');
            values.putIfAbsent(
                    option.substring(0, Math.max(0, separator)).strip(),
                    option.substring(separator + 1).strip());
        }
        return new Options(values);
    }

    private ForeignVm readVm() {
        if (settings.containsKey("rootfs")) {
            throw ForeignVmBuilder.unsupportedContainerError();
        }
        if (!firstNonEmpty(setting("arch"), "x86_64").equals("x86_64")) {
            throw ForeignVmBuilder.unsupportedArchitectureError(setting("arch"));
        }
        builder.name(setting("name"));
        long sockets =
                DescriptionValues.parseAmount(
                        firstNonEmpty(setting("sockets"), "1"), 1, "socket count");
        long cpus =
                DescriptionValues.parseAmount(
                        firstNonEmpty(setting("cores"), "1"), sockets, "CPU count");
        builder.cpus(
                setting("vcpus").isEmpty()
                        ? cpus
                        : DescriptionValues.parseAmount(setting("vcpus"), 1, "CPU count"));
        builder.memory(
                firstNonEmpty(options("memory").mainValue("current"), "512"),
                DescriptionValues.MIB);
        builder.guestOs(detectGuestOs(setting("ostype")));
        builder.firmware(
                DescriptionValues.requireEmptyOrOneOf(setting("bios"), "bios", "seabios", "ovmf")
                        .equals("ovmf"),
                DescriptionValues.parseFlag(
                        options("efidisk0").get("pre-enrolled-keys"), "pre-enrolled-keys"));
        SECTOR_SIZE
                .matcher(setting("args"))
                .results()
                .forEach(matcher ->
                        ForeignVmBuilder.checkSectorSize("A disk in args", matcher.group(1)));
        builder.tpm(settings.containsKey("tpmstate0"));
        builder.uuid(options("smbios1").get("uuid"));
        builder.guestAgent(
                DescriptionValues.parseFlag(options("agent").mainValue("enabled"), "agent"));
        var bootOrderText = firstNonEmpty(options("boot").get("order"), setting("bootdisk"));
        var bootOrder = List.of(DescriptionValues.truncate(bootOrderText, 1000).split(";", -1));
        builder.warnAboutUnknownBootDevices(bootOrder, settings::containsKey);
        settings.keySet().stream()
                .sorted()
                .map(DEVICE::matcher)
                .filter(key -> key.matches() && DEVICE_KINDS.contains(key.group(1)))
                .sorted(
                        Comparator.<Matcher>comparingInt(key -> DEVICE_KINDS.indexOf(key.group(1)))
                                .thenComparingInt(key -> Integer.parseInt(key.group(2))))
                .forEach(key -> readDevice(key.group(), key.group(1), bootOrder));
        builder.warnIf(settings.containsKey("parent"), ImportWarnings.SNAPSHOTS);
        builder.warnIf(settings.containsKey("vmstate"), ImportWarnings.SAVED_MEMORY);
        builder.warnIf(
                settings.containsKey("args"), "The QEMU arguments in args are not imported.");
        builder.warnIf(
                settings.keySet().stream().anyMatch(key -> key.startsWith("unused")),
                "Unused (detached) disks are not imported.");
        builder.warnIf(
                Stream.of("description", "tags", "startup").anyMatch(settings::containsKey),
                "Notes, tags and the start order are not imported. Set them with belay vm change.");
        return builder.build();
    }

    /** Proxmox uses "l24" and "l26" for Linux, and names such as "win11" or "w2k8" for Windows. */
    private static Optional<GuestOs> detectGuestOs(String osType) {
        if (osType.equals("l24") || osType.equals("l26")) {
            return Optional.of(GuestOs.LINUX);
        }
        return osType.startsWith("w") ? Optional.of(GuestOs.WINDOWS) : Optional.empty();
    }

    private void readDevice(String key, String kind, List<String> bootOrder) {
        var options = options(key);
        var hostDevice = firstNonEmpty(options.mainValue("host"), options.get("mapping"));
        switch (kind) {
            case "net" -> readNic(options);
            case "hostpci" -> builder.warn(ImportWarnings.passthrough("PCI", hostDevice));
            case "usb" ->
                    builder.warnIf(
                            !hostDevice.equals("spice"),
                            ImportWarnings.passthrough("USB", hostDevice));
            case "serial" ->
                    builder.warnIf(
                            !hostDevice.equals("socket"), ImportWarnings.serialPort(hostDevice));
            case "virtiofs" -> builder.warn(ImportWarnings.SHARED_DIRECTORY);
            default -> readDrive(key, kind, options, bootOrder.indexOf(key));
        }
    }

    private void readDrive(String key, String bus, Options options, long bootPosition) {
        var volume = firstNonEmpty(options.mainValue("file"), options.get("volume"));
        if (volume.matches(".*[:/](vm-\\d+-)?cloudinit(\\.\\w+)?")) {
            builder.warn(
                    "The cloud-init drive is not imported. Without it, cloud-init may reset the guest's network settings and SSH host keys.");
            return;
        }
        boolean hasNoImage = volume.equals("none") || volume.equals("cdrom");
        if (hasNoImage
                || DescriptionValues.requireEmptyOrOneOf(
                                options.get("media"), "media", "disk", "cdrom")
                        .equals("cdrom")) {
            builder.warnIf(!hasNoImage, ImportWarnings.attachedIso(volume));
            return;
        }
        var model = bus.equals("scsi") ? firstNonEmpty(setting("scsihw"), "lsi") : bus;
        builder.addDisk(
                key,
                volume.startsWith("/")
                        ? new ForeignVm.ImageFile(volume, diskFormat(volume, options), false)
                        : new ForeignVm.ProxmoxVolume(volume),
                DiskControllerNames.normalize(model, DiskControllerNames.SCSI),
                parseSize(options.get("size")),
                Optional.of(bootPosition).filter(position -> position >= 0));
    }

    /**
     * Returns the declared or implied format. A block device defaults to raw, regardless of any
     * header that the guest has written to it.
     */
    private static Optional<String> diskFormat(String path, Options options) {
        var impliedFormat = path.startsWith("/dev/") ? "raw" : DescriptionValues.extension(path);
        String[] supportedFormats = {"raw", "qcow2", "qcow", "qed", "vmdk"};
        return Optional.of(
                        firstNonEmpty(
                                DescriptionValues.requireEmptyOrOneOf(
                                        options.get("format"), "format", supportedFormats),
                                impliedFormat))
                .filter(List.of(supportedFormats)::contains);
    }

    private static Optional<Long> parseSize(String text) {
        if (text.isEmpty()) {
            return Optional.empty();
        }
        var matcher = SIZE.matcher(text);
        if (!matcher.matches()) {
            throw DescriptionValues.invalidValue("disk size", text);
        }
        int power = matcher.group(2).isEmpty() ? 0 : "KMGT".indexOf(matcher.group(2)) + 1;
        var bytes =
                new BigDecimal(matcher.group(1))
                        .multiply(BigDecimal.valueOf(1L << (10 * power)))
                        .setScale(0, RoundingMode.CEILING);
        if (bytes.toBigInteger().bitLength() >= Long.SIZE) {
            throw DescriptionValues.invalidValue("disk size", text);
        }
        return Optional.of(bytes.longValue()).filter(size -> size > 0);
    }

    /**
     * Reads a NIC. The model and the MAC address usually form one option, as in {@code
     * virtio=BC:24:11:00:00:01}.
     */
    private void readNic(Options options) {
        var model =
                options.values().keySet().stream()
                        .filter(key -> NIC_MODEL.matcher(key).matches())
                        .findFirst()
                        .orElse(firstNonEmpty(options.mainValue("model"), "unknown"));
        var nicLabel =
                builder.addNic(
                        options.get("bridge"),
                        firstNonEmpty(options.get("macaddr"), options.get(model)),
                        model,
                        options.get("tag"));
        builder.warnIf(
                isTrue(options.get("firewall")),
                "The Proxmox firewall rules of %s are not imported. Belay does not filter guest traffic."
                        .formatted(nicLabel));
        var trunks = options.get("trunks");
        builder.warnIf(
                !trunks.isEmpty(), ImportWarnings.vlanTrunk(nicLabel, trunks.replace(";", ", ")));
        builder.warnIf(
                isTrue(options.get("link_down")), ImportWarnings.disconnectedDevice(nicLabel));
    }
}
