package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.CpuLevel;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CpuIdentityTest {
    private static final String INTEL_CPU =
            "Skylake-Server; vendor GenuineIntel; missing hle; TSC 2400000 kHz";

    private static Optional<String> incompatibilityWithIntel(String cpuText) {
        return CpuIdentity.parse(cpuText)
                .incompatibilityWith(CpuIdentity.parse(INTEL_CPU), new ServerName("alpha"));
    }

    @Test
    void describesEachIncompatibility() {
        assertThat(
                        incompatibilityWithIntel(INTEL_CPU.replace("GenuineIntel", "AuthenticAMD"))
                                .orElseThrow())
                .contains("AuthenticAMD but alpha has GenuineIntel");
        assertThat(incompatibilityWithIntel(INTEL_CPU.replace("hle", "avx512f hle")).orElseThrow())
                .contains("avx512f")
                .doesNotContain("hle");
        assertThat(incompatibilityWithIntel(INTEL_CPU.replace("; missing hle", "")).orElseThrow())
                .contains("hle");
        assertThat(incompatibilityWithIntel(INTEL_CPU.replace("2400000", "2400601")).orElseThrow())
                .contains("2400601 kHz", "tsc-frequency");
    }

    private static Optional<QemuInfo> amdServer(String model, String cpuDetails) {
        return Optional.of(
                new QemuInfo(
                        "11.1.4",
                        "pc",
                        "kvm",
                        model + "; vendor AuthenticAMD" + cpuDetails,
                        Optional.empty()));
    }

    @Test
    void commonLevelIsLowestLevelOrEmptyForCustomModel() {
        var v3 = amdServer("default", "; level x86-64-v3; host 1");
        var v2 = amdServer("default", "; level x86-64-v2; host 2");

        assertThat(CpuIdentity.commonLevel(List.of(v3, v3))).contains(CpuLevel.V3);
        assertThat(CpuIdentity.commonLevel(List.of(v2, v3))).contains(CpuLevel.V2);
        assertThat(CpuIdentity.commonLevel(List.of(v3, Optional.empty()))).contains(CpuLevel.V2);
        assertThat(CpuIdentity.commonLevel(List.of(v3, amdServer("default", "; host 3"))))
                .isEmpty();
        assertThat(
                        CpuIdentity.commonLevel(
                                List.of(v3, amdServer("EPYC", "; level x86-64-v3; host 1"))))
                .isEmpty();
    }

    @Test
    void serverCpuModelsAreIgnoredWhenVmSpecifiesItsOwn() {
        var alpha = new ServerName("alpha");
        var v3Cpu = CpuIdentity.parse("EPYC; vendor AuthenticAMD; level x86-64-v3; host 1");
        var v2Cpu = CpuIdentity.parse("default; vendor AuthenticAMD; level x86-64-v2; host 2");

        assertThat(CpuIdentity.parse(v3Cpu.text())).isEqualTo(v3Cpu);
        assertThat(v2Cpu.incompatibilityWith(v3Cpu, alpha, "x86-64-v2")).isEmpty();
        assertThat(v2Cpu.incompatibilityWith(v3Cpu, alpha, "x86-64-v3").orElseThrow())
                .contains("x86-64-v3");
        assertThat(v3Cpu.incompatibilityWith(v2Cpu, alpha, "host").orElseThrow())
                .contains("identical CPUs");
        assertThat(
                        CpuIdentity.parse(INTEL_CPU)
                                .incompatibilityWith(v3Cpu, alpha, "x86-64-v2")
                                .orElseThrow())
                .contains("vendor");
    }

    @Test
    void ignoresTscCalibrationNoise() {
        assertThat(incompatibilityWithIntel(INTEL_CPU.replace("2400000", "2400600"))).isEmpty();
    }

    @Test
    void comparesOnlyModelWhenNodeReportsNoDetails() {
        assertThat(incompatibilityWithIntel("Skylake-Server")).isEmpty();
        assertThat(incompatibilityWithIntel("EPYC").orElseThrow()).contains("model EPYC");
    }

    @Test
    void parsesCompleteAndTruncatedText() {
        var random = new Random(47);
        var models = List.of("default", "host (Xeon(R) @ 2.40GHz)", "a; vendor b", "max,-sse4.1");
        for (int run = 0; run < 1000; run++) {
            var cpu =
                    new CpuIdentity(
                                    models.get(random.nextInt(models.size())),
                                    random.nextBoolean() ? "AuthenticAMD" : "  Shanghai  ",
                                    random.ints(random.nextInt(4), 0, 50)
                                            .mapToObj(n -> "f-" + n)
                                            .toList(),
                                    random.nextBoolean() ? 0 : random.nextInt(6_000_000))
                            .withCapabilities(
                                    CpuFlags.ALL.subList(0, random.nextInt(4)),
                                    random.nextBoolean());
            assertThat(CpuIdentity.parse(cpu.text())).isEqualTo(cpu);
            var truncated = cpu.text().substring(0, random.nextInt(cpu.text().length()));
            assertThat(truncated).startsWith(CpuIdentity.parse(truncated).model());
        }
    }
}
