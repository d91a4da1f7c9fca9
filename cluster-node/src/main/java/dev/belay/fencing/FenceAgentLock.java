package dev.belay.fencing;

import org.jspecify.annotations.Nullable;

/**
 * Lets a power-off command preempt a routine check of the fence agents (the programs that power off
 * failed servers). The two must not overlap, because many fence devices allow only one login at a
 * time.
 */
public final class FenceAgentLock {
    /** Guarded by this. */
    private int activePowerOffs;

    /** Guarded by this. */
    private @Nullable Thread checkThread;

    /** Whether a power-off command interrupted the current check. Guarded by this. */
    private boolean preempted;

    /**
     * Begins a check, or returns false if a power-off is in progress. The calling thread may be
     * interrupted until it calls {@link #endCheck}.
     */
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
            // Clear the interrupt, which may have arrived after the check completed.
            var _ = Thread.interrupted();
        }
    }

    /**
     * Returns whether a power-off interrupted the check, even if that power-off has since finished.
     */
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
