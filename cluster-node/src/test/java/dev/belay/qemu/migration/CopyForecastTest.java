package dev.belay.qemu.migration;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CopyForecastTest {
    private static final long GIB = 1L << 30;
    private static final double GIGABIT = 125e6;

    @Test
    void downtimeLimitGrowsWithEachPassUpToMaximum() {
        assertThat(CopyForecast.pauseLimitMillis(0)).isEqualTo(20);
        assertThat(IntStream.range(0, 100).map(CopyForecast::pauseLimitMillis).boxed()).isSorted();
        assertThat(CopyForecast.pauseLimitMillis(100)).isEqualTo(2_000);
    }

    @ParameterizedTest
    @CsvSource({"0, false, 50", "50e6, false, 50", "312.5e6, true, 90", "50e9, true, 99"})
    void throttleLeavesTheGuestAQuarterOfTheLink(double writeRate, boolean isNeeded, int throttle) {
        var forecast = new CopyForecast(writeRate, GIGABIT, 99);
        assertThat(forecast.needsThrottle()).isEqualTo(isNeeded);
        assertThat(forecast.throttle()).isEqualTo(throttle);
    }

    @ParameterizedTest
    @CsvSource({"1", "64", "1024"})
    void throttledCopySendsLessThanFourTimesTheMemory(long gib) {
        long resent =
                new CopyForecast(2.5 * GIGABIT, GIGABIT, 99).bytesAfter(1, gib * GIB).orElseThrow();
        assertThat(resent).isBetween(2 * gib * GIB, 3 * gib * GIB);
    }

    @Test
    void copyNeverEndsIfTheGuestMustNotBeSlowedEnough() {
        assertThat(new CopyForecast(2.5 * GIGABIT, GIGABIT, 0).bytesAfter(1, GIB)).isEmpty();
        assertThat(new CopyForecast(2.5 * GIGABIT, GIGABIT, 50).bytesAfter(1, GIB)).isEmpty();
    }
}
