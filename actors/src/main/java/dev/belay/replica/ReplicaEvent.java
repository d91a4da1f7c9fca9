package dev.belay.replica;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.RunRight;

/**
 * An unsolicited event from the hypervisor about a replica, which is a VM's process on this server.
 */
public sealed interface ReplicaEvent {
    RunRight runRight();

    record Exited(RunRight runRight, Cause cause, String detail) implements ReplicaEvent {}

    /** The guest's kernel panicked, and QEMU has paused the guest. */
    record Panicked(RunRight runRight) implements ReplicaEvent {}

    /**
     * The guest has powered off while running in lockstep on two servers. The primary's QEMU pauses
     * instead of exiting, because the secondary would mistake an exit for a failure.
     */
    record PoweredOff(RunRight runRight) implements ReplicaEvent {}

    /** A disk failed, and QEMU paused the guest instead of passing the error to it. */
    record DiskFailed(RunRight runRight, String disk, String reason) implements ReplicaEvent {}

    /**
     * The VM's disks on this server are not responding. Their copies on the mirror server may still
     * work.
     */
    record DiskUnresponsive(RunRight runRight, String reason) implements ReplicaEvent {}

    /**
     * The peer replica has terminated or is unresponsive. This replica's network output is blocked.
     */
    record PeerLost(RunRight runRight, RunRight peer, String reason) implements ReplicaEvent {}

    /**
     * A lockstep replica's QEMU process still exists, but the process or its disk is unresponsive.
     */
    record Hung(RunRight runRight, String reason) implements ReplicaEvent {}
}
