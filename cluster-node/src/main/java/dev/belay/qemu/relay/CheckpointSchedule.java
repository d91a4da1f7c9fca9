package dev.belay.qemu.relay;

import java.time.Duration;

/** Decides when the next checkpoint starts. Times are nanoseconds, and come from the caller. */
final class CheckpointSchedule {
    /** Lets the secondary process the input that was held during the last checkpoint. */
    private static final long MIN_RUN_NANOS = 3_000_000;

    /** Without a limit, a stall during one checkpoint would be followed by an equally long wait. */
    private static final long MAX_RUN_NANOS = 1_000_000_000;

    private static final long MIN_WAIT_NANOS = 20_000_000;

    private static final long MIN_PACED_RUN_NANOS = 5_000_000;

    /** A reply may wait for two checkpoints, and should not wait longer than the interval. */
    private static final int INTERVALS_PER_BACKLOG = 3;

    private static final double SEND_RATE_GROWTH = 1.05;

    /** Holds a typical checkpoint, so that it never prolongs the pause. */
    private static final long MIN_BUFFER_BYTES = 4 << 20;

    private static final long MAX_BUFFER_BYTES = 64 << 20;

    /** Long enough for the cluster to end lockstep. Output that differs waits meanwhile. */
    private static final long HOLD_NANOS = 2_000_000_000;

    /** A cluster without quorum keeps asking, and must not starve the guest's clients. */
    private static final long MIN_NANOS_BETWEEN_HOLDS = 4 * HOLD_NANOS;

    private final long firstInterval;
    private final long interval;
    private long periodicAt;
    private long earliestAt;
    private long lastDuration;
    private long resumedAt;
    private long heldUntil = Long.MIN_VALUE;

    /** In bytes per nanosecond. */
    private double sendRate = Double.POSITIVE_INFINITY;

    /** An upper bound on the part of a checkpoint's time that does not depend on its size. */
    private long fixedCost = Long.MAX_VALUE;

    private long lastBytes;
    private long lastSend;

    /** How long the guest may run before its next checkpoint would take too long to send. */
    private long allowedRun = Long.MAX_VALUE / 4;

    CheckpointSchedule(Duration firstInterval, Duration interval) {
        this.firstInterval = firstInterval.toNanos();
        this.interval = interval.toNanos();
    }

    void onLockstepStarted(long now) {
        resumedAt = now;
        periodicAt = now + firstInterval;
    }

    /**
     * Paces a guest that writes faster than its memory can be sent. Otherwise each checkpoint would
     * let it run longer, and make the next one larger still.
     *
     * @param backlog how long this checkpoint has waited for the link
     */
    void onStateSent(long pausedAt, long now, long bytes, long backlog) {
        long duration = Math.max(1, now - pausedAt);
        double rate = (double) bytes / duration;
        // If half of the data takes almost as long, the fixed cost has risen, as on a busy server.
        boolean isFixedCost = bytes < lastBytes / 2 && duration > lastSend * 3 / 4;
        fixedCost = isFixedCost ? duration : Math.min(fixedCost, duration);
        lastBytes = bytes;
        lastSend = duration;
        // Otherwise the time is a fixed cost, which shorter runs would not save.
        boolean isDueToSize = backlog > duration / 4 || isLimitedByQemu(bytes, duration);
        sendRate = isDueToSize ? rate : Math.max(rate, sendRate * SEND_RATE_GROWTH);
        double fittingRun =
                Math.max(1, pausedAt - resumedAt)
                        * (targetBacklog() * sendRate / Math.max(1, bytes));
        allowedRun =
                Math.max(
                        MIN_PACED_RUN_NANOS,
                        (long) Math.min(fittingRun, 2.0 * Math.min(allowedRun, interval)));
    }

    /** On a fast link or a slow CPU, QEMU encodes pages more slowly than the link carries them. */
    private boolean isLimitedByQemu(long bytes, long duration) {
        return bytes > MIN_BUFFER_BYTES && duration > Math.max(targetBacklog(), 2 * fixedCost);
    }

    /** Returns false if running while a checkpoint is sent would already be too long. */
    boolean mayResumeEarly() {
        return allowedRun >= targetBacklog();
    }

    /**
     * Returns how much of a checkpoint may be unsent when the primary resumes. Whatever the guest
     * writes until that is sent enlarges the next checkpoint.
     */
    long bufferBytes(long bytesSent, long elapsed) {
        double fitting = (double) bytesSent * (targetBacklog() / 2.0) / Math.max(1, elapsed);
        return Math.clamp((long) fitting, MIN_BUFFER_BYTES, MAX_BUFFER_BYTES);
    }

    private long targetBacklog() {
        return interval / INTERVALS_PER_BACKLOG;
    }

    /** Lets the primary run as long as it was paused, so that no traffic can starve its guest. */
    void onPrimaryResumed(long pausedAt, long now) {
        resumedAt = now;
        earliestAt =
                now
                        + Math.min(
                                Math.min(now - pausedAt, MAX_RUN_NANOS),
                                isPaced() ? allowedRun : Long.MAX_VALUE);
    }

    private boolean isPaced() {
        return allowedRun < interval;
    }

    void onCheckpointCompleted(long startedAt, long now) {
        lastDuration = now - startedAt;
        periodicAt = Math.min(startedAt + interval, resumedAt + allowedRun);
        earliestAt = Math.max(earliestAt, now + MIN_RUN_NANOS);
    }

    /** Waiting for the secondary's output is worthwhile for about as long as a checkpoint takes. */
    long maxWaitForSecondary() {
        return Math.max(MIN_WAIT_NANOS, lastDuration);
    }

    /** Returns whether at least half of a hold remains. */
    boolean hold(long now) {
        if (heldUntil <= now - MIN_NANOS_BETWEEN_HOLDS) {
            heldUntil = now + HOLD_NANOS;
        }
        return heldUntil >= now + HOLD_NANOS / 2;
    }

    void end() {
        heldUntil = OutputComparison.NEVER;
    }

    long nextCheckpointAt(long neededByOutputAt) {
        return Math.max(Math.max(earliestAt, heldUntil), Math.min(periodicAt, neededByOutputAt));
    }

    boolean isPeriodicCheckpointDue(long now) {
        return now >= periodicAt;
    }
}
