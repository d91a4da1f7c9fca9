package dev.belay.replica;

import dev.belay.model.RunRight;

/**
 * A replica on this server, as its hypervisor sees it.
 *
 * @param detail for people: pid, exit status, signal
 */
public record ReplicaStatus(RunRight runRight, boolean running, String detail, PairRole pairRole) {
    public ReplicaStatus(RunRight runRight, boolean running, String detail) {
        this(runRight, running, detail, new PairRole.Alone());
    }
}
