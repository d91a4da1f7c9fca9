package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.GIB;
import static dev.belay.importer.SampleDescriptions.PROXMOX_CONFIG;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.importer.ForeignVm.Nic;
import dev.belay.importer.ForeignVm.ProxmoxVolume;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.NicModel;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ProxmoxReaderTest {
    private final ForeignVm vm = parseSingleVm(PROXMOX_CONFIG);

    @Test
    void readsCurrentSettingsAndIgnoresSnapshots() {
        assertThat(vm.cpus()).isEqualTo(6);
        assertThat(vm.memoryMiB()).isEqualTo(3072);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.guestAgent()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void usesProxmoxDefaultsForMissingSettings() {
        var minimalVm = parseSingleVm("scsi0: tank:a\n");

        assertThat(minimalVm.cpus()).isEqualTo(1);
        assertThat(minimalVm.memoryMiB()).isEqualTo(512);
        assertThat(minimalVm.name()).isEmpty();
        assertThat(minimalVm.guestOs()).isEmpty();
        assertThat(minimalVm.disks()).extracting(Disk::controller).containsExactly("LSI");
    }

    @Test
    void listsDisksInBootOrder() {
        var device = new ForeignVm.ImageFile("/dev/disk/by-id/wwn-7", Optional.of("raw"), false);

        assertThat(vm.disks())
                .extracting(
                        Disk::id,
                        Disk::location,
                        Disk::virtio,
                        disk -> disk.sizeBytes().orElseThrow())
                .containsExactly(
                        tuple("sata1", new ProxmoxVolume("tank:vm-7-disk-1"), false, 3 * GIB / 2),
                        tuple("scsi2", new ProxmoxVolume("tank:vm-7-disk-0"), true, GIB / 2),
                        tuple("scsi10", device, true, 2048 * GIB));
    }

    @Test
    void honorsLegacyBootdiskSetting() {
        assertThat(parseSingleVm("boot: cdn\nbootdisk: virtio0\nide0: a:b\nvirtio0: a:c\n").disks())
                .extracting(Disk::id)
                .containsExactly("virtio0", "ide0");
    }

    @Test
    void readsNicsWithVlanTags() {
        assertThat(vm.nics())
                .extracting(Nic::network, nic -> nic.mac().orElseThrow(), Nic::model, Nic::vlan)
                .containsExactly(
                        tuple("vmbr1", "bc:24:11:00:00:07", NicModel.VIRTIO, Optional.of(30)),
                        tuple("vmbr0", "bc:24:11:00:00:08", NicModel.E1000, Optional.empty()));
    }

    @Test
    void warnsAboutFeaturesThatAreNotImported() {
        assertThat(warnings(vm))
                .contains("'rescue.iso'", "cloud-init", "0000:03:00.0", "Snapshots", "VLANs 5, 6")
                .doesNotContain("USB");
    }

    @Test
    void rejectsOutOfRangeNumbers() {
        assertThat(expectImportError(PROXMOX_CONFIG.replace("tag=30", "tag=4095")))
                .contains("VLAN ID", "4095");
        assertThat(expectImportError(PROXMOX_CONFIG.replace("2T", "99999999999T")))
                .contains("disk size");
        assertThat(expectImportError(PROXMOX_CONFIG.replace("cores: 3", "cores: 9999999999")))
                .contains("CPU count");
    }

    @Test
    void rejectsContainer() {
        assertThat(expectImportError("arch: amd64\nmemory: 512\nrootfs: tank:a\n"))
                .contains("container");
    }

    @Test
    void warnsAboutUnusedDisksFirewallRulesAndNotes() {
        assertThat(
                        String.join(
                                " ",
                                parseSingleVm(
                                                "#Mail\nunused0: a:b\nnet0: virtio,bridge=vmbr0,firewall=1\n")
                                        .warnings()))
                .contains("Unused", "Notes", "firewall rules of nic1");
    }
}
