package dev.belay.qemu.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CheckpointScheduleTest {
    private static final long MILLISECOND = 1_000_000;
    private static final long SENT_PER_MILLI = 100_000;

    private final CheckpointSchedule schedule =
            new CheckpointSchedule(Duration.ofMillis(100), Duration.ofMillis(400));

    private long resumedAt;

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
        resumedAt = pausedAt + sendMillis * MILLISECOND;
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

    private record Cycle(long runMillis, long pauseMillis) {}

    /** Simulates a sender that never fills the link, and returns the cycles after a warm-up. */
    private List<Cycle> cyclesWithoutBacklog(long fixedMillis, long dirtiedPerMilli) {
        var cycles = new ArrayList<Cycle>();
        if (resumedAt == 0) {
            schedule.onLockstepStarted(0);
        }
        for (int i = 0; i < 200; i++) {
            long pausedAt = schedule.nextCheckpointAt(OutputComparison.NEVER);
            long runMillis = (pausedAt - resumedAt) / MILLISECOND;
            long bytes = runMillis * dirtiedPerMilli;
            long pauseMillis = fixedMillis + bytes / SENT_PER_MILLI;
            resumedAt = pausedAt + pauseMillis * MILLISECOND;
            schedule.onStateSent(pausedAt, resumedAt, bytes, 0);
            schedule.onPrimaryResumed(pausedAt, resumedAt);
            schedule.onCheckpointCompleted(pausedAt, resumedAt);
            cycles.add(new Cycle(runMillis, pauseMillis));
        }
        return cycles.subList(5, cycles.size());
    }

    @Test
    void guestThatOutrunsQemuOnAFastLinkIsPacedToo() {
        assertThat(cyclesWithoutBacklog(10, 3 * SENT_PER_MILLI))
                .allSatisfy(cycle -> assertThat(cycle.pauseMillis()).isLessThan(400));
    }

    @Test
    void largeGuestThatWritesLittleIsNotPaced() {
        assertThat(cyclesWithoutBacklog(300, SENT_PER_MILLI / 4))
                .allSatisfy(cycle -> assertThat(cycle.runMillis()).isGreaterThan(300));
    }

    @Test
    void pacingEndsIfShorterRunsDoNotShortenThePause() {
        cyclesWithoutBacklog(10, SENT_PER_MILLI / 10);

        var onBusyServer = cyclesWithoutBacklog(2000, SENT_PER_MILLI / 2);

        assertThat(onBusyServer.getLast().runMillis()).isEqualTo(1000);
    }

    @Test
    void slowButSmallCheckpointCausesNoPacing() {
        runAfter(200_000, 10, 0);

        assertThat(runAfter(200_000, 300, 0)).isEqualTo(300);
    }

    @Test
    void largeButQuickCheckpointCausesNoPacing() {
        runAfter(200_000, 10, 0);
        // After a short run, as when a client waits for a reply.
        long pausedAt = resumedAt + 20 * MILLISECOND;
        schedule.onStateSent(pausedAt, pausedAt + 100 * MILLISECOND, 8_000_000, 0);

        assertThat(schedule.mayResumeEarly()).isTrue();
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

    @Test
    void repeatedHoldsDoNotStarveCheckpoints() {
        long second = Duration.ofSeconds(1).toNanos();
        var held = new CheckpointSchedule(Duration.ofMillis(100), Duration.ofMillis(100));
        held.onLockstepStarted(0);

        assertThat(held.hold(0)).isTrue();
        assertThat(held.hold(second)).isTrue();
        assertThat(held.hold(second + 1)).isFalse();
        assertThat(held.hold(9 * second)).isFalse();
        assertThat(held.nextCheckpointAt(0)).isEqualTo(2 * second);

        assertThat(held.hold(10 * second)).isTrue();
        assertThat(held.nextCheckpointAt(0)).isEqualTo(12 * second);
    }
}
