package dev.belay.qemu.replica;

import tools.jackson.databind.JsonNode;

/**
 * Receives the QEMU events of a paired {@link Replica} and exposes the state of the pair. A pair
 * consists of this replica and a peer on another server; together they replicate the VM's disks or
 * its whole state.
 */
public interface PairListener {
    void onEvent(String name, JsonNode data);

    /**
     * Returns true if this listener handles the I/O error. The caller then does not report a disk
     * failure.
     */
    boolean tryHandleIoError();

    /**
     * Works like {@link #tryHandleIoError}, for an error that occurred while Belay was not
     * connected to QEMU.
     */
    boolean tryHandleMissedIoError();

    /** Handles a read error that reached the guest, because lockstep cannot read from the peer. */
    default void onLockstepReadError(String disk) {}

    /**
     * Returns true if a local write has failed for a reason of its own. Over NBD, a failed read
     * also fails the writes in flight.
     */
    default boolean hasLocalWriteCertainlyFailed() {
        return false;
    }

    /** Returns true if both replicas run the guest at the same time (QEMU COLO). */
    boolean isInLockstep();

    /** Returns true if this replica, rather than its peer, serves the VM's clients. */
    boolean isPrimary();

    /** Returns true if the guest runs on the peer's disks instead of the local disks. */
    boolean isBorrowingMirrorDisks();

    /** Returns true if the caller may resume the guest after a disk error. */
    boolean canResumeGuest();

    /** Waits until the pair has stopped using the replica's files, and throws on timeout. */
    void awaitClosed();
}
