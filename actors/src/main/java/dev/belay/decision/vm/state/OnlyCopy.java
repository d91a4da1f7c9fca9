package dev.belay.decision.vm.state;

import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.Optional;

/**
 * Recognizes a VM that runs on the only up-to-date copy of its disks. No other server can take such
 * a VM over, so it is exempt from its server's lease (safety rule 34).
 */
public final class OnlyCopy {
    private OnlyCopy() {}

    /** Returns the replica that may be running the guest, if only its server has the disks. */
    public static Optional<ReplicaId> replica(VmState state) {
        return state instanceof VmState.Present present
                ? ReplicaIds.current(state)
                        .filter(replica -> present.vm().hasUpToDateDisksOnlyOn(replica.server()))
                : Optional.empty();
    }

    /** Returns whether the VM may be running on this server, and only this server has its disks. */
    public static boolean isOn(VmState state, ServerName server) {
        return replica(state).filter(replica -> replica.server().equals(server)).isPresent();
    }
}
