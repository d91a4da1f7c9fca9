package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * When the cluster gets its next version: once all of its nodes have understood that for a while,
 * so that nobody wants to go back.
 *
 * @param supportedSince when the last of them came up with it, on a clock that never jumps; empty: one of
 *     them lacks it or is away
 */
public record VersionUpgradeTimer(Optional<Duration> supportedSince) {
    public static final VersionUpgradeTimer NOT_STARTED = new VersionUpgradeTimer(Optional.empty());

    /**
     * @param builds those of the nodes that are up
     */
    public VersionUpgradeTimer update(
            int currentVersion,
            Collection<ServerName> nodes,
            Map<ServerName, BuildVersion> builds,
            Duration now) {
        if (!blockingNodes(currentVersion, nodes, builds).isEmpty()) {
            return NOT_STARTED;
        }
        return supportedSince.isPresent() ? this : new VersionUpgradeTimer(Optional.of(now));
    }

    public boolean isDue(Duration now, Duration delay) {
        return supportedSince.filter(start -> now.minus(start).compareTo(delay) >= 0).isPresent();
    }

    /**
     * Returns the newest version that all of these builds speak. A cluster that skipped a release
     * gets there at once, and not after another wait.
     */
    public static int targetVersion(Collection<BuildVersion> builds) {
        return builds.stream().mapToInt(BuildVersion::maxClusterVersion).reduce(ClusterVersion.NEWEST, Math::min);
    }

    /** The nodes that are away, or do not understand the version after this one. */
    public static List<ServerName> blockingNodes(
            int currentVersion, Collection<ServerName> nodes, Map<ServerName, BuildVersion> builds) {
        return nodes.stream()
                .filter(node -> !builds.containsKey(node) || builds.get(node).maxClusterVersion() <= currentVersion)
                .toList();
    }
}
