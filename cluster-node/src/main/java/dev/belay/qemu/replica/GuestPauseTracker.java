package dev.belay.qemu.replica;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Holds back what people type while the guest stands still for a checkpoint: QEMU would lose it.
 */
final class GuestPauseTracker {
    /** Whoever stands longer was paused for another reason, and hears nothing anyway. */
    private static final Duration MAX_WAIT = Duration.ofSeconds(2);

    private boolean paused;

    synchronized void onEvent(String name) {
        if (name.equals("STOP")) {
            paused = true;
        } else if (name.equals("RESUME")) {
            paused = false;
            notifyAll();
        }
    }

    /** Returns when the guest runs. */
    synchronized void awaitResume() throws InterruptedException {
        long deadline = System.nanoTime() + MAX_WAIT.toNanos();
        for (long remaining = MAX_WAIT.toNanos(); paused && remaining > 0; remaining = deadline - System.nanoTime()) {
            TimeUnit.NANOSECONDS.timedWait(this, remaining);
        }
    }
}
