package dev.belay.feature.upgrade;

import dev.belay.cluster.Build;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Which versions the cluster and its nodes have.
 *
 * @param version the cluster's
 * @param next the one that it gets when all nodes understand it; empty: this node knows none
 * @param since when the last node came up that understands it; empty: one does not, or is away
 * @param patience how long it takes from then on until the cluster gets it
 */
public record Versions(
        int version,
        Optional<Integer> next,
        Optional<Instant> since,
        Duration patience,
        List<Node> nodes) {
    /**
     * @param build empty: the node is away
     */
    public record Node(ServerName name, Optional<Build> build) {}
}
