package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isFalse;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.normalize;

import java.io.ByteArrayOutputStream;
import java.nio.charset.Charset;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads a VMware .vmx file. */
final class VmxReader {
    private static final Pattern IDENTIFYING_SETTING =
            Pattern.compile(
                    "(?i)\\s*+(config\\.version|virtualhw\\.version|memsize|guestos|encryption\\.data)\\s*+=");

    /** The default boot order of VMware's BIOS. */
    private static final List<String> BUSES_IN_BOOT_ORDER = List.of("ide", "scsi", "sata", "nvme");

    /**
     * Matches a key such as "scsi0:1.present". The groups are the slot ("scsi0:1"), the bus, the
     * controller index and the unit.
     */
    private static final Pattern DRIVE_PRESENT_KEY =
            Pattern.compile("((ide|scsi|sata|nvme)(\\d{1,3}):(\\d{1,3}))\\.present");

    private static final Pattern DEVICE_PRESENT_KEY =
            Pattern.compile("((ethernet|serial|pcipassthru|sharedfolder)(\\d{1,3}))\\.present");
    private static final Pattern SNAPSHOT_DISK_SUFFIX = Pattern.compile("-\\d{6}\\.vmdk$");

    private final Map<String, String> settings = new HashMap<>();
    private final ForeignVmBuilder builder = new ForeignVmBuilder();

    private VmxReader() {}

    static boolean matches(String text) {
        return text.lines().anyMatch(line -> IDENTIFYING_SETTING.matcher(line).lookingAt());
    }

    static ForeignVm read(String text, Charset charset) {
        var reader = new VmxReader();
        var lines = text.lines().iterator();
        for (int lineNumber = 1; lines.hasNext(); lineNumber++) {
            reader.parseLine(lineNumber, lines.next().strip(), charset);
        }
        return reader.readVm();
    }

    private void parseLine(int lineNumber, String line, Charset charset) {
        if (line.isEmpty() || line.startsWith("#")) {
            return;
        }
        int separator = line.indexOf('=');
        var value = line.substring(separator + 1).strip();
        boolean quoted = value.startsWith("\"");
        int end = value.indexOf(quoted ? '"' : '#', 1);
        if (separator < 1 || (quoted && end < 0)) {
            throw ForeignVmBuilder.malformedLineError(lineNumber, line);
        }
        value = value.substring(quoted ? 1 : 0, end < 0 ? value.length() : end).strip();
        settings.put(normalize(line.substring(0, separator).strip()), unescape(value, charset));
    }

    /**
     * Decodes escapes such as {@code |22}. Each escape is one byte, and several bytes may form one
     * character.
     */
    private static String unescape(String value, Charset charset) {
        var text = new StringBuilder();
        var bytes = new ByteArrayOutputStream();
        int position = 0;
        while (position < value.length()) {
            if (isEscape(value, position)) {
                bytes.reset();
                for (; isEscape(value, position); position += 3) {
                    bytes.write(HexFormat.fromHexDigits(value, position + 1, position + 3));
                }
                text.append(bytes.toString(charset));
            } else {
                text.append(value.charAt(position++));
            }
        }
        return text.toString();
    }

    private static boolean isEscape(String value, int position) {
        return position + 2 < value.length()
                && value.charAt(position) == '|'
                && HexFormat.isHexDigit(value.charAt(position + 1))
                && HexFormat.isHexDigit(value.charAt(position + 2));
    }

    private String setting(String key) {
        return settings.getOrDefault(key, "");
    }

    private boolean isEnabled(String key) {
        return DescriptionValues.parseFlag(setting(key), key);
    }

    /** Returns whether a VMware or VirtualBox firmware type means UEFI. */
    static boolean isUefi(String type) {
        return DescriptionValues.requireEmptyOrOneOf(
                        normalize(type), "firmware", "bios", "efi", "efi32", "efi64", "efidual")
                .startsWith("efi");
    }

