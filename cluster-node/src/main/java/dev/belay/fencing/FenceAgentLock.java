package dev.belay.fencing;

import org.jspecify.annotations.Nullable;

/**
 * Who may call a fence agent now. Many devices take one login at a time, so whoever only looks
 * makes way for an order to switch off.
 */
public final class FenceAgentLock {
    /** Orders that are under way. Guarded by this. */
    private int activePowerOffs;

    /** The thread that only looks. Guarded by this. */
    private @Nullable Thread checkThread;

    /** Whether the present look was interrupted for an order. Guarded by this. */
    private boolean preempted;

    /** Whether the caller may look, until it says {@link #endCheck}. It may be interrupted. */
    synchronized boolean tryBeginCheck() {
        if (activePowerOffs > 0) {
            return false;
        }
        checkThread = Thread.currentThread();
        preempted = false;
        return true;
    }

    synchronized void endCheck() {
        checkThread = null;
        if (preempted) {
            // The interruption may have come too late to end the look.
            var _ = Thread.interrupted();
        }
    }

    /** Whether a look that was interrupted had to make way, also for an order that is over. */
    synchronized boolean wasPreempted() {
        return preempted;
    }

    synchronized void beginPowerOff() {
        activePowerOffs++;
        if (checkThread != null) {
            preempted = true;
            checkThread.interrupt();
        }
    }

    synchronized void endPowerOff() {
        activePowerOffs--;
    }
}
