package dev.belay.cluster.version;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Determines when to upgrade the cluster version, which selects the data formats that all nodes
 * use. The upgrade is due only after all nodes have supported the next version for some time. The
 * delay leaves time to return to the old release, which is impossible after the upgrade.
 *
 * @param supportedSince the monotonic time since which all nodes have supported the next version;
 *     empty while any node is unreachable or does not support it
 */
public record VersionUpgradeTimer(Optional<Duration> supportedSince) {
    public static final VersionUpgradeTimer NOT_STARTED = new VersionUpgradeTimer(Optional.empty());

    public VersionUpgradeTimer update(
            int currentVersion,
            Collection<ServerName> nodes,
            Map<ServerName, BuildVersion> buildsOfUpNodes,
            Duration now) {
        if (!blockingNodes(currentVersion, nodes, buildsOfUpNodes).isEmpty()) {
            return NOT_STARTED;
        }
        return supportedSince.isPresent() ? this : new VersionUpgradeTimer(Optional.of(now));
    }

    public boolean isDue(Duration now, Duration delay) {
        return supportedSince.filter(start -> now.minus(start).compareTo(delay) >= 0).isPresent();
    }

    /**
     * Returns the newest cluster version that all the builds support. If a release was skipped, the
     * result can be several versions above the current cluster version.
     */
    public static int targetVersion(Collection<BuildVersion> builds) {
        return builds.stream()
                .mapToInt(BuildVersion::maxClusterVersion)
                .reduce(ClusterVersion.NEWEST, Math::min);
    }

    /** Returns the nodes that are unreachable or do not support the next version. */
    public static List<ServerName> blockingNodes(
            int currentVersion,
            Collection<ServerName> nodes,
            Map<ServerName, BuildVersion> buildsOfUpNodes) {
        return nodes.stream()
                .filter(node ->
                        !buildsOfUpNodes.containsKey(node)
                                || buildsOfUpNodes.get(node).maxClusterVersion() <= currentVersion)
                .toList();
    }
}
