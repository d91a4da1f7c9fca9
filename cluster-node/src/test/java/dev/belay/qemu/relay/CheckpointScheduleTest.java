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

    /** Returns how long the guest may run after a checkpoint of 400 ms of its work. */
    private long runAfter(long bytes, long sendMillis, long backlogMillis) {
        long pausedAt = 400 * MILLISECOND;
        long resumedAt = pausedAt + sendMillis * MILLISECOND;
        schedule.onLockstepStarted(0);
        schedule.onStateSent(pausedAt, resumedAt, bytes, backlogMillis * MILLISECOND);
        schedule.onPrimaryResumed(pausedAt, resumedAt);
        schedule.onCheckpointCompleted(pausedAt, resumedAt);
        return (schedule.nextCheckpointAt(OutputComparison.NEVER) - resumedAt) / MILLISECOND;
    }

    @Test
    void guestThatOutrunsTheLinkRunsOnlyAsLongAsCanBeSentInAThirdOfTheInterval() {
        assertThat(runAfter(125_000_000, 1000, 900)).isEqualTo(53);
        assertThat(schedule.mayResumeEarly()).isFalse();
    }

    @Test
    void largeIdleGuestIsNotPaced() {
        assertThat(runAfter(200_000, 300, 0)).isEqualTo(300);
        assertThat(schedule.mayResumeEarly()).isTrue();
    }

    @Test
    void bufferHoldsWhatTheLinkCarriesInASixthOfTheInterval() {
        assertThat(schedule.bufferBytes(0, 0)).isEqualTo(4 << 20);
        assertThat(schedule.bufferBytes(120_000_000, 1000 * MILLISECOND))
                .isBetween(7_999_000L, 8_000_000L);
        assertThat(schedule.bufferBytes(120_000_000, 10 * MILLISECOND)).isEqualTo(64 << 20);
    }
}
