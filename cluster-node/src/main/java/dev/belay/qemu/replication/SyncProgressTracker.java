package dev.belay.qemu.replication;

import dev.belay.decision.SyncStage;
import dev.belay.os.TimeMark;
import dev.belay.replica.HypervisorException;
import java.time.Duration;

/**
 * Tracks one stage of a disk or memory sync. It reports the percentage completed, updates an
 * estimate of the remaining time, and detects stalls.
 */
public final class SyncProgressTracker {
    private final SyncStage stage;
    private final Duration stallTimeout;
    private final SyncContext context;
    private final long laterStageBytes;
    private int reportedPercent = -1;
    private long lastPosition = -1;
    private TimeMark lastAdvancedAt = TimeMark.now();

    /**
     * Creates a tracker.
     *
     * @param stallTimeout how long the copy may make no progress
     * @param laterStageBytes the bytes that remain to be copied after this stage
     */
    public SyncProgressTracker(
            SyncStage stage, Duration stallTimeout, SyncContext context, long laterStageBytes) {
        this.stage = stage;
        this.stallTimeout = stallTimeout;
        this.context = context;
        this.laterStageBytes = laterStageBytes;
    }

    public static int percent(long doneBytes, long totalBytes) {
        return totalBytes <= 0 ? 0 : (int) Math.min(99, 100 * doneBytes / totalBytes);
    }

    public SyncThrottle throttle() {
        return context.throttle();
    }

    public void reportPercent(int percent) {
        if (percent > reportedPercent) {
            reportedPercent = percent;
            context.reportProgress(stage, percent);
        }
    }

    /** Restarts stall detection. Call this when the stage moves on to a different kind of work. */
    public void resetStallTimer() {
        lastPosition = -1;
        lastAdvancedAt = TimeMark.now();
    }

    /** Records progress, and throws if the byte count has not changed within the stall timeout. */
    public void recordProgress(long doneBytes, long remainingBytes) {
        recordProgress(doneBytes, doneBytes, remainingBytes);
    }

    /**
     * Records the progress of work that can advance without copying bytes, such as skipping the
     * holes in a sparse file.
     *
     * @param position a value that changes whenever the work advances; used only to detect stalls
     */
    public void recordProgress(long position, long doneBytes, long remainingBytes) {
        context.estimator()
                .recordProgress(
                        doneBytes,
                        remainingBytes + laterStageBytes,
                        Duration.ofNanos(System.nanoTime()));
        requireAdvancing(position);
    }

    /** Promises no size and no time, for a memory copy that will probably be declined. */
    public void recordFallingBehind(long position, long doneBytes) {
        context.estimator().recordFallingBehind(doneBytes);
        requireAdvancing(position);
    }

    public void reportThrottle(int percent) {
        context.estimator().setThrottlePercent(percent);
    }

    private void requireAdvancing(long position) {
        if (!isAdvancing(position)) {
            throw new HypervisorException(
                    "the copy made no progress for " + stallTimeout.toSeconds() + " s", true);
        }
    }

    /**
     * Records the position, and returns false once it has been unchanged for longer than the stall
     * timeout.
     */
    public boolean isAdvancing(long position) {
        if (position != lastPosition) {
            lastPosition = position;
            lastAdvancedAt = TimeMark.now();
        }
        return !lastAdvancedAt.isOlderThan(stallTimeout);
    }

    public void reportQueuedBehind(String jobsAhead) {
        context.estimator().reportQueuedBehind(jobsAhead);
    }

    /** Blocks while the sync is queued behind other bulk transfers on this server. */
    public void awaitLocalTransferSlot(Runnable checkAborted) {
        context.transferTicket()
                .awaitSlot(jobsAhead -> {
                    checkAborted.run();
                    reportQueuedBehind(jobsAhead);
                });
    }
}
