package dev.belay.decision.vm.fit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Qemu;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.Level;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CommonCpuFlagsTest {
    private static final VmSpec VM =
            VmSpec.of(new VmName("web"), 64)
                    .withHardware(Hardware.LEGACY.withCpu(Optional.of("x86-64-v2")));
    private static final Optional<Qemu> NEW =
            server("GenuineIntel", "pcid ssbd md-clear ibpb rdrand");
    private static final Optional<Qemu> OLD = server("GenuineIntel", "pcid ssbd ibpb rdrand");
    private static final Optional<Qemu> AMD = server("AuthenticAMD", "ssbd ibpb");

    private static Optional<Qemu> server(String vendor, String flags) {
        var cpu = "default; vendor %s; flags %s hv-ipi hv-stimer".formatted(vendor, flags);
        return Optional.of(new Qemu("11.1.4", "pc", "kvm", cpu, Optional.empty()));
    }

    @Test
    void aVmGetsTheVendorsMitigationsThatAllServersHave() {
        assertThat(new CommonCpuFlags(VM, List.of(NEW, OLD)).automatic())
                .containsExactly("pcid", "ssbd");
        assertThat(new CommonCpuFlags(VM, List.of(AMD)).automatic()).containsExactly("ibpb");
        assertThat(new CommonCpuFlags(VM, List.of(NEW, AMD)).automatic()).isEmpty();
    }

    @Test
    void whileAServerIsUnknownWindowsGetsOnlyEnlightenmentsAndAWarning() {
        var windows = VM.withSystem(GuestSystem.WINDOWS);
        var servers = List.of(NEW, Optional.<Qemu>empty());

        assertThat(new CommonCpuFlags(windows, servers).automatic())
                .containsExactly("hv-ipi", "hv-stimer");
        assertThat(new CommonCpuFlags(windows, servers).warning()).isPresent();
        assertThat(new CommonCpuFlags(windows.at(Level.SYSTEM), servers).automatic())
                .containsExactly("hv-ipi");
    }

    @Test
    void aRestoreDropsFlagsThatNoServerHas() {
        var saved = VM.withHardware(VM.hardware().withFlags(List.of("md-clear", "ssbd")));

        assertThat(new CommonCpuFlags(saved, List.of(AMD)).restorable()).containsExactly("ssbd");
    }
}
