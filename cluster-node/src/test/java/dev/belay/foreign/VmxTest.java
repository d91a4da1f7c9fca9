package dev.belay.foreign;

import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.VMX;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.model.CardModel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class VmxTest {
    private final ForeignVm vm = only(VMX);

    @Test
    void keysAreReadInAnyCaseAndEscapesAreDecoded() {
        assertThat(vm.name()).contains("The \"Büro\" server");
        assertThat(vm.cpus()).isEqualTo(4);
        assertThat(vm.memoryMiB()).isEqualTo(8192);
        assertThat(vm.system()).contains(GuestSystem.WINDOWS);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void theDeclaredEncodingAppliesToTextAndEscapes() {
        var text = ".encoding = \"windows-1252\"\r\nmemsize = \"64\"\r\ndisplayName = \"é|80\"\r\n";

        assertThat(only(text.getBytes(ISO_8859_1)).name()).contains("é€");
    }

    @Test
    void theBootDiskComesFirstAndTheRestInNumericOrder() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::controller)
                .containsExactly(
                        tuple("nvme0:0", "NVMe"),
                        tuple("scsi0:2", "LSI SAS"),
                        tuple("scsi0:10", "LSI SAS"));
        assertThat(vm.disks().getFirst().origin())
                .isEqualTo(new ForeignVm.File("system.vmdk", Optional.of("vmdk"), false));
    }

    @Test
    void nicsKeepTheirActiveMacAddress() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::mac, Nic::model)
                .containsExactly(
                        tuple("Office LAN", Optional.of("00:50:56:00:00:01"), CardModel.E1000E),
                        tuple("nat", Optional.empty(), CardModel.RTL8139));
    }

    @Test
    void warningsSayWhatIsLeftBehind() {
        assertThat(warnings(vm))
                .contains("'setup.iso'", "'console.log'", "PCI", "Snapshots", "Saved memory")
                .contains("scsi0:2 may be shared", "nic2 is disconnected")
                .contains("'Office LAN'", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void anEncryptedVmIsRefused() {
        assertThat(refusal("displayName = \"a\"\nencryption.data = \"AAAA\"\n"))
                .contains("Decrypt");
    }

    @Test
    void aDiskPathWithAControlCharacterIsRefused() {
        assertThat(refusal(VMX.replace("data.vmdk", "data|00.vmdk"))).contains("disk path");
    }
}
