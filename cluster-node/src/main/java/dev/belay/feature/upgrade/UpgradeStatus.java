package dev.belay.feature.upgrade;

import dev.belay.cluster.BuildVersion;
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
 * @param supportedSince when the last node came up that understands it; empty: one does not, or is away
 * @param upgradeDelay how long it takes from then on until the cluster gets it
 */
public record UpgradeStatus(
        int version,
        Optional<Integer> next,
        Optional<Instant> supportedSince,
        Duration upgradeDelay,
        List<Node> nodes) {
    /**
     * @param build empty: the node is away
     */
    public record Node(ServerName name, Optional<BuildVersion> build) {}
}
