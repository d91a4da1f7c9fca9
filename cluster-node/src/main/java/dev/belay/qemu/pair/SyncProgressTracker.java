package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.os.TimeMark;
import dev.belay.replica.HypervisorException;
import java.time.Duration;

/**
 * Tells each percent of one stage once, and how long it will take; notices when nothing is copied
 * any more.
 */
final class SyncProgressTracker {
    private final SyncStage stage;
    private final Duration stallTimeout;
    private final SyncContext context;
    private final long laterStageBytes;
    private int reportedPercent = -1;
    private long lastPosition = -1;
    private TimeMark lastAdvanceNanos = TimeMark.now();

    /**
     * @param stallTimeout so long without a step it bears
     * @param laterStageBytes so many bytes are copied when this stage is over
     */
    SyncProgressTracker(SyncStage stage, Duration stallTimeout, SyncContext context, long laterStageBytes) {
        this.stage = stage;
        this.stallTimeout = stallTimeout;
        this.context = context;
        this.laterStageBytes = laterStageBytes;
    }

    static int percent(long doneBytes, long totalBytes) {
        return totalBytes <= 0 ? 0 : (int) Math.min(99, 100 * doneBytes / totalBytes);
    }

    void reportPercent(int percent) {
        if (percent > reportedPercent) {
            reportedPercent = percent;
            context.reportProgress(stage, percent);
        }
    }

    /** What is told from here on is another count. */
    void resetStallTimer() {
        lastPosition = -1;
        lastAdvanceNanos = TimeMark.now();
    }

    /**
     * Fails when {@code doneBytes} has not grown for long.
     *
     * @param remainingBytes bytes, like those
     */
    void recordProgress(long doneBytes, long remainingBytes) {
        recordProgress(doneBytes, doneBytes, remainingBytes);
    }

    /**
     * The same where there is not always something to copy.
     *
     * @param position which must grow; it does so fast where there is nothing
     */
    void recordProgress(long position, long doneBytes, long remainingBytes) {
        context.estimator().recordProgress(doneBytes, remainingBytes + laterStageBytes, Duration.ofNanos(System.nanoTime()));
        if (!isAdvancing(position)) {
            throw new HypervisorException(
                    "the copy made no progress for " + stallTimeout.toSeconds() + " s", true);
        }
    }

    /** Returns false once {@code position} has been the same for too long. */
    boolean isAdvancing(long position) {
        if (position != lastPosition) {
            lastPosition = position;
            lastAdvanceNanos = TimeMark.now();
        }
        return !lastAdvanceNanos.isOlderThan(stallTimeout);
    }

    void reportQueuedBehind(String jobsAhead) {
        context.estimator().reportQueuedBehind(jobsAhead);
    }

    /** Blocks until this server's queue admits the work. */
    void awaitAdmission(Runnable checkAborted) {
        context.ticket()
                .await(jobsAhead -> {
                    checkAborted.run();
                    reportQueuedBehind(jobsAhead);
                });
    }
}
