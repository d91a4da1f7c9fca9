package dev.belay.replica;

import dev.belay.model.RunRight;

/**
 * The role of a replica (a VM's process on one server) in relation to the VM's replica on a second
 * server.
 */
public sealed interface PairRole {
    record Alone() implements PairRole {}

    /** The replica runs the guest and has a secondary that is in sync or syncing. */
    record Primary(RunRight secondary) implements PairRole {}

    /**
     * The replica runs the guest on remote disks. The lender is the replica on another server that
     * exports those disks.
     */
    record Borrower(RunRight lender) implements PairRole {}

    /**
     * The replica receives state from its primary, or is waiting to receive it. Its network output
     * is blocked.
     */
    record Secondary(RunRight primary) implements PairRole {}
}
