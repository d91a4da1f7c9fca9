package dev.belay.qemu.disk;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;

/**
 * Limits how many jobs read or write whole disks on one server at a time.
 *
 * <p>Jobs start by urgency, then by their VM's priority, then in order of arrival. A job may take
 * hours and is never interrupted, so it does not hold up work that outranks it.
 */
public final class BulkQueue {
    /** A job waits while this many of the same or a higher rank are running. */
    private static final int MAX_PER_RANK = 2;

    /** Bounds the memory that is used when jobs arrive in order of rising priority. */
    private static final int MAX_PER_URGENCY = 3;

    /** Less takes seconds, and should not wait behind jobs that take hours. */
    private static final long MIN_QUEUED_BYTES = 1L << 30;

    /** An installer ISO or a cloud image should not wait for hours behind backups. */
    private static final long MIN_QUEUED_BACKGROUND_BYTES = 8L << 30;

    private static final long POLL_MILLIS = 100;

    private static final Comparator<Slot> HIGHEST_RANK_FIRST =
            Comparator.<Slot, Urgency>comparing(slot -> slot.urgency)
                    .thenComparingInt(slot -> -slot.priority);

    /** What depends on a job, the most urgent first. */
    public enum Urgency {
        /** The VM's server may be shutting down. */
        MIGRATION,
        /** A VM cannot start until the job is done. */
        START,
        /** A VM has only one disk copy until the job is done. */
        RESYNC,
        /** Backups, imports and verifications. */
        BACKGROUND
    }

    private final List<Slot> waiting = new ArrayList<>();
    private final List<Slot> running = new ArrayList<>();

    /**
     * Blocks until the job may run. The caller closes the slot when the job ends.
     *
     * @param jobKind the kind of job, such as "backups". Users who may not see its VM are shown this
     * @param whileWaiting gets the names of the running jobs several times a second, and throws to
     *     leave the queue
     * @throws CancellationException if the thread is interrupted
     */
    public Slot enter(Urgency urgency, int priority, String jobKind, Consumer<String> whileWaiting) {
        var slot = new Slot(urgency, priority, jobKind);
        add(slot);
        try {
            while (!awaitStart(slot)) {
                whileWaiting.accept(describeRunningJobs());
            }
            return slot;
        } catch (RuntimeException e) {
            slot.close();
            throw e;
        }
    }

    /** Like {@link #enter}, but a small job starts at once and does not count as running. */
    public Slot enterIfLarge(
            long bytes, Urgency urgency, int priority, String jobKind, Consumer<String> whileWaiting) {
        return isLarge(bytes, urgency)
                ? enter(urgency, priority, jobKind, whileWaiting)
                : new Slot(urgency, priority, jobKind);
    }

    public static boolean isLarge(long bytes, Urgency urgency) {
        return bytes
                >= (urgency == Urgency.BACKGROUND ? MIN_QUEUED_BACKGROUND_BYTES : MIN_QUEUED_BYTES);
    }

    private synchronized void add(Slot slot) {
        waiting.add(slot);
        waiting.sort(HIGHEST_RANK_FIRST);
        startNext();
    }

    private synchronized void remove(Slot slot) {
        waiting.remove(slot);
        running.remove(slot);
        startNext();
    }

    private synchronized void startNext() {
        while (!waiting.isEmpty() && mayStart(waiting.getFirst())) {
            running.add(waiting.removeFirst());
            notifyAll();
        }
    }

    private boolean mayStart(Slot slot) {
        long sameOrHigherRank =
                running.stream()
                        .filter(other -> HIGHEST_RANK_FIRST.compare(other, slot) <= 0)
                        .count();
        long sameUrgency = running.stream().filter(other -> other.urgency == slot.urgency).count();
        return sameOrHigherRank < MAX_PER_RANK && sameUrgency < MAX_PER_URGENCY;
    }

    @SuppressWarnings("WaitNotInLoop") // The caller loops, and runs its callback without the lock.
    private synchronized boolean awaitStart(Slot slot) {
        try {
            if (!running.contains(slot)) {
                wait(POLL_MILLIS);
            }
            return running.contains(slot);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("The job was canceled while it was queued");
        }
    }

    private synchronized String describeRunningJobs() {
        return String.join(" and ", running.stream().map(slot -> slot.jobKind).distinct().toList());
    }

    /** One job's permission to run. Closing it twice is harmless. */
    public final class Slot implements AutoCloseable {
        private final Urgency urgency;
        private final int priority;
        private final String jobKind;

        private Slot(Urgency urgency, int priority, String jobKind) {
            this.urgency = urgency;
            this.priority = priority;
            this.jobKind = jobKind;
        }

        @Override
        public void close() {
            remove(this);
        }
    }
}
