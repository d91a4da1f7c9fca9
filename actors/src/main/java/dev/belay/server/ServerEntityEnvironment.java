package dev.belay.server;

import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.shutdown.ClusterShutdown;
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
     * Proposes lease terms (timing settings), and returns the terms that the cluster then uses. The
     * proposal is accepted if the cluster has no terms yet, or if {@code replaceExisting} is true.
     */
    CompletionStage<LeaseTerms> proposeLeaseTerms(
            LeaseTerms proposedTerms, boolean replaceExisting);

    /** Notifies the server's node that it is not admitted. Delivery is not guaranteed. */
    void refuseAdmission(ServerName server, String reason);

    /**
     * Returns the longest wait for lease expiry that any known lease terms require. This wait
     * applies to a server that has no lease terms in the journal.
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
     * Returns whether fencing the unreachable server would recover no VM, but could kill a running
     * guest that cannot restart elsewhere.
     */
    boolean isFencingFutile(ServerName server);

    /** Returns whether a VM needs the server powered off, because lease expiry is not enough. */
    boolean needsPowerOff(ServerName server);

    /**
     * Returns how long a server may be unresponsive before its fence agent is called, or empty if
     * the call must wait until the unresponsive server's lease has expired.
     */
    Optional<Duration> silenceBeforeFencing();

    boolean isReachable(ServerName server);

    /** Returns whether the server was removed from the cluster, which is final. */
    boolean isRemoved(ServerName server);

    /** Subscribes to the local failure detector's notifications about the server. */
    void subscribe(ServerName server, ActorRef<ServerFailureDetector.Notification> listener);

    /** Sends the action to its recipient. Delivery is not guaranteed. */
    void dispatch(ServerAction action);

    ClusterShutdown clusterShutdown();
}
