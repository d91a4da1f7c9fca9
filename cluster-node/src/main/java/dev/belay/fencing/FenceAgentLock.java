package dev.belay.fencing;

import org.jspecify.annotations.Nullable;

/**
 * Lets a power-off command preempt a routine check of the fence agents (the programs that power off
 * failed servers), because many fence devices allow only one login at a time. The power-off
 * interrupts the check, but does not wait for the check to end. All fields are guarded by {@code
 * this}.
 */
public final class FenceAgentLock {
    private int activePowerOffs;

    private @Nullable Thread checkThread;

    private boolean preempted;

    /**
     * Begins a check, or returns false if a power-off is in progress. A later power-off interrupts
     * the calling thread, unless the thread has already called {@link #endCheck}.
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
