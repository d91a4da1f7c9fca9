package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.belay.lab.BackgroundLoad.Ticks;
import org.junit.jupiter.api.Test;

class BackgroundLoadTest {
    private static final String PROC_STAT_BEFORE =
            """
            cpu  1000 10 500 8000 200 0 50 40 300 0
            cpu0 500 5 250 4000 100 0 25 20 150 0
            """;
    private static final String PROC_STAT_AFTER =
            """
            cpu  1100 10 540 8030 210 0 50 60 390 0
            cpu0 550 5 270 4015 105 0 25 30 195 0
            """;

    @Test
    void countsGuestTimeOnceAndIowaitAsIdle() {
        assertThat(Ticks.of(PROC_STAT_AFTER).utilizationSince(Ticks.of(PROC_STAT_BEFORE)))
                .isCloseTo(0.8, within(0.001));
    }

    @Test
    void warnsOnlyWhenLoadIsHigh() {
        assertThat(BackgroundLoad.warningFor(0.9, 2)).isEmpty();
        assertThat(BackgroundLoad.warningFor(1.64, 2))
                .hasValueSatisfying(text -> assertThat(text).contains("1.6", "2 CPUs"));
    }
}
