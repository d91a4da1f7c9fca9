package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.DisarmPeriod;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;

/**
 * During a disarm period, automatic failover is suspended. The period's end must be displayed
 * correctly even if the node that recorded the period has a skewed clock.
 */
class DisarmCountdownTest {
    private static final Instant NOW = Instant.parse("2026-11-01T12:00:00Z");
    private static final Duration DISARM_DURATION = Duration.ofMinutes(5);

    /** The countdown identifies each disarm period by a number. These tests always use 1. */
    private final DisarmCountdown countdown =
            new DisarmCountdown(InstantSource.fixed(NOW), () -> 0);

    private static DisarmPeriod periodStartingAt(Instant at) {
        return new DisarmPeriod(at, DISARM_DURATION, "ada", "new switch");
    }

    @Test
    void convertsSkewedTimeToLocalClockConsistently() {
        var skewedPeriod = periodStartingAt(NOW.minus(Duration.ofDays(375)));
        countdown.start(1, DISARM_DURATION);

        var converted = countdown.toLocalClock(1, skewedPeriod);

        assertThat(Duration.between(NOW.plus(DISARM_DURATION), converted.until()).abs())
                .isLessThanOrEqualTo(Duration.ofMinutes(1));
        assertThat(countdown.toLocalClock(1, skewedPeriod)).isEqualTo(converted);
    }

    @Test
    void leavesPeriodUnchangedWhenClocksAgree() {
        countdown.start(1, DISARM_DURATION);

        assertThat(countdown.toLocalClock(1, periodStartingAt(NOW)))
                .isEqualTo(periodStartingAt(NOW));
    }

    @Test
    void leavesPeriodUnchangedWhenNoCountdownIsRunning() {
        var stored = periodStartingAt(NOW.minus(Duration.ofDays(375)));

        assertThat(countdown.toLocalClock(1, stored)).isEqualTo(stored);
    }
}
