package dev.belay.qemu.migration;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemoryCopyTest {
    @Test
    void downtimeLimitGrowsWithEachPassUpToMaximum() {
        assertThat(MemoryCopy.downtimeLimitMillis(0)).isEqualTo(20);
        assertThat(IntStream.range(0, 100).map(MemoryCopy::downtimeLimitMillis).boxed()).isSorted();
        assertThat(MemoryCopy.downtimeLimitMillis(100)).isEqualTo(2_000);
    }
}
