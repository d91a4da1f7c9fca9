package dev.belay.feature.upgrade;

import dev.belay.cluster.version.BuildVersion;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The JSON form of {@link UpgradeStatus}.
 *
 * @param next the next cluster version; empty if this node supports no newer version
 * @param supportedSince when all nodes became ready for the next version; empty while any node is
 *     down or does not support it
 * @param upgradeAt when the cluster will upgrade automatically; empty if not yet known
 */
record VersionView(
        int version,
        Optional<Integer> next,
        @WireName("since") Optional<Instant> supportedSince,
        @WireName("due") Optional<Instant> upgradeAt,
        List<Node> nodes,
        Optional<String> clusterId) {
    /**
     * A node's version.
     *
     * @param release empty if the node is unreachable or does not report its release
     * @param supportedVersions the cluster versions that the node supports; empty if the node is
     *     unreachable
     */
    record Node(
            String name,
            Optional<String> release,
            @WireName("speaks") List<Integer> supportedVersions) {
        static Node of(UpgradeStatus.Node node) {
            return new Node(
                    node.name().value(),
                    node.build().map(BuildVersion::release).filter(release -> !release.isEmpty()),
                    node.build().map(BuildVersion::supportedClusterVersions).orElse(List.of()));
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
