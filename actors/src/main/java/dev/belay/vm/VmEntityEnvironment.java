package dev.belay.vm;

import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;

/** What a VM's entity reaches outside of itself. */
public interface VmEntityEnvironment {
    ServerName self();

    ClusterView view();

    /** The newest event of this persistence id that this node has read; it may lag. */
    long lastSequenceNr(String persistenceId);

    /** The longest lease plus margin that this node knows of (safety.md 13, 14). */
    Duration longestLeaseWait();

    /** Notes whether this node decides about the VM from now on. */
    void setCoordinator(VmName vm, boolean isLocal);

    /** Sends the action on its way, best effort: it is repeated until its answer comes. */
    void dispatch(VmName vm, VmAction action);
}