    private ForeignVm readVm() {
        if (settings.containsKey("encryption.data")) {
            if (setting("memsize").isEmpty()) {
                throw new ImportException(
                        "The VM is encrypted.", "Decrypt it in VMware, and copy it again.");
            }
            builder.warn(
                    "The VM uses VMware's encryption. Decrypt any encrypted disks in VMware first.");
        }
        if (normalize(setting("guestos")).startsWith("arm-")) {
            throw ForeignVmBuilder.unsupportedArchitectureError(setting("guestos"));
        }
        builder.name(setting("displayname"));
        builder.cpus(
                DescriptionValues.parseAmount(
                        firstNonEmpty(setting("numvcpus"), "1"), 1, "CPU count"));
        builder.memory(setting("memsize"), DescriptionValues.MIB);
        builder.guestOs(GuestOsDetector.fromLabels(setting("guestos")));
        builder.firmware(isUefi(setting("firmware")), isEnabled("uefi.secureboot.enabled"));
        builder.tpm(isEnabled("vtpm.present"));
        builder.uuid(setting("uuid.bios"));
        var bootOrder =
                List.of(normalize(setting("bios.hddorder")).replace(" ", "").split(",", -1));
        builder.warnAboutUnknownBootDevices(bootOrder, slot -> isTrue(setting(slot + ".present")));
        presentDevices(DRIVE_PRESENT_KEY).stream()
                .sorted(
                        Comparator.<Matcher>comparingInt(
                                        match -> BUSES_IN_BOOT_ORDER.indexOf(match.group(2)))
                                .thenComparingInt(match -> Integer.parseInt(match.group(3)))
                                .thenComparingInt(match -> Integer.parseInt(match.group(4))))
                .forEach(match ->
                        readDrive(match.group(1), match.group(2), match.group(3), bootOrder));
        presentDevices(DEVICE_PRESENT_KEY).stream()
                .sorted(Comparator.comparingInt(match -> Integer.parseInt(match.group(3))))
                .forEach(match -> readDevice(match.group(1), match.group(2)));
        if (!setting("usb.autoconnect.device0").isEmpty()) {
            builder.warn(ImportWarnings.passthrough("USB", setting("usb.autoconnect.device0")));
        }
        builder.warnIf(!setting("checkpoint.vmstate").isEmpty(), ImportWarnings.SAVED_MEMORY);
        return builder.build();
    }

    private List<Matcher> presentDevices(Pattern pattern) {
        return settings.keySet().stream()
                .sorted()
                .map(pattern::matcher)
                .filter(match -> match.matches() && isEnabled(match.group()))
                .toList();
    }

    private void readDrive(
            String slot, String bus, String controllerIndex, List<String> bootOrder) {
        var controller = bus + controllerIndex;
        if (!setting(controller + ".present").isEmpty() && !isEnabled(controller + ".present")) {
            return;
        }
        var type = normalize(setting(slot + ".devicetype"));
        var file = setting(slot + ".filename");
        if (type.contains("cdrom")) {
            builder.warnIf(
                    DescriptionValues.extension(file).equals("iso"),
                    ImportWarnings.attachedIso(file));
            return;
        }
        if (type.contains("passthru")) {
            builder.warn(ImportWarnings.passthrough("SCSI", slot));
            return;
        }
        var format = Optional.of(DescriptionValues.extension(file)).filter("vmdk"::equals);
        var model = bus.equals("scsi") ? setting(controller + ".virtualdev") : bus;
        builder.addDisk(
                slot,
                new ForeignVm.ImageFile(file, format, false),
                DiskControllerNames.normalize(model, DiskControllerNames.SCSI),
                Optional.empty(),
                Optional.of((long) bootOrder.indexOf(slot)).filter(rank -> rank >= 0));
        builder.warnIf(
                SNAPSHOT_DISK_SUFFIX.matcher(normalize(DescriptionValues.fileName(file))).find(),
                ImportWarnings.SNAPSHOTS);
        builder.warnIf(
                normalize(setting(slot + ".sharing")).equals("multi-writer")
                        || List.of("virtual", "physical")
                                .contains(normalize(setting(controller + ".sharedbus"))),
                ImportWarnings.sharedDisk(slot));
    }

    private void readDevice(String name, String kind) {
        switch (kind) {
            case "ethernet" -> readNic(name);
            case "pcipassthru" -> builder.warn(ImportWarnings.passthrough("PCI", name));
            case "serial" -> {
                var target = setting(name + ".filename");
                boolean isPrinter = normalize(setting(name + ".filetype")).equals("thinprint");
                builder.warnIf(!target.isEmpty() && !isPrinter, ImportWarnings.serialPort(target));
            }
            default -> builder.warn(ImportWarnings.SHARED_DIRECTORY);
        }
    }

    private void readNic(String name) {
        var portGroup =
                firstNonEmpty(setting(name + ".networkname"), setting(name + ".dvs.portgroupid"));
        var connectionType = firstNonEmpty(setting(name + ".connectiontype"), "bridged");
        var hostNetwork =
                normalize(connectionType).equals("custom")
                        ? firstNonEmpty(setting(name + ".vnet"), connectionType)
                        : connectionType;
        var staticMac = setting(name + ".address");
        var generatedMac = setting(name + ".generatedaddress");
        boolean isStatic = normalize(setting(name + ".addresstype")).equals("static");
        var nicLabel =
                builder.addNic(
                        firstNonEmpty(portGroup, hostNetwork),
                        isStatic
                                ? firstNonEmpty(staticMac, generatedMac)
                                : firstNonEmpty(generatedMac, staticMac),
                        firstNonEmpty(setting(name + ".virtualdev"), "vlance"),
                        "");
        builder.warnIf(!portGroup.isEmpty(), ImportWarnings.possibleVlan(portGroup));
        builder.warnIf(
                isFalse(setting(name + ".startconnected")),
                ImportWarnings.disconnectedDevice(nicLabel));
    }
}
