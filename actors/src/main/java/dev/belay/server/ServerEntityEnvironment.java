package dev.belay.server;

import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.decision.server.ServerAction;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * The node services and settings that a {@link ServerEntity} depends on. Queries use the local
 * node's state, which may lag.
 */
public interface ServerEntityEnvironment {
    /** Returns the server's configured address on the cluster network. */
    String address(ServerName server);

    /**
     * Returns the cluster's lease terms. These are the timing settings of the leases that permit
     * servers to run VMs. A cluster that has no terms yet accepts the proposed terms.
     *
     * @param replaceExisting whether the proposed terms should also replace existing terms
     */
    CompletionStage<LeaseTerms> proposeLeaseTerms(
            LeaseTerms proposedTerms, boolean replaceExisting);

    /** Notifies the server's node that it is not admitted. Delivery is not guaranteed. */
    void refuseAdmission(ServerName server, String reason);

    /**
     * Returns how long to wait for a server's lease to expire if the journal has no lease terms for
     * that server. The result assumes the longest known terms.
     */
    Duration longestLeaseExpiryWait();

    /** Returns how long a quarantined server must stay up before it receives VMs again. */
    Duration quarantineCoolDown();

    FenceAgent fenceAgent();

    /**
     * Returns the sequence number of the last event that this node has read for the persistence ID.
     */
    long lastSequenceNr(String persistenceId);

    /** Returns whether Belay is currently allowed to relocate VMs automatically. */
    boolean isFailoverEnabled();

    /**
     * Returns whether an unreachable server hosts only lockstep VMs (which run on two servers at
     * once) whose other server is unreachable too. Fencing such a server would be pointless.
     */
    boolean hostsOnlyUnreachablePairs(ServerName server);

    /**
     * Returns whether the server hosts a lockstep VM. Such a VM can keep running after the server's
     * lease expires.
     */
    boolean hostsLockstepReplicas(ServerName server);

    /**
     * Returns how long a server may be unresponsive before its fence agent is called. If the result
     * is empty, unresponsiveness alone does not trigger the agent until the lease has expired.
     */
    Optional<Duration> silenceBeforeFencing();

    boolean isReachable(ServerName server);

    /** Subscribes to the local failure detector's notifications about the server. */
    void subscribe(ServerName server, ActorRef<ServerFailureDetector.Notification> listener);

    /** Sends the action to its recipient. Delivery is not guaranteed. */
    void dispatch(ServerAction action);
}
