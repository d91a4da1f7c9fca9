package dev.belay.qemu.guest;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Resumes a guest after an I/O error that was only a side effect of a bad sector.
 *
 * <p>When a read hits a bad sector, the storage daemon disconnects QEMU. All other pending requests
 * then fail too, and QEMU pauses the guest. Resuming the guest retries those requests.
 *
 * <p>This class resumes the guest only if the pause coincides with a failed read. Any other error
 * is reported as a disk failure.
 */
public final class DiskErrorRetrier {
    /** QEMU reports errors out of order, so the read error may arrive just after the pause. */
    private static final Duration DECISION_DELAY = Duration.ofMillis(100);

    /**
     * Errors that follow a read error within this time are attributed to it. For a mirrored disk,
     * QEMU may take a second to report which copy failed.
     */
    private static final Duration READ_ERROR_WINDOW = Duration.ofSeconds(2);

    /** More errors than this mean that the disk is failing. */
    private static final int MAX_RETRIES_PER_PERIOD = 12;

    private static final Duration RETRY_PERIOD = Duration.ofMinutes(1);

    private final Runnable resumeGuest;

    /** This field and the fields below are guarded by {@code this}. */
    private long lastReadErrorNanos = System.nanoTime() - READ_ERROR_WINDOW.toNanos();

    private long periodStartNanos;

    private int retriesInPeriod = MAX_RETRIES_PER_PERIOD;

    private boolean decisionPending;

    public DiskErrorRetrier(Runnable resumeGuest) {
        this.resumeGuest = resumeGuest;
        this.periodStartNanos = System.nanoTime() - RETRY_PERIOD.toNanos();
    }

    /** Records that the guest or a disk copy job failed to read a sector. */
    public synchronized void onReadError() {
        lastReadErrorNanos = System.nanoTime();
    }

    /** Decides after a short delay whether to resume the guest or to run {@code reportFailure}. */
    public synchronized void onGuestPaused(Runnable reportFailure) {
        if (!decisionPending) {
            decisionPending = true;
            CompletableFuture.delayedExecutor(DECISION_DELAY.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> (tryConsumeRetry() ? resumeGuest : reportFailure).run());
        }
    }

    private synchronized boolean tryConsumeRetry() {
        decisionPending = false;
        var now = System.nanoTime();
        if (now - periodStartNanos >= RETRY_PERIOD.toNanos()) {
            periodStartNanos = now;
            retriesInPeriod = 0;
        }
        return now - lastReadErrorNanos < READ_ERROR_WINDOW.toNanos()
                && retriesInPeriod++ < MAX_RETRIES_PER_PERIOD;
    }
}
