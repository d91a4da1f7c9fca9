package dev.belay.cluster.lease;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class DurationHistogramTest {
    @Test
    void countsEachDurationInFirstMatchingBucket() {
        var histogram = new DurationHistogram();

        histogram.add(Duration.ofNanos(10));
        histogram.add(Duration.ofMillis(1));
        histogram.add(Duration.ofMillis(1).plusNanos(1));
        histogram.add(Duration.ofMinutes(1));

        var snapshot = histogram.snapshot();
        assertThat(snapshot.counts()).hasSize(snapshot.bounds().size() + 1).startsWith(2L, 1L, 0L);
        assertThat(snapshot.counts().getLast()).isEqualTo(1);
        assertThat(snapshot.sum()).isEqualTo(Duration.ofMillis(60_002).plusNanos(11));
    }
}
