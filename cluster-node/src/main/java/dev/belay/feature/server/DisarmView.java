package dev.belay.feature.server;

import dev.belay.model.WireName;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.DisarmPeriod;
import java.time.Instant;
import java.util.Optional;

/**
 * Whether Belay moves VMs by itself, as the API shows it. While it does, all fields but the first
 * are null.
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
