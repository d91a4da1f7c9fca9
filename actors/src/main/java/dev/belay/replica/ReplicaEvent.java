package dev.belay.replica;

import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.model.ReplicaId;

/**
 * An unsolicited event from the hypervisor about a replica, which is a VM's process on this server.
 */
public sealed interface ReplicaEvent {
    ReplicaId replicaId();

    record Exited(ReplicaId replicaId, Cause cause, String detail) implements ReplicaEvent {}

    /** The guest's kernel panicked, and QEMU has paused the guest. */
    record Panicked(ReplicaId replicaId) implements ReplicaEvent {}

    /**
     * The guest has powered off while running in lockstep on two servers. The primary's QEMU pauses
     * instead of exiting, because the secondary would mistake an exit for a failure.
     */
    record PoweredOff(ReplicaId replicaId) implements ReplicaEvent {}

    /** Writes or checkpoints to {@code peer} repeatedly delay the primary's guest. */
    record GuestDelayed(ReplicaId replicaId, ReplicaId peer) implements ReplicaEvent {}

    /** A disk failed, and QEMU paused the guest instead of passing the error to it. */
    record DiskFailed(ReplicaId replicaId, String disk, String reason) implements ReplicaEvent {}

    /**
     * The VM's disks on this server are not responding. Their copies on another server may be
     * unaffected.
     */
    record DiskUnresponsive(ReplicaId replicaId, String reason) implements ReplicaEvent {}

    /**
     * The VM's replica on another server has terminated or is unresponsive. In lockstep, this
     * replica's network output is now blocked.
     */
    record PeerLost(ReplicaId replicaId, ReplicaId peer, String reason) implements ReplicaEvent {}

    /**
     * A lockstep replica's QEMU process still exists, but the process or its disk is unresponsive.
     */
    record Hung(ReplicaId replicaId, String reason) implements ReplicaEvent {}

    /** A finding about a copy of the VM's disks, for the cluster log. */
    record CopyReported(ReplicaId replicaId, VmInput.CopyReport report) implements ReplicaEvent {}
}
