package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isFalse;
import static dev.belay.foreign.Values.isTrue;
import static dev.belay.foreign.Values.keyword;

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
final class Vmx {
    private static final Pattern TYPICAL =
            Pattern.compile(
                    "(?i)\\s*+(config\\.version|virtualhw\\.version|memsize|guestos|encryption\\.data)\\s*+=");

    /** VMware's BIOS tries the buses in this order, unless it is told otherwise. */
    private static final List<String> BUSES = List.of("ide", "scsi", "sata", "nvme");

    private static final Pattern DRIVE =
            Pattern.compile("((ide|scsi|sata|nvme)(\\d{1,3}):(\\d{1,3}))\\.present");
    private static final Pattern DEVICE =
            Pattern.compile("((ethernet|serial|pcipassthru|sharedfolder)(\\d{1,3}))\\.present");
    private static final Pattern DELTA = Pattern.compile("-\\d{6}\\.vmdk$");

    private final Map<String, String> settings = new HashMap<>();
    private final Draft vm = new Draft();

    private Vmx() {}

    static boolean matches(String text) {
        return text.lines().anyMatch(line -> TYPICAL.matcher(line).lookingAt());
    }

    static ForeignVm read(String text, Charset charset) {
        var vmx = new Vmx();
        var lines = text.lines().iterator();
        for (int number = 1; lines.hasNext(); number++) {
            vmx.parse(number, lines.next().strip(), charset);
        }
        return vmx.vm();
    }

    private void parse(int number, String line, Charset charset) {
        if (line.isEmpty() || line.startsWith("#")) {
            return;
        }
        int equals = line.indexOf('=');
        var value = line.substring(equals + 1).strip();
        boolean quoted = value.startsWith("\"");
        int end = value.indexOf(quoted ? '"' : '#', 1);
        if (equals < 1 || (quoted && end < 0)) {
            throw Draft.badLine(number, line);
        }
        value = value.substring(quoted ? 1 : 0, end < 0 ? value.length() : end).strip();
        settings.put(keyword(line.substring(0, equals).strip()), unescaped(value, charset));
    }

    /** An escape such as {@code |22} is one byte, and several may form one character. */
    private static String unescaped(String value, Charset charset) {
        var text = new StringBuilder();
        var bytes = new ByteArrayOutputStream();
        int at = 0;
        while (at < value.length()) {
            if (isEscape(value, at)) {
                bytes.reset();
                for (; isEscape(value, at); at += 3) {
                    bytes.write(HexFormat.fromHexDigits(value, at + 1, at + 3));
                }
                text.append(bytes.toString(charset));
            } else {
                text.append(value.charAt(at++));
            }
        }
        return text.toString();
    }

    private static boolean isEscape(String value, int at) {
        return at + 2 < value.length()
                && value.charAt(at) == '|'
                && HexFormat.isHexDigit(value.charAt(at + 1))
                && HexFormat.isHexDigit(value.charAt(at + 2));
    }

    private String get(String key) {
        return settings.getOrDefault(key, "");
    }

    private boolean flag(String key) {
        return Values.flag(get(key), key);
    }

    /** Reads the firmware type, which VMware and VirtualBox name alike. */
    static boolean isUefi(String type) {
        return Values.oneOf(keyword(type), "firmware", "bios", "efi", "efi32", "efi64", "efidual")
                .startsWith("efi");
    }

