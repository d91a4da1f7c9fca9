package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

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
                            random.ints(random.nextInt(4), 0, 50).mapToObj(n -> "f-" + n).toList(),
                            random.nextBoolean() ? 0 : random.nextInt(6_000_000));
            assertThat(CpuIdentity.parse(cpu.text())).isEqualTo(cpu);
            var cut = cpu.text().substring(0, random.nextInt(cpu.text().length()));
            assertThat(cut).startsWith(CpuIdentity.parse(cut).model());
        }
    }
}
