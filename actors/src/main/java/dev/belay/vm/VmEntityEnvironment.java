package dev.belay.vm;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;

/** The node services and settings that a {@link VmEntity} depends on. */
public interface VmEntityEnvironment {
    ServerName self();

    ClusterView view();

    boolean supports(ClusterFeature feature);

    ClusterShutdown clusterShutdown();

    /**
     * Returns the sequence number of the last event that this node has read for the persistence ID.
     * The value may lag.
     */
    long lastSequenceNr(String persistenceId);

    /**
     * Returns how long to wait until every server's current lease has certainly expired. This is
     * the longest known lease duration plus a safety margin (safety rules 13, 14).
     */
    Duration longestLeaseExpiryWait();

    /**
     * Records whether this node is now the VM's coordinator, meaning that it runs the VM's entity.
     */
    void setCoordinatedLocally(VmName vm, boolean isLocal);

    /**
     * Sends the action to its recipient. Delivery is not guaranteed, so the entity repeats the
     * action until it gets a reply.
     */
    void dispatch(VmName vm, VmAction action);
}
