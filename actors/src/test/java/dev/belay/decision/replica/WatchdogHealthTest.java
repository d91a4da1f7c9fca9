package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.HealthCheck;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class WatchdogHealthTest {
    private static final HealthCheck CHECK =
            new HealthCheck(
                    HealthCheck.Type.WATCHDOG, Optional.empty(), Optional.empty(), 20, 60, true, 2);

    /** Each character is a probe: quiet (.), excused (e), late (l) or with an expiry (x). */
    private static String problem(WatchdogHealth start, String probes) {
        var health = start;
        for (int probe : probes.chars().toArray()) {
            health =
                    health.after(
                            CHECK,
                            probe == 'x',
                            probe == 'e',
                            Duration.ofSeconds(probe == 'l' ? 30 : 5));
        }
        return health.problem(CHECK).orElse("");
    }

    @Test
    void expiryIsAHangUnlessItFollowsAnExcuseWithinTheTimeout() {
        assertThat(problem(WatchdogHealth.STARTED, "..e.l")).isEmpty();
        assertThat(problem(WatchdogHealth.STARTED, "x")).matches(CHECK::isHang);
        assertThat(problem(WatchdogHealth.STARTED, "e...x")).matches(CHECK::isHang);
        assertThat(problem(WatchdogHealth.STARTED, "e..x")).contains("around a pause");
        assertThat(problem(WatchdogHealth.STARTED, "l..x")).contains("around a pause");
        assertThat(problem(WatchdogHealth.UNPROVEN, "..x")).contains("around a pause");
    }

    @Test
    void expiryJustifiesARestartForOnlyAMinute() {
        assertThat(problem(WatchdogHealth.STARTED, "x" + ".".repeat(12))).matches(CHECK::isHang);
        assertThat(problem(WatchdogHealth.STARTED, "x" + ".".repeat(13)))
                .matches(HealthCheck::isFailure)
                .matches(text -> !CHECK.isHang(text));
    }
}
