package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import dev.belay.model.LeaseTerms;
import java.time.Duration;

/** What the cluster's entity is told. */
public sealed interface ClusterInput {
    /** An operator's wish. */
    sealed interface Request extends ClusterInput {}

    /**
     * Disarm automatic moves for {@code duration}; while they are stopped: for so long from now on.
     */
    record Disarm(@WireName("length") Duration duration, @WireName("by") String requestedBy, String reason) implements Request {}

    /** Move VMs again. */
    record Arm() implements Request {}

    /**
     * A server asks to be admitted with these. The first ones are the cluster's.
     *
     * @param replaceExisting an operator wants them to be the cluster's from now on
     */
    @WireName("OfferTerms") record ProposeLeaseTerms(LeaseTerms terms, boolean replaceExisting) implements ClusterInput {}

    /** The time of the disarming of this number is over, on the waiter's own clock. */
    @WireName("TimeOver") record DisarmExpired(long periodNumber) implements ClusterInput {}
}
