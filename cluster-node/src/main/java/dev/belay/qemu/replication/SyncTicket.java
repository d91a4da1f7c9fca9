package dev.belay.qemu.replication;

import dev.belay.model.PairPurpose;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.BulkQueue.Urgency;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Lets a disk sync acquire a slot in one server's queue of bulk transfers. Only large syncs need a
 * slot.
 *
 * <p>A sync first takes a slot on the receiving server, and then waits for a slot on the sending
 * server. Incoming and outgoing syncs have separate queues. With a shared queue, two servers that
 * send to each other could fill all slots with incoming syncs and deadlock.
 */
public final class SyncTicket implements AutoCloseable {
    private final BulkQueue queue;
    private final Urgency urgency;
    private final int priority;
    private final String jobDescription;
    private Optional<BulkQueue.Slot> slot = Optional.empty();

    private SyncTicket(BulkQueue queue, Urgency urgency, String jobDescription, VmSpec vm) {
        this.queue = queue;
        this.urgency = urgency;
        this.priority = vm.priority();
        this.jobDescription = jobDescription;
    }

    public static SyncTicket of(BulkQueue queue, VmSpec vm, PairPurpose purpose) {
        return purpose == PairPurpose.MIGRATION
                ? new SyncTicket(queue, Urgency.MIGRATION, "migrations", vm)
                : new SyncTicket(queue, Urgency.RESYNC, "syncs", vm);
    }

    public static SyncTicket forVerification(BulkQueue queue, VmSpec vm) {
        return new SyncTicket(queue, Urgency.BACKGROUND, "verifications", vm);
    }

    /**
     * Blocks until a slot is free (see {@link BulkQueue#acquire}). Call this method at most once.
     */
    public void awaitSlot(Consumer<String> waitListener) {
        slot = Optional.of(queue.acquire(urgency, priority, jobDescription, waitListener));
    }

    @Override
    public void close() {
        slot.ifPresent(BulkQueue.Slot::close);
    }
}
