package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.PauseWatch.Look;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PauseWatchTest {
    private static final long MILLI = 1_000_000;

    @ParameterizedTest
    @CsvSource({
        // Two looks as ever: within a second, and over its end.
        "0, 50, false",
        "1, 50, false",
        // This process had no processor for a while, but the machine ran on.
        "8, 7500, false",
        "3, 50, true",
        "12, 50, true",
        // The clock was set back.
        "-3600, 50, false",
    })
    void aMachineStoodStillIfItsOwnClockWentOnAlone(long seconds, long millis, boolean stood) {
        var now = new Look(millis * MILLI, 100 + seconds, millis * MILLI);
        assertThat(new Look(0, 100, 0).stoodUntil(now) > 0).isEqualTo(stood);
    }

    @Test
    void aWaitBetweenTheTwoClocksIsNoStandstill() {
        var late = new Look(50 * MILLI, 103, 3050 * MILLI);
        assertThat(new Look(0, 100, 0).stoodUntil(late)).isNegative();
        assertThat(late.stoodUntil(new Look(3100 * MILLI, 103, 3100 * MILLI))).isNegative();
        var early = new Look(50 * MILLI, 100, 3050 * MILLI);
        assertThat(early.stoodUntil(new Look(3100 * MILLI, 103, 3100 * MILLI))).isNegative();
    }
}
