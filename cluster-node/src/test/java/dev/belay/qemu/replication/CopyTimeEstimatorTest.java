package dev.belay.qemu.replication;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class CopyTimeEstimatorTest {
    private static final long MIB = 1 << 20;

    private final CopyTimeEstimator estimator = new CopyTimeEstimator();
    private Duration now = Duration.ofHours(5);
    private long copiedBytes;

    /** Advances the copy at a constant rate, and reports its progress every 100 ms. */
    private void simulateCopy(int seconds, long mibPerSecond, long totalMib) {
        for (int i = 0; i < 10 * seconds; i++) {
            estimator.recordProgress(copiedBytes, totalMib * MIB - copiedBytes, now);
            now = now.plusMillis(100);
            copiedBytes += mibPerSecond * MIB / 10;
        }
        estimator.recordProgress(copiedBytes, totalMib * MIB - copiedBytes, now);
    }

    @Test
    void estimateNeedsSeveralSecondsOfProgress() {
        simulateCopy(1, 100, 10_000);
        assertThat(estimator.remainingTime()).isEmpty();
        simulateCopy(3, 100, 10_000);
        assertThat(estimator.remainingTime()).contains(Duration.ofSeconds(96));
    }

    /**
     * The rate can change sharply, because empty regions of a disk are copied much faster than
     * data.
     */
    @Test
    void estimateUsesOnlyRecentRate() {
        simulateCopy(10, 1_000, 20_000);
        assertThat(estimator.remainingTime()).contains(Duration.ofSeconds(10));
        simulateCopy(30, 100, 20_000);
        assertThat(estimator.remainingTime().orElseThrow().toSeconds()).isEqualTo(70);
    }

    @Test
    void estimateResetsWhenByteCountRestartsAtZero() {
        simulateCopy(10, 100, 1_000);
        copiedBytes = 0;
        simulateCopy(5, 50, 1_000);
        assertThat(estimator.remainingTime()).contains(Duration.ofSeconds(15));
    }

    @Test
    void stalledCopyHasNoEstimate() {
        simulateCopy(10, 100, 10_000);
        simulateCopy(30, 0, 10_000);
        assertThat(estimator.remainingTime()).isEmpty();
    }
}
