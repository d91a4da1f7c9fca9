package dev.belay.feature.upgrade;

import dev.belay.cluster.Build;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * {@link Versions} as JSON.
 *
 * @param next null: the cluster has the newest version that this node knows
 * @param since null: not all nodes are up with the next one
 * @param due when the cluster gets the next one by itself; null: that is not known yet
 */
record VersionView(
        int version,
        Optional<Integer> next,
        Optional<Instant> since,
        Optional<Instant> due,
        List<Node> nodes,
        Optional<String> clusterId) {
    /**
     * @param release null: the node is away, or its release does not tell
     * @param speaks the cluster versions that it understands; none: it is away
     */
    record Node(String name, Optional<String> release, List<Integer> speaks) {
        static Node of(Versions.Node node) {
            return new Node(
                    node.name().value(),
                    node.build().map(Build::release).filter(release -> !release.isEmpty()),
                    node.build().map(Build::speaks).orElse(List.of()));
        }
    }

    static VersionView of(Versions versions, Optional<String> clusterId) {
        return new VersionView(
                versions.version(),
                versions.next(),
                versions.since(),
                versions.since().map(since -> since.plus(versions.patience())),
                versions.nodes().stream().map(Node::of).toList(),
                clusterId);
    }
}
