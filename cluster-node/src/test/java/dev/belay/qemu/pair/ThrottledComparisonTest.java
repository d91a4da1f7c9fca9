package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ThrottledComparisonTest {
    @ParameterizedTest
    @CsvSource({"16, 250, 16", "16, 1000, 4", "16, 0, 32", "512, 1, 512", "1, 60000, 1"})
    void sliceApproachesQuarterOfASecondWithinItsLimits(
            long mebibytes, long millis, long expected) {
        assertThat(ThrottledComparison.nextSliceBytes(mebibytes << 20, Duration.ofMillis(millis)))
                .isEqualTo(expected << 20);
    }
}
