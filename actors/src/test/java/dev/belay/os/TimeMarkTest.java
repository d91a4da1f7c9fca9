package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class TimeMarkTest {
    private static final Duration HOUR = Duration.ofHours(1);

    @Test
    void futureMarkHasTimeRemaining() {
        var mark = TimeMark.after(HOUR);
        assertThat(mark.hasPassed()).isFalse();
        assertThat(mark.isOlderThan(Duration.ZERO)).isFalse();
        assertThat(mark.remaining()).isBetween(HOUR.minusMinutes(10), HOUR);
    }

    @Test
    void pastMarkHasElapsedTimeAndNoRemainingTime() {
        var mark = TimeMark.after(HOUR.negated());
        assertThat(mark.hasPassed()).isTrue();
        assertThat(mark.remaining()).isZero();
        assertThat(mark.elapsed()).isBetween(HOUR, HOUR.plusMinutes(10));
        assertThat(mark.isOlderThan(HOUR.minusMinutes(10))).isTrue();
        assertThat(mark.isOlderThan(HOUR.plusMinutes(10))).isFalse();
    }

    @Test
    void currentMarkHasAlreadyPassed() {
        assertThat(TimeMark.now().hasPassed()).isTrue();
    }

    @Test
    void deadlineThatOverflowsTheClockHasNotPassed() {
        assertThat(TimeMark.after(Duration.ofNanos(Long.MAX_VALUE)).hasPassed()).isFalse();
    }
}
