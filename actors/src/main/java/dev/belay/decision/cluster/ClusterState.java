package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import dev.belay.model.LeaseTerms;
import java.util.Optional;

/** What holds for the cluster as a whole. */
public sealed interface ClusterState {
    ClusterState INITIAL = new Armed(0, Optional.empty());

    /** How often it was disarmed, so that each time is known by its number. */
    long disarmCount();

    /** Empty until the first server asks to be admitted. */
    Optional<LeaseTerms> leaseTerms();

    Optional<DisarmPeriod> disarmPeriod();

    ClusterState with(LeaseTerms leaseTerms);

    /** Belay moves VMs by itself. */
    record Armed(@WireName("number") long disarmCount, @WireName("terms") Optional<LeaseTerms> leaseTerms) implements ClusterState {
        @Override
        public Optional<DisarmPeriod> disarmPeriod() {
            return Optional.empty();
        }

        @Override
        public Armed with(LeaseTerms newTerms) {
            return new Armed(disarmCount, Optional.of(newTerms));
        }
    }

    /** Belay moves no VM and fences no server by itself, for a while. */
    record Disarmed(@WireName("number") long disarmCount, @WireName("why") DisarmPeriod period, @WireName("terms") Optional<LeaseTerms> leaseTerms)
            implements ClusterState {
        @Override
        public Optional<DisarmPeriod> disarmPeriod() {
            return Optional.of(period);
        }

        @Override
        public Disarmed with(LeaseTerms newTerms) {
            return new Disarmed(disarmCount, period, Optional.of(newTerms));
        }
    }
}
