package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;

/** Hears what concerns the pair of a replica that is in one. */
public interface PairListener {
    void onEvent(String name, JsonNode data);

    /** Whether an I/O error is the pair's, and so no failure of a disk here. */
    boolean tryHandleIoError();

    /** Likewise for an I/O error that came while no process of the node watched. */
    boolean tryHandleMissedIoError();

    /** Whether another server runs the same guest. */
    boolean isInLockstep();

    /** Whether clients hear this one of the two. */
    boolean isPrimary();

    /** Whether the guest uses another server's disks. */
    boolean isBorrowing();

    /** Whether a guest that stands still for a disk may be let go on. */
    boolean canResumeGuest();

    /**
     * Returns when nothing for the pair is done with the replica's files any more; fails when that
     * takes too long.
     */
    void awaitClosed();
}
