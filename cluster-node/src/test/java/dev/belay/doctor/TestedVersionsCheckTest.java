package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;

class TestedVersionsCheckTest {
    /** Appending "9" to a tested version raises its patch number. */
    @Test
    void laterPatchReleasesCauseNoWarning() {
        assertThat(
                        TestedVersionsCheck.evaluate(
                                Optional.of(TestedVersionsCheck.testedVersion("qemu") + "9"),
                                Runtime.Version.parse(
                                        TestedVersionsCheck.testedVersion("jdk") + "9")))
                .isEmpty();
    }

    @Test
    void untestedReleasesCauseOnlyWarnings() {
        assertThat(
                        TestedVersionsCheck.evaluate(
                                Optional.of("11.10.0"), Runtime.Version.parse("99")))
                .allMatch(finding -> finding.verdict() == Finding.Verdict.POOR)
                .satisfiesExactly(
                        qemu -> assertThat(qemu.description()).contains("QEMU 11.10.0"),
                        java -> assertThat(java.description()).contains("Java 99"));
    }
}
