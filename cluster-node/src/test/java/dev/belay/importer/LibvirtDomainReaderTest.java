package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.LIBVIRT_XML;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.importer.ForeignVm.Nic;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LibvirtDomainReaderTest {
    private final ForeignVm vm = parseSingleVm(LIBVIRT_XML);

    @Test
    void readsHardwareSettings() {
        assertThat(vm.cpus()).isEqualTo(2);
        assertThat(vm.memoryMiB()).isEqualTo(1908);
        assertThat(vm.guestOs()).contains(GuestOs.WINDOWS);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.guestAgent()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void secureBootNeedsEnrolledKeys() {
        assertThat(parseSingleVm(LIBVIRT_XML.replace("enabled='yes'", "enabled='no'")).firmware())
                .isEqualTo(Firmware.UEFI);
    }

    @Test
    void readsDisksAndTheirFormatsInBootOrder() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::location, Disk::controller)
                .containsExactly(
                        tuple(
                                "vda",
                                new ForeignVm.ImageFile(
                                        "/vms/ledger.img", Optional.of("qcow2"), false),
                                "virtio"),
                        tuple(
                                "sda",
                                new ForeignVm.ImageFile("/dev/vg/data", Optional.of("raw"), false),
                                "virtio-scsi"),
                        tuple(
                                "hda",
                                new ForeignVm.ImageFile("logs", Optional.of("raw"), false),
                                "IDE"),
                        tuple("sdb", new ForeignVm.ExternalDisk("rbd:vms/cache"), "SATA"));
    }

    @Test
    void treatsEncryptedDiskAsExternal() {
        var encryptedVm =
                parseSingleVm(LIBVIRT_XML.replace("<shareable/>", "<encryption format='luks'/>"));

        assertThat(encryptedVm.disks().get(1).location())
                .isEqualTo(new ForeignVm.ExternalDisk("/dev/vg/data"));
        assertThat(warnings(encryptedVm)).contains("sda is encrypted");
    }

    @Test
    void importsSingleVlanTagButNotTrunk() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::vlan)
                .containsExactly(tuple("br0", Optional.of(12)), tuple("wan", Optional.empty()));
        assertThat(warnings(vm)).contains("nic2 is a trunk for VLANs 13");
    }

    @Test
    void warnsAboutFeaturesThatAreNotImported() {
        assertThat(warnings(vm))
                .contains("USB", "network device", "'tools.iso'", "sda may be shared");
    }

    @Test
    void rejectsGuestsThatCannotRunOnX86Kvm() {
        assertThat(expectImportError(LIBVIRT_XML.replace("x86_64", "aarch64"))).contains("aarch64");
        assertThat(expectImportError(LIBVIRT_XML.replace(">hvm<", ">xen<")))
                .contains("paravirtualized");
        assertThat(expectImportError(LIBVIRT_XML.replace(">hvm<", ">exe<"))).contains("container");
    }

    @Test
    void rejectsUnknownDiskFormat() {
        assertThat(expectImportError(LIBVIRT_XML.replace("qcow2", "nbd"))).contains("format 'nbd'");
    }
}
