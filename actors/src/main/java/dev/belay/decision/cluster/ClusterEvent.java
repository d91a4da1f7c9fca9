package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import dev.belay.model.JournalEvent;
import dev.belay.model.LeaseTerms;
import java.time.Instant;

/** What happened to the cluster as a whole, as stored for ever. */
public sealed interface ClusterEvent extends JournalEvent {
    /**
     * @param periodNumber counts from 1
     */
    record ClusterDisarmed(Instant at, @WireName("number") long periodNumber, @WireName("disarm") DisarmPeriod period) implements ClusterEvent {}

    /** All servers that are admitted from here on have these. */
    record LeaseTermsSet(Instant at, LeaseTerms terms) implements ClusterEvent {}

    record ClusterArmed(Instant at, @WireName("why") String reason) implements ClusterEvent {}
}
