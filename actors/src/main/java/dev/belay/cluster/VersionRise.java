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
 * @param since when the last of them came up with it, on a clock that never jumps; empty: one of
 *     them lacks it or is away
 */
public record VersionRise(Optional<Duration> since) {
    public static final VersionRise NEW = new VersionRise(Optional.empty());

    /**
     * @param builds those of the nodes that are up
     */
    public VersionRise look(
            int version,
            Collection<ServerName> nodes,
            Map<ServerName, Build> builds,
            Duration now) {
        if (!lacking(version, nodes, builds).isEmpty()) {
            return NEW;
        }
        return since.isPresent() ? this : new VersionRise(Optional.of(now));
    }

    public boolean isDue(Duration now, Duration patience) {
        return since.filter(from -> now.minus(from).compareTo(patience) >= 0).isPresent();
    }

    /**
     * Returns the newest version that all of these builds speak. A cluster that skipped a release
     * gets there at once, and not after another wait.
     */
    public static int target(Collection<Build> builds) {
        return builds.stream().mapToInt(Build::newest).reduce(ClusterVersion.NEWEST, Math::min);
    }

    /** The nodes that are away, or do not understand the version after this one. */
    public static List<ServerName> lacking(
            int version, Collection<ServerName> nodes, Map<ServerName, Build> builds) {
        return nodes.stream()
                .filter(node -> !builds.containsKey(node) || builds.get(node).newest() <= version)
                .toList();
    }
}
