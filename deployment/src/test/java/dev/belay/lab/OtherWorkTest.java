package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.belay.lab.OtherWork.Ticks;
import org.junit.jupiter.api.Test;

class OtherWorkTest {
    private static final String BEFORE =
            """
            cpu  1000 10 500 8000 200 0 50 40 300 0
            cpu0 500 5 250 4000 100 0 25 20 150 0
            """;
    private static final String AFTER =
            """
            cpu  1100 10 540 8030 210 0 50 60 390 0
            cpu0 550 5 270 4015 105 0 25 30 195 0
            """;

    @Test
    void whatGuestsUsedIsCountedOnceAndWhatWaitedForADiskIsIdle() {
        assertThat(Ticks.of(AFTER).busySince(Ticks.of(BEFORE))).isCloseTo(0.8, within(0.001));
    }

    @Test
    void onlyMuchWorkOfOthersIsTold() {
        assertThat(OtherWork.told(0.9, 2)).isEmpty();
        assertThat(OtherWork.told(1.64, 2))
                .hasValueSatisfying(text -> assertThat(text).contains("1.6", "2 CPUs"));
    }
}
