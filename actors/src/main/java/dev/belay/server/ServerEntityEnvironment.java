package dev.belay.server;

import dev.belay.cluster.ServerFailureDetector;
import dev.belay.decision.server.ServerAction;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorRef;

/** What a server's entity reaches outside of itself. */
public interface ServerEntityEnvironment {
    /** Where the configuration says that the server is, on the cluster network. */
    String address(ServerName server);

    /**
     * The cluster's lease terms, which are {@code proposedTerms} when it has none yet.
     *
     * @param replaceExisting they become the cluster's in any case
     */
    CompletionStage<LeaseTerms> proposeLeaseTerms(LeaseTerms proposedTerms, boolean replaceExisting);

    /** Tells the server's node why it is not admitted, best effort. */
    void refuseAdmission(ServerName server, String reason);

    /**
     * How long to wait for the leases of a server of which the journal does not say which terms
     * they had: as long as for the longest that this node knows of.
     */
    Duration longestLeaseWait();

    /** How long a quarantined server has to be up until it gets new VMs again. */
    Duration coolDown();

    FenceAgent fenceAgent();

    /** The newest event of this persistence id that this node has read; it may lag. */
    long lastSequenceNr(String persistenceId);

    /** Whether Belay may move VMs by itself now, as far as this node knows. */
    boolean isArmed();

    /**
     * Whether all that runs on this server, which does not answer, are halves of pairs whose other
     * server does not answer either, as far as this node knows.
     */
    boolean hostsOnlyUnreachablePairs(ServerName server);

    /** Whether a VM in lockstep has a half there, which does not live by its lease alone. */
    boolean hostsLockstepReplicas(ServerName server);

    /**
     * How long a server may be silent before its fence agent is called; empty: silence alone never
     * calls it before the lease is waited out.
     */
    Optional<Duration> fenceAfterSilence();

    /** Whether this node's membership sees the server. */
    boolean isReachable(ServerName server);

    /** This node's membership tells {@code listener} whether the server answers. */
    void subscribe(ServerName server, ActorRef<ServerFailureDetector.Notification> listener);

    /** Sends the action on its way, best effort. */
    void dispatch(ServerAction action);
}
