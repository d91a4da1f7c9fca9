package dev.belay.decision.cluster;

import dev.belay.model.JournalEvent;
import dev.belay.model.LeaseTerms;
import dev.belay.model.WireName;
import java.time.Instant;

/** A change to the {@link ClusterState}. These events are stored permanently. */
public sealed interface ClusterEvent extends JournalEvent {
    /** Automatic failover was disabled. Periods are numbered from 1. */
    @WireName("ClusterDisarmed")
    record FailoverDisarmed(
            Instant at,
            @WireName("number") long periodNumber,
            @WireName("disarm") DisarmPeriod period)
            implements ClusterEvent {}

    /** All servers admitted after this event must use these lease settings. */
    record LeaseTermsSet(Instant at, LeaseTerms terms) implements ClusterEvent {}

    /** Automatic failover was enabled again. */
    @WireName("ClusterArmed")
    record FailoverArmed(Instant at, @WireName("why") String reason) implements ClusterEvent {}
}
