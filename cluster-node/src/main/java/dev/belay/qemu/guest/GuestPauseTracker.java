package dev.belay.qemu.guest;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Delays keyboard and mouse input while the guest is briefly paused for a COLO checkpoint, because
 * QEMU would discard that input.
 */
public final class GuestPauseTracker {
    /** Checkpoints are shorter than this. A longer pause has another cause and may not end soon. */
    private static final Duration MAX_WAIT = Duration.ofSeconds(2);

    private boolean paused;

    public synchronized void onQmpEvent(String eventName) {
        if (eventName.equals("STOP")) {
            paused = true;
        } else if (eventName.equals("RESUME")) {
            paused = false;
            notifyAll();
        }
    }

    synchronized void awaitResume() throws InterruptedException {
        long deadline = System.nanoTime() + MAX_WAIT.toNanos();
        for (long remaining = MAX_WAIT.toNanos();
                paused && remaining > 0;
                remaining = deadline - System.nanoTime()) {
            TimeUnit.NANOSECONDS.timedWait(this, remaining);
        }
    }
}
