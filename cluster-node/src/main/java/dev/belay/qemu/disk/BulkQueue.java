package dev.belay.qemu.disk;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;

/**
 * Limits the number of concurrent bulk jobs on this server. A bulk job reads or writes whole disks.
 *
 * <p>Jobs are ranked by urgency and then by their VM's priority. Jobs of equal rank start in order
 * of arrival. A running job is never interrupted. Within the limits below, a higher-ranked job
 * starts alongside the running jobs, because waiting for them could take hours.
 */
public final class BulkQueue {
    /** A job must wait if this many running jobs have the same or a higher rank. */
    private static final int MAX_PER_RANK = 2;

    /**
     * Limits the running jobs of one urgency, to bound their memory use. With {@link #MAX_PER_RANK}
     * alone, any number of jobs could start if each had a higher priority than the last.
     */
    private static final int MAX_PER_URGENCY = 3;

    /**
     * Jobs below this size bypass the queue. They take seconds and should not wait behind jobs that
     * take hours.
     */
    private static final long MIN_QUEUED_BYTES = 1L << 30;

    /**
     * Background jobs have a higher bypass threshold, so that importing an installer ISO or a cloud
     * image does not wait for hours behind backups.
     */
    private static final long MIN_QUEUED_BACKGROUND_BYTES = 8L << 30;

    private static final long POLL_MILLIS = 100;

    private static final Comparator<Slot> HIGHEST_RANK_FIRST =
            Comparator.<Slot, Urgency>comparing(slot -> slot.urgency)
                    .thenComparingInt(slot -> -slot.priority);

    /** The urgency of a job, from highest to lowest. */
    public enum Urgency {
        /** Most urgent, because the source server's shutdown may be waiting for the migration. */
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
     * Blocks until the job may run. The caller must close the slot when the job ends.
     *
     * @param jobKind a generic label such as "backups"; it is shown even to users who have no
     *     access to the job's VM
     * @param whileWaiting receives the labels of the running jobs several times a second; it can
     *     throw to cancel the wait
     * @throws CancellationException if the thread is interrupted
     */
    public Slot acquire(
            Urgency urgency, int priority, String jobKind, Consumer<String> whileWaiting) {
        var slot = new Slot(urgency, priority, jobKind);
        add(slot);
        try {
            while (!awaitStartBriefly(slot)) {
                whileWaiting.accept(describeRunningJobs());
            }
            return slot;
        } catch (RuntimeException e) {
            slot.close();
            throw e;
        }
    }

    /** Like {@link #acquire}, but a small job starts at once and does not count as running. */
    public Slot acquireIfLarge(
            long bytes,
            Urgency urgency,
            int priority,
            String jobKind,
            Consumer<String> whileWaiting) {
        return isLarge(bytes, urgency)
                ? acquire(urgency, priority, jobKind, whileWaiting)
                : new Slot(urgency, priority, jobKind);
    }

    public static boolean isLarge(long bytes, Urgency urgency) {
        return bytes
                >= (urgency == Urgency.BACKGROUND ? MIN_QUEUED_BACKGROUND_BYTES : MIN_QUEUED_BYTES);
    }

    private synchronized void add(Slot slot) {
        waiting.add(slot);
        waiting.sort(HIGHEST_RANK_FIRST);
        startEligibleJobs();
    }

    private synchronized void remove(Slot slot) {
        waiting.remove(slot);
        running.remove(slot);
        startEligibleJobs();
    }

    private synchronized void startEligibleJobs() {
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

    @SuppressWarnings(
            "WaitNotInLoop") // The loop is in acquire(), whose callback must run without the lock.
    private synchronized boolean awaitStartBriefly(Slot slot) {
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
