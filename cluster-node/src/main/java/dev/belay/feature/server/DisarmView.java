package dev.belay.feature.server;

import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.Disarming;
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
        Optional<String> by,
        Optional<String> reason,
        Optional<Long> leftSeconds) {
    static DisarmView of(ClusterState state) {
        var disarming = state.disarming();
        return new DisarmView(
                disarming.isPresent(),
                disarming.map(Disarming::at),
                disarming.map(Disarming::until),
                disarming.map(Disarming::by),
                disarming.map(Disarming::reason),
                disarming.map(why -> why.left(Instant.now()).toSeconds()));
    }
}
