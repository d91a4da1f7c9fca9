package dev.belay.foreign;

import static dev.belay.foreign.Samples.GIB;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static dev.belay.foreign.Samples.xva;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Chunks;
import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class XvaTest {
    private final ForeignVm vm = only(xva(Map.of()));

    @Test
    void theVmIsReadWithoutItsSnapshots() {
        assertThat(vm.name()).contains("Files");
        assertThat(vm.cpus()).isEqualTo(2);
        assertThat(vm.memoryMiB()).isEqualTo(2048);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void anExportedTemplateIsAVm() {
        assertThat(only(xva(Map.of("is_a_template", true)))).isEqualTo(vm);
    }

    @Test
    void theBootableDiskComesFirstAndCdsAreSkipped() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::origin, Disk::sizeBytes)
                .containsExactly(
                        tuple("xvde", new Chunks("Ref:23"), Optional.of(3 * GIB)),
                        tuple("xvdc", new Chunks("Ref:21"), Optional.of(2 * GIB)),
                        tuple("xvdk", new Chunks("Ref:20"), Optional.of(GIB)));
    }

    @Test
    void nicsComeInTheOrderOfTheirDevices() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::mac)
                .containsExactly(
                        tuple("Pool network 0", Optional.of("6a:00:00:00:00:01")),
                        tuple("", Optional.empty()));
    }

    @Test
    void viridianMeansWindowsUnlessSomethingContradictsIt() {
        var generic = Map.of("base_template_name", "Other install media");

        assertThat(vm.system()).contains(GuestSystem.WINDOWS);
        assertThat(only(xva(Map.of("guest_metrics", "Ref:2"))).system())
                .contains(GuestSystem.LINUX);
        assertThat(only(xva(Map.of("other_config", generic))).system()).isEmpty();
    }

    @Test
    void warningsSayWhatIsLeftBehind() {
        assertThat(warnings(only(xva(Map.of("power_state", "Suspended")))))
                .contains("'guest-tools.iso'", "xvdc may be shared", "Snapshots", "Saved memory")
                .contains("--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void aParavirtualizedGuestIsRefused() {
        assertThat(refusal(xva(Map.of("HVM_boot_policy", "")))).contains("paravirtualized", "HVM");
        assertThat(refusal(xva(Map.of("domain_type", "pv_in_pvh")))).contains("paravirtualized");
    }

    @Test
    void aMissingDiskOrAPathAsItsReferenceIsRefused() {
        assertThat(refusal(xva(Map.of("VBDs", List.of("Ref:99"))))).contains("VBD 'Ref:99'");
        assertThat(refusal(xva(Map.of("VBDs", List.of("Ref:14"))))).contains("'../Ref:24'");
    }
}
