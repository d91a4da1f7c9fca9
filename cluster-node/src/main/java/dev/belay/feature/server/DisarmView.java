package dev.belay.feature.server;

import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Optional;

/**
 * The API's view of whether automatic failover is temporarily disabled (disarmed). The optional
 * fields are present only while failover is disarmed.
 */
public record DisarmView(
        boolean disarmed,
        Optional<Instant> since,
        Optional<Instant> until,
        @WireName("by") Optional<String> requestedBy,
        Optional<String> reason,
        @WireName("leftSeconds") Optional<Long> remainingSeconds) {
    static DisarmView of(ClusterState state) {
        var disarmPeriod = state.disarmPeriod();
        return new DisarmView(
                disarmPeriod.isPresent(),
                disarmPeriod.map(DisarmPeriod::at),
                disarmPeriod.map(DisarmPeriod::until),
                disarmPeriod.map(DisarmPeriod::requestedBy),
                disarmPeriod.map(DisarmPeriod::reason),
                disarmPeriod.map(period -> period.remaining(Instant.now()).toSeconds()));
    }
}
