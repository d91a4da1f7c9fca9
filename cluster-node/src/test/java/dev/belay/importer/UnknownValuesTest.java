package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.LIBVIRT;
import static dev.belay.importer.SampleDescriptions.OVF;
import static dev.belay.importer.SampleDescriptions.PROXMOX;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.importError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Verifies that the VM description readers report an unknown value instead of silently using a
 * default.
 */
class UnknownValuesTest {
    @Test
    void rejectsUnknownFirmware() {
        var hyperVSettings = SampleDescriptions.hyperV();
        hyperVSettings.put("properties/subtype", 2);

        assertThat(importError(VmcxWriter.write(hyperVSettings))).contains("subtype: '2'");
        assertThat(importError(VMX.replace("\"efi\"", "\"efi.\""))).contains("firmware: 'efi.'");
        assertThat(importError(OVF.replace("\"efi\"", "\"pc\""))).contains("firmware: 'pc'");
        assertThat(importError(OVF.replace("<Name>", "<BiosType>9</BiosType><Name>")))
                .contains("BiosType: '9'");
        assertThat(importError(PROXMOX.replace("ovmf", "OVMF")))
                .contains("'OVMF'", "seabios, ovmf");
        assertThat(importError(LIBVIRT.replace("'efi'", "'uefi'"))).contains("firmware: 'uefi'");
        assertThat(
                        importError(
                                SampleDescriptions.xva(
                                        Map.of("HVM_boot_params", Map.of("firmware", "efi")))))
                .contains("firmware: 'efi'");
    }

    @Test
    void rejectsUnknownValueInsteadOfDroppingDevice() {
        assertThat(importError(VMX.replace("\"true\"", "\"ture\"")))
                .contains("nvme0:0.present: 'ture'");
        assertThat(importError("memory: 64\nagent: 1 # on\n")).contains("agent: '1 # on'");
        assertThat(importError(OVF.replace(">17<", ">32<"))).contains("resource type", "'32'");
    }

    @Test
    void reportsUnknownBootDevice() {
        assertThat(warnings(parseSingleVm(VMX.replace("\"nvme0:0\"", "\"nvme0\""))))
                .contains("device 'nvme0'");
        assertThat(warnings(parseSingleVm(PROXMOX.replace(";sata1", ";sata2"))))
                .contains("device 'sata2'");
        assertThat(importError(LIBVIRT.replace("order='2'", "order='b'")))
                .contains("boot order: 'b'");
    }

    @Test
    void warnsAboutInvalidMacAddressOrUuid() {
        assertThat(warnings(parseSingleVm("net0: virtio=BC:24\nsmbios1: uuid=12\n")))
                .contains("MAC address 'BC:24'", "UUID '12'");
    }

    @Test
    void rejects4kLogicalSectorsButAccepts4kPhysicalSectors() {
        var domainXml = LIBVIRT.replace("<shareable/>", "<blockio logical_block_size='4096'/>");

        assertThat(importError(domainXml)).contains("sda", "4096 bytes");
        assertThat(parseSingleVm(domainXml.replace("logical", "physical")).disks()).hasSize(4);
        assertThat(importError("memory: 64\nargs: -global scsi-hd.logical_block_size=4096\n"))
                .contains("4096 bytes");
    }
}
