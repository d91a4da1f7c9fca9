package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.GIB;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static dev.belay.importer.SampleDescriptions.xvaDescription;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.importer.ForeignVm.Nic;
import dev.belay.importer.ForeignVm.XvaChunks;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests the parsing of XenServer exports (XVA). The argument of {@code xvaDescription} overrides
 * fields of the sample VM.
 */
class XvaReaderTest {
    private final ForeignVm vm = parseSingleVm(xvaDescription(Map.of()));

    @Test
    void readsVmAndSkipsSnapshots() {
        assertThat(vm.name()).contains("Files");
        assertThat(vm.cpus()).isEqualTo(2);
        assertThat(vm.memoryMiB()).isEqualTo(2048);
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
    }

    @Test
    void readsExportedTemplateAsVm() {
        assertThat(parseSingleVm(xvaDescription(Map.of("is_a_template", true)))).isEqualTo(vm);
    }

    @Test
    void listsBootableDiskFirstAndSkipsCds() {
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::location, Disk::sizeBytes)
                .containsExactly(
                        tuple("xvde", new XvaChunks("Ref:23"), Optional.of(3 * GIB)),
                        tuple("xvdc", new XvaChunks("Ref:21"), Optional.of(2 * GIB)),
                        tuple("xvdk", new XvaChunks("Ref:20"), Optional.of(GIB)));
    }

    @Test
    void sortsNicsByDeviceNumber() {
        assertThat(vm.nics())
                .extracting(Nic::network, Nic::mac)
                .containsExactly(
                        tuple("Pool network 0", Optional.of("6a:00:00:00:00:01")),
                        tuple("", Optional.empty()));
    }

    /** Viridian is Xen's name for the Hyper-V enlightenments. */
    @Test
    void infersWindowsFromViridianOnlyAsFallback() {
        var genericTemplate = Map.of("base_template_name", "Other install media");

        assertThat(vm.guestOs()).contains(GuestOs.WINDOWS);
        assertThat(parseSingleVm(xvaDescription(Map.of("guest_metrics", "Ref:2"))).guestOs())
                .contains(GuestOs.LINUX);
        assertThat(parseSingleVm(xvaDescription(Map.of("other_config", genericTemplate))).guestOs())
                .isEmpty();
    }

    @Test
    void warnsAboutFeaturesThatAreNotImported() {
        assertThat(warnings(parseSingleVm(xvaDescription(Map.of("power_state", "Suspended")))))
                .contains("'guest-tools.iso'", "xvdc may be shared", "Snapshots", "Saved memory")
                .contains("--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void rejectsParavirtualizedGuest() {
        assertThat(expectImportError(xvaDescription(Map.of("HVM_boot_policy", ""))))
                .contains("paravirtualized", "HVM");
        assertThat(expectImportError(xvaDescription(Map.of("domain_type", "pv_in_pvh"))))
                .contains("paravirtualized");
    }

    @Test
    void rejectsDiskReferenceThatIsUnknownOrContainsPath() {
        assertThat(expectImportError(xvaDescription(Map.of("VBDs", List.of("Ref:99")))))
                .contains("VBD 'Ref:99'");
        assertThat(expectImportError(xvaDescription(Map.of("VBDs", List.of("Ref:14")))))
                .contains("'../Ref:24'");
    }
}
