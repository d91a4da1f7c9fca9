package dev.belay.qemu.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class CheckpointScheduleTest {
    private static final long MILLISECOND = 1_000_000;

    private final CheckpointSchedule schedule =
            new CheckpointSchedule(Duration.ofMillis(100), Duration.ofMillis(400));

    @Test
    void idleGuestGetsPeriodicCheckpoints() {
        schedule.onLockstepStarted(0);
        assertThat(schedule.nextCheckpointAt(OutputComparison.NEVER)).isEqualTo(100 * MILLISECOND);
        schedule.onCheckpointCompleted(100 * MILLISECOND, 130 * MILLISECOND);
        assertThat(schedule.nextCheckpointAt(OutputComparison.NEVER)).isEqualTo(500 * MILLISECOND);
    }

    @Test
    void guestIsPausedAtMostHalfOfTheTime() {
        schedule.onPrimaryResumed(0, 300 * MILLISECOND);
        schedule.onCheckpointCompleted(0, 320 * MILLISECOND);
        assertThat(schedule.nextCheckpointAt(0)).isEqualTo(600 * MILLISECOND);
    }

    @Test
    void longStallIsNotRepeated() {
        schedule.onPrimaryResumed(0, 9000 * MILLISECOND);
        assertThat(schedule.nextCheckpointAt(0)).isEqualTo(10_000 * MILLISECOND);
    }
}
