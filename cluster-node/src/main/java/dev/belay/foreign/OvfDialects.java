package dev.belay.foreign;

import java.util.List;
import java.util.stream.Stream;

/** Reads what the OVF standard leaves to each exporter: VMware, VirtualBox, oVirt and XenCenter. */
final class OvfDialects {
    private OvfDialects() {}

    /** Returns one of VMware's settings. */
    static String vmware(Node parent, String key) {
        for (var kind : List.of("Config", "ExtraConfig")) {
            for (var setting : parent.all(kind)) {
                if (setting.attribute("key").equalsIgnoreCase(key)) {
                    return setting.attribute("value");
                }
            }
        }
        return "";
    }

    private static String xen(Node hardware, String name) {
        return hardware.all("VirtualSystemOtherConfigurationData").stream()
                .filter(setting -> setting.attribute("Name").equals(name))
                .map(setting -> setting.text("Value"))
                .findFirst()
                .orElse("");
    }

    /** Returns a value from one of XenCenter's lists, such as {@code firmware=uefi;order=dc}. */
    static String option(String list, String key) {
        return Stream.of(list.split("[;,]", -1))
                .map(String::strip)
                .filter(option -> option.startsWith(key + "="))
                .map(option -> option.substring(key.length() + 1))
                .findFirst()
                .orElse("");
    }

    static void readFirmware(Draft vm, Node system) {
        var hardware = system.at("VirtualHardwareSection");
        if (!xen(hardware, "PV_bootloader").isEmpty()
                && xen(hardware, "HVM_boot_policy").isEmpty()) {
            throw Draft.paravirtualized();
        }
        var xen = option(xen(hardware, "HVM_boot_params"), "firmware");
        // oVirt's types are i440FX with BIOS, and Q35 with BIOS, UEFI or Secure Boot.
        var ovirt = Values.oneOf(system.text("BiosType"), "BiosType", "0", "1", "2", "3");
        if (!xen.isEmpty()) {
            vm.xenFirmware(xen, option(xen(hardware, "platform"), "secureboot"));
        } else if (!ovirt.isEmpty()) {
            vm.firmware(ovirt.equals("2") || ovirt.equals("3"), ovirt.equals("3"));
        } else {
            var virtualBox = system.at("Machine", "Hardware", "Firmware").attribute("type");
            vm.firmware(
                    Vmx.isUefi(Values.first(vmware(hardware, "firmware"), virtualBox)),
                    Stream.of("bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled")
                            .anyMatch(key -> Values.flag(vmware(hardware, key), key)));
        }
    }

    /** Returns whether oVirt or XenCenter marks a disk as the one to boot from. */
    static boolean isBootDisk(Node disk) {
        return Stream.of("boot", "isBootable")
                .anyMatch(key -> Values.flag(disk.attribute(key), key));
    }

    /** Translates oVirt's numbers. The other exporters write names. */
    static String nicModel(String subtype) {
        return switch (subtype) {
            case "1" -> "rtl8139";
            case "2" -> "e1000";
            case "3" -> "virtio";
            case "" -> "unknown";
            default -> subtype;
        };
    }
}
