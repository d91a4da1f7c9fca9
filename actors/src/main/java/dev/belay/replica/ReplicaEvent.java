package dev.belay.replica;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.RunRight;

/** What a hypervisor notices of a replica by itself. */
public sealed interface ReplicaEvent {
    RunRight runRight();

    /** The process is gone. */
    record Exited(RunRight runRight, Cause cause, String detail) implements ReplicaEvent {}

    /** The guest's kernel panicked; QEMU holds it paused. */
    record Panicked(RunRight runRight) implements ReplicaEvent {}

    /**
     * The guest of a replica that leads in lockstep switched itself off: its QEMU stands, so that
     * the other one does not take its end for a loss.
     */
    record PoweredOff(RunRight runRight) implements ReplicaEvent {}

    /** A disk failed and QEMU paused the guest before it noticed. */
    record DiskFailed(RunRight runRight, String disk, String reason) implements ReplicaEvent {}

    /** The disks on this server do not answer now; the mirror's may. */
    record DiskUnresponsive(RunRight runRight, String reason) implements ReplicaEvent {}

    /** The other half is gone or does not answer; the output of this one is closed. */
    record PeerLost(RunRight runRight, RunRight peer, String reason) implements ReplicaEvent {}

    /** A half's QEMU lives, and it or its disk does not answer. */
    record Hung(RunRight runRight, String reason) implements ReplicaEvent {}
}
