package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.LIBVIRT_XML;
import static dev.belay.importer.SampleDescriptions.OVF;
import static dev.belay.importer.SampleDescriptions.PROXMOX_CONFIG;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Verifies that the importer reports unknown values in a VM description instead of silently using
 * defaults.
 */
class UnknownValuesTest {
    @Test
    void rejectsUnknownFirmware() {
        var hyperVSettings = SampleDescriptions.hyperVSettings();
        hyperVSettings.put("properties/subtype", 2);

        assertThat(expectImportError(VmcxWriter.write(hyperVSettings))).contains("subtype: '2'");
        assertThat(expectImportError(VMX.replace("\"efi\"", "\"efi.\"")))
                .contains("firmware: 'efi.'");
        assertThat(expectImportError(OVF.replace("\"efi\"", "\"pc\""))).contains("firmware: 'pc'");
        assertThat(expectImportError(OVF.replace("<Name>", "<BiosType>9</BiosType><Name>")))
                .contains("BiosType: '9'");
        assertThat(expectImportError(PROXMOX_CONFIG.replace("ovmf", "OVMF")))
                .contains("'OVMF'", "seabios, ovmf");
        assertThat(expectImportError(LIBVIRT_XML.replace("'efi'", "'uefi'")))
                .contains("firmware: 'uefi'");
        assertThat(
                        expectImportError(
                                SampleDescriptions.xvaDescription(
                                        Map.of("HVM_boot_params", Map.of("firmware", "efi")))))
                .contains("firmware: 'efi'");
    }

    @Test
    void rejectsUnknownValueInsteadOfDroppingDevice() {
        assertThat(expectImportError(VMX.replace("\"true\"", "\"ture\"")))
                .contains("nvme0:0.present: 'ture'");
        assertThat(expectImportError("memory: 64\nagent: 1 # on\n")).contains("agent: '1 # on'");
        assertThat(expectImportError(OVF.replace(">17<", ">32<")))
                .contains("resource type", "'32'");
    }

    @Test
    void reportsUnknownBootDevice() {
        assertThat(warnings(parseSingleVm(VMX.replace("\"nvme0:0\"", "\"nvme0\""))))
                .contains("device 'nvme0'");
        assertThat(warnings(parseSingleVm(PROXMOX_CONFIG.replace(";sata1", ";sata2"))))
                .contains("device 'sata2'");
        assertThat(expectImportError(LIBVIRT_XML.replace("order='2'", "order='b'")))
                .contains("boot order: 'b'");
    }

    @Test
    void warnsAboutInvalidMacAddressOrUuid() {
        assertThat(warnings(parseSingleVm("net0: virtio=BC:24\nsmbios1: uuid=12\n")))
                .contains("MAC address 'BC:24'", "UUID '12'");
    }

    @Test
    void rejects4kLogicalSectorsButAccepts4kPhysicalSectors() {
        var domainXml = LIBVIRT_XML.replace("<shareable/>", "<blockio logical_block_size='4096'/>");

        assertThat(expectImportError(domainXml)).contains("sda", "4096 bytes");
        assertThat(parseSingleVm(domainXml.replace("logical", "physical")).disks()).hasSize(4);
        assertThat(expectImportError("memory: 64\nargs: -global scsi-hd.logical_block_size=4096\n"))
                .contains("4096 bytes");
    }
}
