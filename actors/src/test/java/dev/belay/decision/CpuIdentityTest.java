package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import dev.belay.model.spec.CpuLevel;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CpuIdentityTest {
    private static final String MODEL = "Skylake-Server";
    private static final CpuIdentity INTEL_CPU = intel(2400000, "hle");

    private static CpuIdentity intel(long tscKhz, String... missingFeatures) {
        return new CpuIdentity(MODEL, "GenuineIntel", List.of(missingFeatures), tscKhz);
    }

    private static CpuIdentity amd(String model, Optional<CpuLevel> level, String featureHash) {
        return new CpuIdentity(
                model, "AuthenticAMD", List.of(), 0, level, featureHash, List.of(), false);
    }

    private static Optional<String> incompatibilityWithIntel(CpuIdentity cpu) {
        return cpu.incompatibilityWith(INTEL_CPU, new ServerName("alpha"));
    }

    @Test
    void describesEachIncompatibility() {
        assertThat(
                        incompatibilityWithIntel(
                                        new CpuIdentity(
                                                MODEL, "AuthenticAMD", List.of("hle"), 2400000))
                                .orElseThrow())
                .contains("AuthenticAMD but alpha has GenuineIntel");
        assertThat(incompatibilityWithIntel(intel(2400000, "avx512f", "hle")).orElseThrow())
                .contains("avx512f")
                .doesNotContain("hle");
        assertThat(incompatibilityWithIntel(intel(2400000)).orElseThrow()).contains("hle");
        assertThat(incompatibilityWithIntel(intel(2400601, "hle")).orElseThrow())
                .contains("2400601 kHz", "tsc-frequency");
    }

    private static Optional<QemuInfo> amdServer(
            String model, Optional<CpuLevel> level, String featureHash) {
        return Optional.of(
                new QemuInfo(
                        "11.1.4", "pc", "kvm", amd(model, level, featureHash), Optional.empty()));
    }

    @Test
    void commonLevelIsLowestLevelOrEmptyForCustomModel() {
        var v3 = amdServer("default", Optional.of(CpuLevel.V3), "1");
        var v2 = amdServer("default", Optional.of(CpuLevel.V2), "2");

        assertThat(CpuIdentity.commonLevel(List.of(v3, v3))).contains(CpuLevel.V3);
        assertThat(CpuIdentity.commonLevel(List.of(v2, v3))).contains(CpuLevel.V2);
        assertThat(CpuIdentity.commonLevel(List.of(v3, Optional.empty()))).contains(CpuLevel.V2);
        assertThat(
                        CpuIdentity.commonLevel(
                                List.of(v3, amdServer("default", Optional.empty(), "3"))))
                .isEmpty();
        assertThat(
                        CpuIdentity.commonLevel(
                                List.of(v3, amdServer("EPYC", Optional.of(CpuLevel.V3), "1"))))
                .isEmpty();
    }

    @Test
    void serverCpuModelsAreIgnoredWhenVmSpecifiesItsOwn() {
        var alpha = new ServerName("alpha");
        var v3Cpu = amd("EPYC", Optional.of(CpuLevel.V3), "1");
        var v2Cpu = amd("default", Optional.of(CpuLevel.V2), "2");

        assertThat(v2Cpu.incompatibilityWith(v3Cpu, alpha, "x86-64-v2")).isEmpty();
        assertThat(v2Cpu.incompatibilityWith(v3Cpu, alpha, "x86-64-v3").orElseThrow())
                .contains("x86-64-v3");
        assertThat(v3Cpu.incompatibilityWith(v2Cpu, alpha, "host").orElseThrow())
                .contains("identical CPUs");
        assertThat(INTEL_CPU.incompatibilityWith(v3Cpu, alpha, "x86-64-v2").orElseThrow())
                .contains("vendor");
    }

    @Test
    void ignoresTscCalibrationNoise() {
        assertThat(incompatibilityWithIntel(intel(2400600, "hle"))).isEmpty();
    }

    @Test
    void comparesOnlyModelWhenNodeReportsNoDetails() {
        assertThat(incompatibilityWithIntel(CpuIdentity.ofModel(MODEL))).isEmpty();
        assertThat(incompatibilityWithIntel(CpuIdentity.ofModel("EPYC")).orElseThrow())
                .contains("model EPYC");
    }
}
