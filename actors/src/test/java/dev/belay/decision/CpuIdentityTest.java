package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.CpuFlags;
import dev.belay.model.CpuLevel;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CpuIdentityTest {
    private static final String INTEL =
            "Skylake-Server; vendor GenuineIntel; missing hle; TSC 2400000 kHz";

    private static Optional<String> difference(String other) {
        return CpuIdentity.parse(other)
                .differenceFrom(CpuIdentity.parse(INTEL), new ServerName("alpha"));
    }

    @Test
    void eachDifferenceIsNamed() {
        assertThat(difference(INTEL.replace("GenuineIntel", "AuthenticAMD")).orElseThrow())
                .contains("AuthenticAMD but alpha has GenuineIntel");
        assertThat(difference(INTEL.replace("hle", "avx512f hle")).orElseThrow())
                .contains("avx512f")
                .doesNotContain("hle");
        assertThat(difference(INTEL.replace("; missing hle", "")).orElseThrow()).contains("hle");
        assertThat(difference(INTEL.replace("2400000", "2400601")).orElseThrow())
                .contains("2400601 kHz", "tsc-frequency");
    }

    private static Optional<Qemu> server(String model, String rest) {
        return Optional.of(
                new Qemu(
                        "11.1.4",
                        "pc",
                        "kvm",
                        model + "; vendor AuthenticAMD" + rest,
                        Optional.empty()));
    }

    @Test
    void aNewVmGetsTheHighestLevelOfAllServersUnlessOneHasAModel() {
        var v3 = server("default", "; level x86-64-v3; host 1");
        var v2 = server("default", "; level x86-64-v2; host 2");

        assertThat(CpuIdentity.commonLevel(List.of(v3, v3))).contains(CpuLevel.V3);
        assertThat(CpuIdentity.commonLevel(List.of(v2, v3))).contains(CpuLevel.V2);
        assertThat(CpuIdentity.commonLevel(List.of(v3, Optional.empty()))).contains(CpuLevel.V2);
        assertThat(CpuIdentity.commonLevel(List.of(v3, server("default", "; host 3")))).isEmpty();
        assertThat(
                        CpuIdentity.commonLevel(
                                List.of(v3, server("EPYC", "; level x86-64-v3; host 1"))))
                .isEmpty();
    }

    @Test
    void aVmWithItsOwnCpuIgnoresTheServersModels() {
        var alpha = new ServerName("alpha");
        var newer = CpuIdentity.parse("EPYC; vendor AuthenticAMD; level x86-64-v3; host 1");
        var older = CpuIdentity.parse("default; vendor AuthenticAMD; level x86-64-v2; host 2");

        assertThat(CpuIdentity.parse(newer.text())).isEqualTo(newer);
        assertThat(older.differenceFrom(newer, alpha, "x86-64-v2")).isEmpty();
        assertThat(older.differenceFrom(newer, alpha, "x86-64-v3").orElseThrow())
                .contains("x86-64-v3");
        assertThat(newer.differenceFrom(older, alpha, "host").orElseThrow())
                .contains("identical CPUs");
        assertThat(CpuIdentity.parse(INTEL).differenceFrom(newer, alpha, "x86-64-v2").orElseThrow())
                .contains("vendor");
    }

    @Test
    void calibrationNoiseIsNoDifference() {
        assertThat(difference(INTEL.replace("2400000", "2400600"))).isEmpty();
    }

    @Test
    void anOlderNodeIsComparedByItsModel() {
        assertThat(difference("Skylake-Server")).isEmpty();
        assertThat(difference("EPYC").orElseThrow()).contains("model EPYC");
    }

    @Test
    void textRoundTripsAndTruncatedTextParses() {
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
            var cut = cpu.text().substring(0, random.nextInt(cpu.text().length()));
            assertThat(cut).startsWith(CpuIdentity.parse(cut).model());
        }
    }
}
