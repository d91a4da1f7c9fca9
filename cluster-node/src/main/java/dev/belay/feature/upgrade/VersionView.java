package dev.belay.feature.upgrade;

import dev.belay.model.WireName;
import dev.belay.cluster.BuildVersion;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * {@link UpgradeStatus} as JSON.
 *
 * @param next null: the cluster has the newest version that this node knows
 * @param supportedSince null: not all nodes are up with the next one
 * @param upgradeAt when the cluster gets the next one by itself; null: that is not known yet
 */
record VersionView(
        int version,
        Optional<Integer> next,
        @WireName("since") Optional<Instant> supportedSince,
        @WireName("due") Optional<Instant> upgradeAt,
        List<Node> nodes,
        Optional<String> clusterId) {
    /**
     * @param release null: the node is away, or its release does not tell
     * @param supportedVersions the cluster versions that it understands; none: it is away
     */
    record Node(String name, Optional<String> release, @WireName("speaks") List<Integer> supportedVersions) {
        static Node of(UpgradeStatus.Node node) {
            return new Node(
                    node.name().value(),
                    node.build().map(BuildVersion::release).filter(release -> !release.isEmpty()),
                    node.build().map(BuildVersion::supportedVersions).orElse(List.of()));
        }
    }

    static VersionView of(UpgradeStatus status, Optional<String> clusterId) {
        return new VersionView(
                status.version(),
                status.next(),
                status.supportedSince(),
                status.supportedSince().map(start -> start.plus(status.upgradeDelay())),
                status.nodes().stream().map(Node::of).toList(),
                clusterId);
    }
}
