package dev.belay.feature.site;

import dev.belay.decision.Replication;
import java.io.Closeable;
import java.io.InterruptedIOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits the transfers to one server, because each takes several MiB of the node's small heap. */
final class TransferSlots {
    private final Semaphore updates = new Semaphore(6, true);

    /** First copies take days, and must leave room for the others. */
    private final Semaphore firstCopies = new Semaphore(2, true);

    /** A VM may be down while it waits, so it never waits for an ordinary transfer. */
    private final Semaphore takeovers = new Semaphore(4, true);

    /** Blocks, and returns what frees the slot. */
    Closeable acquire(Replication own, boolean hasPoint, Runnable whileWaiting)
            throws InterruptedIOException {
        var slots =
                own.role() == Replication.Role.TAKING_OVER
                        ? takeovers
                        : hasPoint ? updates : firstCopies;
        try {
            while (!slots.tryAcquire(3, TimeUnit.SECONDS)) {
                whileWaiting.run();
            }
            return slots::release;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("The transfer was canceled");
        }
    }
}
