package dev.belay.foreign;

import static dev.belay.foreign.Samples.LIBVIRT;
import static dev.belay.foreign.Samples.OVF;
import static dev.belay.foreign.Samples.PROXMOX;
import static dev.belay.foreign.Samples.VMX;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/** No reader replaces a value that it does not know with a default. */
class UnknownValuesTest {
    @Test
    void anUnknownFirmwareIsRefused() {
        var hyperV = Samples.hyperV();
        hyperV.put("properties/subtype", 2);

        assertThat(refusal(VmcxWriter.write(hyperV))).contains("subtype: '2'");
        assertThat(refusal(VMX.replace("\"efi\"", "\"efi.\""))).contains("firmware: 'efi.'");
        assertThat(refusal(OVF.replace("\"efi\"", "\"pc\""))).contains("firmware: 'pc'");
        assertThat(refusal(OVF.replace("<Name>", "<BiosType>9</BiosType><Name>")))
                .contains("BiosType: '9'");
        assertThat(refusal(PROXMOX.replace("ovmf", "OVMF"))).contains("'OVMF'", "seabios, ovmf");
        assertThat(refusal(LIBVIRT.replace("'efi'", "'uefi'"))).contains("firmware: 'uefi'");
        assertThat(refusal(Samples.xva(Map.of("HVM_boot_params", Map.of("firmware", "efi")))))
                .contains("firmware: 'efi'");
    }

    @Test
    void anUnknownValueDoesNotDropADevice() {
        assertThat(refusal(VMX.replace("\"true\"", "\"ture\"")))
                .contains("nvme0:0.present: 'ture'");
        assertThat(refusal("memory: 64\nagent: 1 # on\n")).contains("agent: '1 # on'");
        assertThat(refusal(OVF.replace(">17<", ">32<"))).contains("resource type", "'32'");
    }

    @Test
    void anUnknownBootDeviceIsNamed() {
        assertThat(warnings(only(VMX.replace("\"nvme0:0\"", "\"nvme0\""))))
                .contains("device 'nvme0'");
        assertThat(warnings(only(PROXMOX.replace(";sata1", ";sata2")))).contains("device 'sata2'");
        assertThat(refusal(LIBVIRT.replace("order='2'", "order='b'"))).contains("boot order: 'b'");
    }

    @Test
    void anInvalidMacAddressOrUuidIsNamed() {
        assertThat(warnings(only("net0: virtio=BC:24\nsmbios1: uuid=12\n")))
                .contains("MAC address 'BC:24'", "UUID '12'");
    }

    @Test
    void onlyTheLogicalSectorSizeMatters() {
        var sized = LIBVIRT.replace("<shareable/>", "<blockio logical_block_size='4096'/>");

        assertThat(refusal(sized)).contains("sda", "4096 bytes");
        assertThat(only(sized.replace("logical", "physical")).disks()).hasSize(4);
        assertThat(refusal("memory: 64\nargs: -global scsi-hd.logical_block_size=4096\n"))
                .contains("4096 bytes");
    }
}
