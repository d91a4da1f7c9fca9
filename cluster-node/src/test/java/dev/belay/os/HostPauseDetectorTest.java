package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.HostPauseDetector.ClockSample;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A {@code ClockSample} consists of three consecutive readings: the monotonic clock in nanoseconds,
 * the hardware clock in seconds, and the monotonic clock again.
 */
class HostPauseDetectorTest {
    private static final long NANOS_PER_MILLI = 1_000_000;

    @ParameterizedTest
    @CsvSource({
        // Normal polls: within the same second, and across a second boundary.
        "0, 50, false",
        "1, 50, false",
        // If both clocks advance together, the process was only delayed. If only the hardware clock
        // advances, the machine was paused.
        "8, 7500, false",
        "3, 50, true",
        "12, 50, true",
        // The hardware clock jumped backward.
        "-3600, 50, false",
    })
    void detectsPauseWhenOnlyHardwareClockAdvances(
            long hardwareSeconds, long monotonicMillis, boolean wasPaused) {
        var sample =
                new ClockSample(
                        monotonicMillis * NANOS_PER_MILLI,
                        100 + hardwareSeconds,
                        monotonicMillis * NANOS_PER_MILLI);
        assertThat(new ClockSample(0, 100, 0).minPausedNanosUntil(sample) > 0).isEqualTo(wasPaused);
    }

    @Test
    void delayBetweenClockReadsIsNotReportedAsPause() {
        var delayedBeforeHardwareRead =
                new ClockSample(50 * NANOS_PER_MILLI, 103, 3050 * NANOS_PER_MILLI);
        assertThat(new ClockSample(0, 100, 0).minPausedNanosUntil(delayedBeforeHardwareRead))
                .isNegative();
        assertThat(
                        delayedBeforeHardwareRead.minPausedNanosUntil(
                                new ClockSample(
                                        3100 * NANOS_PER_MILLI, 103, 3100 * NANOS_PER_MILLI)))
                .isNegative();
        var delayedAfterHardwareRead =
                new ClockSample(50 * NANOS_PER_MILLI, 100, 3050 * NANOS_PER_MILLI);
        assertThat(
                        delayedAfterHardwareRead.minPausedNanosUntil(
                                new ClockSample(
                                        3100 * NANOS_PER_MILLI, 103, 3100 * NANOS_PER_MILLI)))
                .isNegative();
    }
}
