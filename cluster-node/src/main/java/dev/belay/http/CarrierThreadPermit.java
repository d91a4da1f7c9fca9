package dev.belay.http;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Lets one handler compute at a time. Virtual threads are not time-sliced, so two busy handlers
 * could take both carrier threads of a small server, and delay the cluster log until a lease
 * expires. This is not a lock: it gives no mutual exclusion.
 */
final class CarrierThreadPermit {
    private static final long OWNER_CHECK_INTERVAL_MILLIS = 20;

    private final Semaphore permit = new Semaphore(1, true);
    private final AtomicReference<@Nullable Thread> owner = new AtomicReference<>();

    void acquire() {
        try {
            while (!permit.tryAcquire(OWNER_CHECK_INTERVAL_MILLIS, TimeUnit.MILLISECONDS)) {
                // An owner that waits for a lock uses no carrier, and must not stall the whole API.
                var currentOwner = owner.get();
                if (currentOwner != null
                        && currentOwner.getState() != Thread.State.RUNNABLE
                        && owner.compareAndSet(currentOwner, Thread.currentThread())) {
                    return;
                }
            }
            owner.set(Thread.currentThread());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Does nothing if another thread has taken the permit over. */
    void release() {
        if (owner.compareAndSet(Thread.currentThread(), null)) {
            permit.release();
        }
    }
}
