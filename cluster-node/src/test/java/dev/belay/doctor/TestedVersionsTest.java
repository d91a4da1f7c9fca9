package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;

class TestedVersionsTest {
    @Test
    void laterPatchReleasesCauseNoWarning() {
        assertThat(
                        TestedVersions.judge(
                                Optional.of(TestedVersions.tested("qemu") + "9"),
                                Runtime.Version.parse(TestedVersions.tested("jdk") + "9")))
                .isEmpty();
    }

    @Test
    void otherReleasesCauseAWarningButNoError() {
        assertThat(TestedVersions.judge(Optional.of("11.10.0"), Runtime.Version.parse("99")))
                .allMatch(finding -> finding.verdict() == Finding.Verdict.POOR)
                .satisfiesExactly(
                        qemu -> assertThat(qemu.fact()).contains("QEMU 11.10.0"),
                        java -> assertThat(java.fact()).contains("Java 99"));
    }
}
