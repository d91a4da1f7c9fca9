package dev.belay.importer;

import java.util.List;
import java.util.stream.Stream;

/**
 * Reads the vendor-specific settings that VMware, VirtualBox, oVirt and XenCenter write into an OVF
 * description of a VM.
 */
final class OvfDialects {
    private OvfDialects() {}

    static String vmwareSetting(ConfigNode parent, String key) {
        for (var elementName : List.of("Config", "ExtraConfig")) {
            for (var setting : parent.findChildren(elementName)) {
                if (setting.attribute("key").equalsIgnoreCase(key)) {
                    return setting.attribute("value");
                }
            }
        }
        return "";
    }

    private static String xenSetting(ConfigNode hardware, String name) {
        return hardware.findChildren("VirtualSystemOtherConfigurationData").stream()
                .filter(setting -> setting.attribute("Name").equals(name))
                .map(setting -> setting.text("Value"))
                .findFirst()
                .orElse("");
    }

    /**
     * Returns one option from a XenCenter setting that holds a list of options, such as {@code
     * firmware=uefi;order=dc}.
     */
    static String xenOption(String optionList, String key) {
        return Stream.of(optionList.split("[;,]", -1))
                .map(String::strip)
                .filter(option -> option.startsWith(key + "="))
                .map(option -> option.substring(key.length() + 1))
                .findFirst()
                .orElse("");
    }

    static void readFirmware(ForeignVmBuilder builder, ConfigNode virtualSystem) {
        var hardware = virtualSystem.atPath("VirtualHardwareSection");
        if (!xenSetting(hardware, "PV_bootloader").isEmpty()
                && xenSetting(hardware, "HVM_boot_policy").isEmpty()) {
            throw ForeignVmBuilder.paravirtualizedGuestError();
        }
        var xenFirmware = xenOption(xenSetting(hardware, "HVM_boot_params"), "firmware");
        // oVirt's BiosType is 0 or 1 for BIOS, 2 for UEFI, and 3 for UEFI with Secure Boot.
        var ovirtBiosType =
                DescriptionValues.requireEmptyOrOneOf(
                        virtualSystem.text("BiosType"), "BiosType", "0", "1", "2", "3");
        if (!xenFirmware.isEmpty()) {
            builder.xenFirmware(
                    xenFirmware, xenOption(xenSetting(hardware, "platform"), "secureboot"));
        } else if (!ovirtBiosType.isEmpty()) {
            builder.firmware(
                    ovirtBiosType.equals("2") || ovirtBiosType.equals("3"),
                    ovirtBiosType.equals("3"));
        } else {
            var virtualBoxFirmware =
                    virtualSystem.atPath("Machine", "Hardware", "Firmware").attribute("type");
            builder.firmware(
                    VmxReader.isUefi(
                            DescriptionValues.firstNonEmpty(
                                    vmwareSetting(hardware, "firmware"), virtualBoxFirmware)),
                    Stream.of("bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled")
                            .anyMatch(key ->
                                    DescriptionValues.parseFlag(
                                            vmwareSetting(hardware, key), key)));
        }
    }

    /** Returns whether oVirt or XenCenter marks the disk as the boot disk. */
    static boolean isBootDisk(ConfigNode disk) {
        return Stream.of("boot", "isBootable")
                .anyMatch(key -> DescriptionValues.parseFlag(disk.attribute(key), key));
    }

    /**
     * Returns the NIC's model name. oVirt writes a number as the subtype; other exporters write the
     * name.
     */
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
