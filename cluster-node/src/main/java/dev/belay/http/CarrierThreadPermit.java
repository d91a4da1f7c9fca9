package dev.belay.http;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Lets only one request handler use the CPU at a time.
 *
 * <p>Virtual threads are not time-sliced, so two busy handlers could occupy both carrier threads of
 * a two-core server. That could stall the cluster log for so long that leases expire and VMs pause.
 *
 * <p>Do not use the permit as a lock. Whenever the owning thread blocks, a waiting thread can take
 * the permit away.
 */
final class CarrierThreadPermit {
    private static final long OWNER_CHECK_INTERVAL_MILLIS = 20;

    private final Semaphore permit = new Semaphore(1, true);
    private final AtomicReference<@Nullable Thread> owner = new AtomicReference<>();

    void acquire() {
        try {
            while (!permit.tryAcquire(OWNER_CHECK_INTERVAL_MILLIS, TimeUnit.MILLISECONDS)) {
                // Take the permit from a blocked owner. That thread is not using a carrier thread,
                // and must not stall the whole API.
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

    /** Releases the permit, unless another thread has taken it in the meantime. */
    void release() {
        if (owner.compareAndSet(Thread.currentThread(), null)) {
            permit.release();
        }
    }
}
