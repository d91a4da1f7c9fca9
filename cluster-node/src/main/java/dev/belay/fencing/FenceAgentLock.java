package dev.belay.fencing;

import org.jspecify.annotations.Nullable;

/**
 * Who may call a fence agent now. Many devices take one login at a time, so whoever only looks
 * makes way for an order to switch off.
 */
public final class FenceAgentLock {
    /** Orders that are under way. Guarded by this. */
    private int orders;

    /** The thread that only looks. Guarded by this. */
    private @Nullable Thread looking;

    /** Whether the present look was interrupted for an order. Guarded by this. */
    private boolean madeWay;

    /** Whether the caller may look, until it says {@link #looked}. It may be interrupted. */
    synchronized boolean mayLook() {
        if (orders > 0) {
            return false;
        }
        looking = Thread.currentThread();
        madeWay = false;
        return true;
    }

    synchronized void looked() {
        looking = null;
        if (madeWay) {
            // The interruption may have come too late to end the look.
            var _ = Thread.interrupted();
        }
    }

    /** Whether a look that was interrupted had to make way, also for an order that is over. */
    synchronized boolean hasMadeWay() {
        return madeWay;
    }

    synchronized void beginOrder() {
        orders++;
        if (looking != null) {
            madeWay = true;
            looking.interrupt();
        }
    }

    synchronized void endOrder() {
        orders--;
    }
}
