package dev.belay.replica;

import dev.belay.model.ReplicaId;

/**
 * The role of a replica (a VM's process on one server) in relation to the VM's replica on a second
 * server.
 */
public sealed interface PairRole {
    record Alone() implements PairRole {}

    /** The replica runs the guest and has a secondary that is in sync or syncing. */
    record Primary(ReplicaId secondary) implements PairRole {}

    /**
     * The replica runs the guest on remote disks. The disk lender is the replica on another server
     * that exports those disks.
     */
    record DiskBorrower(ReplicaId diskLender) implements PairRole {}

    /**
     * The replica receives state from its primary, or is waiting to receive it. Its network output
     * is blocked.
     */
    record Secondary(ReplicaId primary) implements PairRole {}
}
