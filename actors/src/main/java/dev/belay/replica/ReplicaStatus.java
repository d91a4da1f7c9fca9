package dev.belay.replica;

import dev.belay.model.ReplicaId;

/**
 * The status of a replica (a VM's process on this server), as reported by its hypervisor.
 *
 * @param detail text for display, such as the PID, exit status or signal
 */
public record ReplicaStatus(
        ReplicaId replicaId, boolean running, String detail, PairRole pairRole) {
    public ReplicaStatus(ReplicaId replicaId, boolean running, String detail) {
        this(replicaId, running, detail, new PairRole.Alone());
    }
}
