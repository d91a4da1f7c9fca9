package dev.belay.feature.upgrade;

import dev.belay.cluster.version.BuildVersion;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The versions of the cluster and its nodes.
 *
 * @param version the current cluster version, which determines the features and data formats that
 *     nodes may use
 * @param next the next cluster version; empty if this node supports no newer version
 * @param supportedSince the time since which all nodes have supported the next version; empty if a
 *     node does not support it or is unreachable
 * @param upgradeDelay the time from {@code supportedSince} until the automatic upgrade
 */
public record UpgradeStatus(
        int version,
        Optional<Integer> next,
        Optional<Instant> supportedSince,
        Duration upgradeDelay,
        List<Node> nodes) {
    /**
     * A node's software version.
     *
     * @param build empty if the node is unreachable
     */
    public record Node(ServerName name, Optional<BuildVersion> build) {}
}
