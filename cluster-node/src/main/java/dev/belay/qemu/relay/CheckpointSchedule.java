package dev.belay.qemu.relay;

import java.time.Duration;

/** Decides when the next checkpoint starts. Times are nanoseconds, and come from the caller. */
final class CheckpointSchedule {
    /** Lets the secondary process the input that was held during the last checkpoint. */
    private static final long MIN_RUN_NANOS = 3_000_000;

    /** Without a limit, a stall during one checkpoint would be followed by an equally long wait. */
    private static final long MAX_RUN_NANOS = 1_000_000_000;

    private static final long MIN_WAIT_NANOS = 20_000_000;

    private final long firstInterval;
    private final long interval;
    private long periodicAt;
    private long earliestAt;
    private long lastDuration;

    CheckpointSchedule(Duration firstInterval, Duration interval) {
        this.firstInterval = firstInterval.toNanos();
        this.interval = interval.toNanos();
    }

    void onLockstepStarted(long now) {
        periodicAt = now + firstInterval;
    }

    /** Lets the primary run as long as it was paused, so that no traffic can starve its guest. */
    void onPrimaryResumed(long pausedAt, long resumedAt) {
        earliestAt = resumedAt + Math.min(resumedAt - pausedAt, MAX_RUN_NANOS);
    }

    void onCheckpointCompleted(long startedAt, long now) {
        lastDuration = now - startedAt;
        periodicAt = startedAt + interval;
        earliestAt = Math.max(earliestAt, now + MIN_RUN_NANOS);
    }

    /** Waiting for the secondary's output is worthwhile for about as long as a checkpoint takes. */
    long maxWaitForSecondary() {
        return Math.max(MIN_WAIT_NANOS, lastDuration);
    }

    long nextCheckpointAt(long neededByOutputAt) {
        return Math.max(earliestAt, Math.min(periodicAt, neededByOutputAt));
    }

    boolean isPeriodicCheckpointDue(long now) {
        return now >= periodicAt;
    }
}
