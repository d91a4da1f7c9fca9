package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.replica.CheckpointDelayPolicy.Sample;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * A lockstep checkpoint pauses the guest to copy its state to the secondary. Checkpoints normally
 * occur at a fixed interval, called the delay. An early checkpoint indicates that the output of the
 * primary and the secondary has diverged.
 */
class CheckpointTrackerTest {
    private static final long NANOS_PER_MILLI = 1_000_000;

    private final CheckpointTracker tracker = new CheckpointTracker(Duration.ofMillis(400));

    private void simulateCheckpoint(long stoppedAtMillis, long pauseMillis) {
        tracker.onQmpEvent("STOP", stoppedAtMillis * NANOS_PER_MILLI);
        tracker.onQmpEvent("RESUME", (stoppedAtMillis + pauseMillis) * NANOS_PER_MILLI);
    }

    @Test
    void earlyCheckpointCountsAsDivergence() {
        simulateCheckpoint(1000, 20);
        simulateCheckpoint(1400, 30);
        simulateCheckpoint(1500, 40);
        simulateCheckpoint(1900, 50);
        assertThat(tracker.checkpointCount()).isEqualTo(4);
        assertThat(tracker.divergenceCount()).isEqualTo(1);
        assertThat(tracker.pausedMillis()).isEqualTo(140);
        assertThat(tracker.sampleSince(0)).isEqualTo(new Sample(4, 1, Duration.ofMillis(40)));
        assertThat(tracker.maxPauseMillisSince(0)).isEqualTo(50);
    }

    @Test
    void checkpointCausedByDelayChangeIsNotDivergence() {
        simulateCheckpoint(1000, 20);
        tracker.onDelayChanged(Duration.ofMillis(800));
        simulateCheckpoint(1100, 20);
        simulateCheckpoint(1900, 20);
        simulateCheckpoint(2300, 20);
        assertThat(tracker.divergenceCount()).isEqualTo(1);
    }

    @Test
    void sampleCoversOnlyCheckpointsSinceGivenTime() {
        simulateCheckpoint(1000, 20);
        simulateCheckpoint(1400, 90);
        assertThat(tracker.sampleSince(1300 * NANOS_PER_MILLI))
                .isEqualTo(new Sample(1, 0, Duration.ofMillis(90)));
        assertThat(tracker.sampleSince(2000 * NANOS_PER_MILLI))
                .isEqualTo(new Sample(0, 0, Duration.ZERO));
    }

    @Test
    void lateCheckpointIsOverdueUntilItStarts() {
        simulateCheckpoint(1000, 20);
        assertThat(tracker.isOverdue(1900 * NANOS_PER_MILLI)).isFalse();
        assertThat(tracker.isOverdue(1930 * NANOS_PER_MILLI)).isTrue();
        tracker.onQmpEvent("STOP", 1950 * NANOS_PER_MILLI);
        assertThat(tracker.isOverdue(9000 * NANOS_PER_MILLI)).isFalse();
    }

    @Test
    void resumeWithoutStopIsNotCounted() {
        tracker.onQmpEvent("RESUME", 5 * NANOS_PER_MILLI);
        assertThat(tracker.checkpointCount()).isZero();
    }
}
