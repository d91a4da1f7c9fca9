package dev.belay.qemu.replica;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Has a guest that stands still for a disk try again, if a sector was read in vain just then: the
 * storage daemon hangs up on whoever reads such a one, and all else that is under way fails with
 * it. Any other failure is the disk's.
 */
final class DiskErrorRetrier {
    /** Which of several requests failed first is not told in that order. */
    private static final Duration DECISION_DELAY = Duration.ofMillis(100);

    /** QEMU may keep back for a second which of two copies failed. */
    private static final Duration READ_ERROR_WINDOW = Duration.ofSeconds(2);

    /** Where more fails than that, the disk is dying. */
    private static final int MAX_RETRIES_PER_PERIOD = 12;

    private static final Duration RETRY_PERIOD = Duration.ofMinutes(1);

    private final Runnable resumeGuest;

    /** On System.nanoTime, as the others. Guarded by this. */
    private long lastReadErrorNanos = System.nanoTime() - READ_ERROR_WINDOW.toNanos();

    /** Guarded by this. */
    private long periodStartNanos;

    /** In this period. Guarded by this. */
    private int retriesInPeriod = MAX_RETRIES_PER_PERIOD;

    /** Guarded by this. */
    private boolean decisionPending;

    /**
     * @param resumeGuest lets the guest go on, if nothing else speaks against it
     */
    DiskErrorRetrier(Runnable resumeGuest) {
        this.resumeGuest = resumeGuest;
        this.periodStartNanos = System.nanoTime() - RETRY_PERIOD.toNanos();
    }

    /** A sector could not be read, by the guest or for a copy. */
    synchronized void onReadError() {
        lastReadErrorNanos = System.nanoTime();
    }

    /**
     * The guest stands still.
     *
     * @param reportFailure that the disk has failed, if it has
     */
    synchronized void onGuestPaused(Runnable reportFailure) {
        if (!decisionPending) {
            decisionPending = true;
            CompletableFuture.delayedExecutor(DECISION_DELAY.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> (shouldRetry() ? resumeGuest : reportFailure).run());
        }
    }

    private synchronized boolean shouldRetry() {
        decisionPending = false;
        var now = System.nanoTime();
        if (now - periodStartNanos >= RETRY_PERIOD.toNanos()) {
            periodStartNanos = now;
            retriesInPeriod = 0;
        }
        return now - lastReadErrorNanos < READ_ERROR_WINDOW.toNanos() && retriesInPeriod++ < MAX_RETRIES_PER_PERIOD;
    }
}