    private ForeignVm vm() {
        if (settings.containsKey("encryption.data")) {
            if (get("memsize").isEmpty()) {
                throw new ImportException(
                        "The VM is encrypted.", "Decrypt it in VMware, and copy it again.");
            }
            vm.warn(
                    "The VM uses VMware's encryption. Decrypt any encrypted disks in VMware first.");
        }
        if (keyword(get("guestos")).startsWith("arm-")) {
            throw Draft.otherArchitecture(get("guestos"));
        }
        vm.name(get("displayname"));
        vm.cpus(Values.amount(first(get("numvcpus"), "1"), 1, "CPU count"));
        vm.memory(get("memsize"), Values.MIB);
        vm.system(Systems.named(get("guestos")));
        vm.firmware(isUefi(get("firmware")), flag("uefi.secureboot.enabled"));
        vm.tpm(flag("vtpm.present"));
        vm.uuid(get("uuid.bios"));
        var bootOrder = List.of(keyword(get("bios.hddorder")).replace(" ", "").split(",", -1));
        vm.checkBootOrder(bootOrder, slot -> isTrue(get(slot + ".present")));
        present(DRIVE).stream()
                .sorted(
                        Comparator.<Matcher>comparingInt(key -> BUSES.indexOf(key.group(2)))
                                .thenComparingInt(key -> Integer.parseInt(key.group(3)))
                                .thenComparingInt(key -> Integer.parseInt(key.group(4))))
                .forEach(key -> drive(key.group(1), key.group(2), key.group(3), bootOrder));
        present(DEVICE).stream()
                .sorted(Comparator.comparingInt(key -> Integer.parseInt(key.group(3))))
                .forEach(key -> device(key.group(1), key.group(2)));
        if (!get("usb.autoconnect.device0").isEmpty()) {
            vm.warn(LeftBehind.passthrough("USB", get("usb.autoconnect.device0")));
        }
        vm.warnIf(!get("checkpoint.vmstate").isEmpty(), LeftBehind.SAVED_MEMORY);
        return vm.finish();
    }

    private List<Matcher> present(Pattern pattern) {
        return settings.keySet().stream()
                .sorted()
                .map(pattern::matcher)
                .filter(key -> key.matches() && flag(key.group()))
                .toList();
    }

    private void drive(String slot, String bus, String index, List<String> bootOrder) {
        var controller = bus + index;
        if (!get(controller + ".present").isEmpty() && !flag(controller + ".present")) {
            return;
        }
        var type = keyword(get(slot + ".devicetype"));
        var file = get(slot + ".filename");
        if (type.contains("cdrom")) {
            vm.warnIf(Values.extension(file).equals("iso"), LeftBehind.iso(file));
            return;
        }
        if (type.contains("passthru")) {
            vm.warn(LeftBehind.passthrough("SCSI", slot));
            return;
        }
        var format = Optional.of(Values.extension(file)).filter("vmdk"::equals);
        var model = bus.equals("scsi") ? get(controller + ".virtualdev") : bus;
        vm.disk(
                slot,
                new ForeignVm.File(file, format, false),
                Controllers.named(model, Controllers.SCSI),
                Optional.empty(),
                Optional.of((long) bootOrder.indexOf(slot)).filter(rank -> rank >= 0));
        vm.warnIf(DELTA.matcher(keyword(Values.fileName(file))).find(), LeftBehind.SNAPSHOTS);
        vm.warnIf(
                keyword(get(slot + ".sharing")).equals("multi-writer")
                        || List.of("virtual", "physical")
                                .contains(keyword(get(controller + ".sharedbus"))),
                LeftBehind.sharedDisk(slot));
    }

    private void device(String name, String kind) {
        switch (kind) {
            case "ethernet" -> nic(name);
            case "pcipassthru" -> vm.warn(LeftBehind.passthrough("PCI", name));
            case "serial" -> {
                var target = get(name + ".filename");
                boolean printer = keyword(get(name + ".filetype")).equals("thinprint");
                vm.warnIf(!target.isEmpty() && !printer, LeftBehind.serialPort(target));
            }
            default -> vm.warn(LeftBehind.SHARED_DIRECTORY);
        }
    }

    private void nic(String name) {
        var portGroup = first(get(name + ".networkname"), get(name + ".dvs.portgroupid"));
        var type = first(get(name + ".connectiontype"), "bridged");
        var hosted = keyword(type).equals("custom") ? first(get(name + ".vnet"), type) : type;
        var fixed = get(name + ".address");
        var generated = get(name + ".generatedaddress");
        boolean isStatic = keyword(get(name + ".addresstype")).equals("static");
        var nic =
                vm.nic(
                        first(portGroup, hosted),
                        isStatic ? first(fixed, generated) : first(generated, fixed),
                        first(get(name + ".virtualdev"), "vlance"),
                        "");
        vm.warnIf(!portGroup.isEmpty(), LeftBehind.possibleVlan(portGroup));
        vm.warnIf(isFalse(get(name + ".startconnected")), LeftBehind.disconnected(nic));
    }
}
