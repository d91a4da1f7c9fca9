package dev.belay.decision.cluster;

import dev.belay.model.LeaseTerms;
import dev.belay.model.WireName;
import java.time.Duration;

/** An input to {@link ClusterStateMachine}. */
public sealed interface ClusterInput {
    /** A request from an operator. */
    sealed interface Request extends ClusterInput {}

    /**
     * Disables automatic failover for the given duration, starting now. This request replaces any
     * earlier {@code Disarm} request.
     */
    record Disarm(
            @WireName("length") Duration duration,
            @WireName("by") String requestedBy,
            String reason)
            implements Request {}

    /** Enables automatic failover again. */
    record Arm() implements Request {}

    /**
     * Proposes a joining server's lease terms (timing settings). The whole cluster uses the first
     * terms that are proposed.
     *
     * @param replaceExisting whether an operator asked to replace the cluster's terms
     */
    @WireName("OfferTerms")
    record ProposeLeaseTerms(LeaseTerms terms, boolean replaceExisting) implements ClusterInput {}

    /**
     * The period of a {@link Disarm} request has elapsed, according to the node that ran the timer.
     */
    @WireName("TimeOver")
    record DisarmExpired(long periodNumber) implements ClusterInput {}
}
