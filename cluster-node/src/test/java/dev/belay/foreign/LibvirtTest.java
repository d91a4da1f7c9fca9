package dev.belay.foreign;

import static dev.belay.foreign.Samples.LIBVIRT;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LibvirtTest {
    private final ForeignVm vm = only(LIBVIRT);

    @Test
    void theMachineIsRead() {
        assertThat(vm.cpus()).isEqualTo(2);
        assertThat(vm.memoryMiB()).isEqualTo(1908);
        assertThat(vm.system()).contains(GuestSystem.WINDOWS);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.guestAgent()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void secureBootNeedsEnrolledKeys() {
        assertThat(only(LIBVIRT.replace("enabled='yes'", "enabled='no'")).firmware())
                .isEqualTo(Firmware.UEFI);
    }

    @Test
    void disksFollowTheBootOrderAndHaveTheFormatOfTheirDriver() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::origin, Disk::controller)
                .containsExactly(
                        tuple(
                                "vda",
                                new ForeignVm.File("/vms/ledger.img", Optional.of("qcow2"), false),
                                "virtio"),
                        tuple(
                                "sda",
                                new ForeignVm.File("/dev/vg/data", Optional.of("raw"), false),
                                "virtio-scsi"),
                        tuple("hda", new ForeignVm.File("logs", Optional.of("raw"), false), "IDE"),
                        tuple("sdb", new ForeignVm.External("rbd:vms/cache"), "SATA"));
    }

    @Test
    void anEncryptedDiskIsNotCopiedAsItIs() {
        var encrypted = only(LIBVIRT.replace("<shareable/>", "<encryption format='luks'/>"));

        assertThat(encrypted.disks().get(1).origin())
                .isEqualTo(new ForeignVm.External("/dev/vg/data"));
        assertThat(warnings(encrypted)).contains("sda is encrypted");
    }

    @Test
    void aSingleTagIsAVlanButATrunkIsNot() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::vlan)
                .containsExactly(tuple("br0", Optional.of(12)), tuple("wan", Optional.empty()));
        assertThat(warnings(vm)).contains("nic2 is a trunk for VLANs 13");
    }

    @Test
    void warningsSayWhatIsLeftBehind() {
        assertThat(warnings(vm))
                .contains("USB", "network device", "'tools.iso'", "sda may be shared");
    }

    @Test
    void guestsThatCannotRunOnX86KvmAreRefused() {
        assertThat(refusal(LIBVIRT.replace("x86_64", "aarch64"))).contains("aarch64");
        assertThat(refusal(LIBVIRT.replace(">hvm<", ">xen<"))).contains("paravirtualized");
        assertThat(refusal(LIBVIRT.replace(">hvm<", ">exe<"))).contains("container");
    }

    @Test
    void anUnknownDiskFormatIsRefused() {
        assertThat(refusal(LIBVIRT.replace("qcow2", "nbd"))).contains("format 'nbd'");
    }
}
