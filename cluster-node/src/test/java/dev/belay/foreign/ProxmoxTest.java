package dev.belay.foreign;

import static dev.belay.foreign.Samples.GIB;
import static dev.belay.foreign.Samples.PROXMOX;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.foreign.ForeignVm.Volume;
import dev.belay.model.CardModel;
import dev.belay.model.Firmware;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ProxmoxTest {
    private final ForeignVm vm = only(PROXMOX);

    @Test
    void onlyTheCurrentSettingsAreRead() {
        assertThat(vm.cpus()).isEqualTo(6);
        assertThat(vm.memoryMiB()).isEqualTo(3072);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.guestAgent()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void missingSettingsHaveTheDefaultsOfProxmox() {
        var bare = only("scsi0: tank:a\n");

        assertThat(bare.cpus()).isEqualTo(1);
        assertThat(bare.memoryMiB()).isEqualTo(512);
        assertThat(bare.name()).isEmpty();
        assertThat(bare.system()).isEmpty();
        assertThat(bare.disks()).extracting(Disk::controller).containsExactly("LSI");
    }

    @Test
    void disksFollowTheBootOrderAndOnlyAbsolutePathsAreFiles() {
        var device = new ForeignVm.File("/dev/disk/by-id/wwn-7", Optional.of("raw"), false);

        assertThat(vm.disks())
                .extracting(
                        Disk::id,
                        Disk::origin,
                        Disk::virtio,
                        disk -> disk.sizeBytes().orElseThrow())
                .containsExactly(
                        tuple("sata1", new Volume("tank:vm-7-disk-1"), false, 3 * GIB / 2),
                        tuple("scsi2", new Volume("tank:vm-7-disk-0"), true, GIB / 2),
                        tuple("scsi10", device, true, 2048 * GIB));
    }

    @Test
    void theOlderBootdiskSettingIsUsed() {
        assertThat(only("boot: cdn\nbootdisk: virtio0\nide0: a:b\nvirtio0: a:c\n").disks())
                .extracting(Disk::id)
                .containsExactly("virtio0", "ide0");
    }

    @Test
    void aTagBecomesAVlan() {
        assertThat(vm.nics())
                .extracting(Nic::network, nic -> nic.mac().orElseThrow(), Nic::model, Nic::vlan)
                .containsExactly(
                        tuple("vmbr1", "bc:24:11:00:00:07", CardModel.VIRTIO, Optional.of(30)),
                        tuple("vmbr0", "bc:24:11:00:00:08", CardModel.E1000, Optional.empty()));
    }

    @Test
    void warningsSayWhatIsLeftBehind() {
        assertThat(warnings(vm))
                .contains("'rescue.iso'", "cloud-init", "0000:03:00.0", "Snapshots", "VLANs 5, 6")
                .doesNotContain("USB");
    }

    @Test
    void invalidNumbersAreRefused() {
        assertThat(refusal(PROXMOX.replace("tag=30", "tag=4095"))).contains("VLAN ID", "4095");
        assertThat(refusal(PROXMOX.replace("2T", "99999999999T"))).contains("disk size");
        assertThat(refusal(PROXMOX.replace("cores: 3", "cores: 9999999999"))).contains("CPU count");
    }

    @Test
    void aContainerIsRefused() {
        assertThat(refusal("arch: amd64\nmemory: 512\nrootfs: tank:a\n")).contains("container");
    }

    @Test
    void settingsThatStayBehindAreNamed() {
        assertThat(
                        String.join(
                                " ",
                                only("#Mail\nunused0: a:b\nnet0: virtio,bridge=vmbr0,firewall=1\n")
                                        .warnings()))
                .contains("Unused", "Notes", "firewall rules of nic1");
    }
}
