package dev.belay.decision.vm.placement;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.model.VmName;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CommonCpuFlagsTest {
    private static final VmSpec VM =
            VmSpec.of(new VmName("web"), 64)
                    .withHardware(Hardware.UNSPECIFIED.withCpu(Optional.of("x86-64-v2")));
    private static final Optional<QemuInfo> NEW_INTEL =
            serverWithCpu("GenuineIntel", "pcid ssbd md-clear ibpb rdrand");
    private static final Optional<QemuInfo> OLD_INTEL =
            serverWithCpu("GenuineIntel", "pcid ssbd ibpb rdrand");
    private static final Optional<QemuInfo> AMD = serverWithCpu("AuthenticAMD", "ssbd ibpb");

    private static Optional<QemuInfo> serverWithCpu(String vendor, String flags) {
        var cpu =
                new CpuIdentity("default", vendor, List.of(), 0)
                        .withCapabilities(List.of((flags + " hv-ipi hv-stimer").split(" ")), false);
        return Optional.of(new QemuInfo("11.1.4", "pc", "kvm", cpu, Optional.empty()));
    }

    @Test
    void selectsVendorMitigationsSupportedByAllServers() {
        assertThat(new CommonCpuFlags(VM, List.of(NEW_INTEL, OLD_INTEL)).automaticFlags())
                .containsExactly("pcid", "ssbd");
        assertThat(new CommonCpuFlags(VM, List.of(AMD)).automaticFlags()).containsExactly("ibpb");
        assertThat(new CommonCpuFlags(VM, List.of(NEW_INTEL, AMD)).automaticFlags()).isEmpty();
    }

    @Test
    void warnsAndSelectsOnlyHyperVFlagsIfAnyServerCpuIsUnknown() {
        var windowsVm = VM.withGuestOs(GuestOs.WINDOWS);
        var servers = List.of(NEW_INTEL, Optional.<QemuInfo>empty());

        assertThat(new CommonCpuFlags(windowsVm, servers).automaticFlags())
                .containsExactly("hv-ipi", "hv-stimer");
        assertThat(new CommonCpuFlags(windowsVm, servers).missingMitigationsWarning()).isPresent();
        assertThat(
                        new CommonCpuFlags(windowsVm.withLevel(ProtectionLevel.SYSTEM), servers)
                                .automaticFlags())
                .containsExactly("hv-ipi");
    }

    @Test
    void restoreDropsFlagsThatNoServerSupports() {
        var backupSpec =
                VM.withHardware(
                        VM.hardware().withCpuFlagsAndDependencies(List.of("md-clear", "ssbd")));

        assertThat(new CommonCpuFlags(backupSpec, List.of(AMD)).restorableFlags())
                .containsExactly("ssbd");
    }

    @Test
    void selectsTlbFlushOnlyIfEveryServerIsKnownToBeIntel() {
        var windowsVm = VM.withGuestOs(GuestOs.WINDOWS);
        var intel = serverWithCpu("GenuineIntel", "hv-tlbflush");
        var amd = serverWithCpu("AuthenticAMD", "hv-tlbflush");

        assertThat(new CommonCpuFlags(windowsVm, List.of(intel, intel)).automaticFlags())
                .contains("hv-tlbflush");
        for (var other : List.of(amd, Optional.<QemuInfo>empty())) {
            assertThat(new CommonCpuFlags(windowsVm, List.of(intel, other)).automaticFlags())
                    .containsExactly("hv-ipi", "hv-stimer");
        }
    }
}
