package dev.belay.decision.cluster;

import dev.belay.model.LeaseTerms;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * Cluster-wide state: whether automatic failover is enabled, and the timing of the leases that
 * permit servers to run VMs.
 */
public sealed interface ClusterState {
    ClusterState INITIAL = new FailoverEnabled(0, Optional.empty());

    /**
     * Returns how many times an operator has disarmed (temporarily disabled) failover. The count
     * also identifies the latest {@link DisarmPeriod}.
     */
    long disarmCount();

    /** Returns the lease settings, or empty until the first server requests admission. */
    Optional<LeaseTerms> leaseTerms();

    Optional<DisarmPeriod> disarmPeriod();

    ClusterState withLeaseTerms(LeaseTerms leaseTerms);

    record FailoverEnabled(
            @WireName("number") long disarmCount,
            @WireName("terms") Optional<LeaseTerms> leaseTerms)
            implements ClusterState {
        @Override
        public Optional<DisarmPeriod> disarmPeriod() {
            return Optional.empty();
        }

        @Override
        public FailoverEnabled withLeaseTerms(LeaseTerms newTerms) {
            return new FailoverEnabled(disarmCount, Optional.of(newTerms));
        }
    }

    /** Automatic failover and fencing are temporarily disabled. */
    record FailoverDisabled(
            @WireName("number") long disarmCount,
            @WireName("why") DisarmPeriod period,
            @WireName("terms") Optional<LeaseTerms> leaseTerms)
            implements ClusterState {
        @Override
        public Optional<DisarmPeriod> disarmPeriod() {
            return Optional.of(period);
        }

        @Override
        public FailoverDisabled withLeaseTerms(LeaseTerms newTerms) {
            return new FailoverDisabled(disarmCount, period, Optional.of(newTerms));
        }
    }
}
