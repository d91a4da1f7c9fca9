package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.importer.ForeignVm.Nic;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicModel;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests reading VMware's .vmx files, in which {@code |XX} is the escape sequence for a byte in
 * hexadecimal.
 */
class VmxReaderTest {
    private final ForeignVm vm = parseSingleVm(VMX);

    @Test
    void readsKeysCaseInsensitivelyAndDecodesEscapes() {
        assertThat(vm.name()).contains("The \"Büro\" server");
        assertThat(vm.cpus()).isEqualTo(4);
        assertThat(vm.memoryMiB()).isEqualTo(8192);
        assertThat(vm.guestOs()).contains(GuestOs.WINDOWS);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void decodesTextAndEscapeSequencesInDeclaredEncoding() {
        var text = ".encoding = \"windows-1252\"\r\nmemsize = \"64\"\r\ndisplayName = \"é|80\"\r\n";

        assertThat(parseSingleVm(text.getBytes(ISO_8859_1)).name()).contains("é€");
    }

    @Test
    void listsBootDiskFirstAndOtherDisksInNumericOrder() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::controller)
                .containsExactly(
                        tuple("nvme0:0", "NVMe"),
                        tuple("scsi0:2", "LSI SAS"),
                        tuple("scsi0:10", "LSI SAS"));
        assertThat(vm.disks().getFirst().location())
                .isEqualTo(new ForeignVm.ImageFile("system.vmdk", Optional.of("vmdk"), false));
    }

    @Test
    void prefersStaticMacAddressOverGeneratedAddress() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::mac, Nic::model)
                .containsExactly(
                        tuple("Office LAN", Optional.of("00:50:56:00:00:01"), NicModel.E1000E),
                        tuple("nat", Optional.empty(), NicModel.RTL8139));
    }

    @Test
    void warnsAboutFeaturesThatAreNotImported() {
        assertThat(warnings(vm))
                .contains("'setup.iso'", "'console.log'", "PCI", "Snapshots", "Saved memory")
                .contains("scsi0:2 may be shared", "nic2 is disconnected")
                .contains("'Office LAN'", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void rejectsEncryptedVm() {
        assertThat(expectImportError("displayName = \"a\"\nencryption.data = \"AAAA\"\n"))
                .contains("Decrypt");
    }

    @Test
    void rejectsDiskPathWithControlCharacter() {
        assertThat(expectImportError(VMX.replace("data.vmdk", "data|00.vmdk")))
                .contains("disk path");
    }
}
