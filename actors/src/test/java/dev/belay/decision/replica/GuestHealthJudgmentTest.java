package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.HealthCheck;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class GuestHealthJudgmentTest {
    private static final HealthCheck CHECK =
            new HealthCheck(
                    HealthCheck.Type.TCP, Optional.of(80), Optional.empty(), 20, 60, true, 2);
    private static final GuestHealth.Probe FAILED = new GuestHealth.Failed("silent", true);

    /** Each letter is a probe ten seconds after the previous one, or a reset (r). */
    private static String verdict(GuestHealth start, String probes) {
        var health = start;
        for (var letter : probes.split("", -1)) {
            health =
                    switch (letter) {
                        case "" -> health;
                        case "r" -> health.afterReset();
                        default ->
                                health.after(
                                        CHECK,
                                        Map.of(
                                                        "p",
                                                        new GuestHealth.Passed(),
                                                        "e",
                                                        new GuestHealth.Excused(),
                                                        "f",
                                                        FAILED,
                                                        "n",
                                                        new GuestHealth.Failed("no route", false))
                                                .getOrDefault(letter, FAILED),
                                        Duration.ofSeconds(10));
                    };
        }
        return health.problem()
                .map(problem -> CHECK.isHang(problem.verdict().orElseThrow()) ? "hung" : "doubtful")
                .orElse("healthy");
    }

    @Test
    void onlyUninterruptedFailuresBeyondTheGracePeriodCount() {
        Map.of(
                        "fffff",
                        "healthy",
                        "ffffff",
                        "hung",
                        "pf",
                        "healthy",
                        "pff",
                        "hung",
                        "pfefefef",
                        "healthy",
                        "pffp",
                        "healthy",
                        "pfrfffff",
                        "healthy",
                        "ffrffrff",
                        "hung",
                        "pnn",
                        "doubtful",
                        "pffef",
                        "doubtful")
                .forEach((probes, expected) ->
                        assertThat(verdict(GuestHealth.BOOTING, probes))
                                .as(probes)
                                .isEqualTo(expected));
    }

    @Test
    void checkOnARunningGuestMustPassOnceBeforeItCanRestart() {
        assertThat(verdict(GuestHealth.UNPROVEN, "ffffffff")).isEqualTo("doubtful");
        assertThat(verdict(GuestHealth.UNPROVEN, "ffpff")).isEqualTo("hung");
    }

    @Test
    void stalledServerCountsNoTime() {
        assertThat(GuestHealth.BOOTING.after(CHECK, FAILED, Duration.ofHours(1)).problem())
                .isEmpty();
    }
}
