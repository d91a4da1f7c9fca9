package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class WatchdogHealthTest {
    private static final HealthCheck CHECK =
            new HealthCheck(
                    HealthCheck.Type.WATCHDOG, Optional.empty(), Optional.empty(), 20, 60, true, 2);

    /** Each character is a probe: quiet (.), excused (e), late (l) or with an expiry (x). */
    private static Optional<GuestProblem> problem(WatchdogHealth start, String probes) {
        var health = start;
        for (int probe : probes.chars().toArray()) {
            health =
                    health.after(
                            CHECK,
                            probe == 'x',
                            probe == 'e',
                            Duration.ofSeconds(probe == 'l' ? 30 : 5));
        }
        return health.problem(CHECK);
    }

    private static HealthVerdict verdict(WatchdogHealth start, String probes) {
        return problem(start, probes).flatMap(GuestProblem::verdict).orElseThrow();
    }

    private static void assertExcused(WatchdogHealth start, String probes) {
        var problem = problem(start, probes).orElseThrow();
        assertThat(problem.description()).contains("around a pause");
        assertThat(problem.verdict()).isEmpty();
    }

    @Test
    void expiryIsAHangUnlessItFollowsAnExcuseWithinTheTimeout() {
        assertThat(problem(WatchdogHealth.STARTED, "..e.l")).isEmpty();
        assertThat(verdict(WatchdogHealth.STARTED, "x")).matches(CHECK::isHang);
        assertThat(verdict(WatchdogHealth.STARTED, "e...x")).matches(CHECK::isHang);
        assertExcused(WatchdogHealth.STARTED, "e..x");
        assertExcused(WatchdogHealth.STARTED, "l..x");
        assertExcused(WatchdogHealth.UNPROVEN, "..x");
    }

    @Test
    void expiryJustifiesARestartForOnlyAMinute() {
        assertThat(verdict(WatchdogHealth.STARTED, "x" + ".".repeat(12))).matches(CHECK::isHang);
        assertThat(verdict(WatchdogHealth.STARTED, "x" + ".".repeat(13)))
                .matches(verdict -> !CHECK.isHang(verdict));
    }
}
