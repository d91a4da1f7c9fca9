package dev.belay.cluster.version;

import static java.util.stream.Collectors.joining;

import dev.belay.cluster.NodeDirectory;
import dev.belay.model.ServerName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntSupplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.typed.Cluster;

/**
 * Reports which build each node runs, and whether the current {@link ClusterVersion} allows a
 * feature.
 */
public record NodeVersions(
        ActorSystem<?> system, NodeDirectory nodeDirectory, IntSupplier clusterVersionSupplier) {
    public int clusterVersion() {
        return clusterVersionSupplier.getAsInt();
    }

    /** Returns why the features of the given cluster version are unavailable, if they are. */
    public Optional<String> featureUnavailableReason(int requiredVersion) {
        // A starting node reports the first version, but reaches no entity below the oldest.
        int currentVersion = Math.max(ClusterVersion.OLDEST, clusterVersion());
        if (requiredVersion <= currentVersion) {
            return Optional.empty();
        }
        var builds = builds();
        var blockingNodes = VersionUpgradeTimer.blockingNodes(currentVersion, nodeNames(), builds);
        return Optional.of(
                blockingNodes.isEmpty()
                        ? "All nodes have Belay %s, but the update is not finalized yet. Wait a few minutes, or run belay update --finish"
                                .formatted(BuildVersion.current().release())
                        : describeBlockingNodes(blockingNodes, builds));
    }

    /** Describes the nodes that block an upgrade of the cluster version. */
    public static String describeBlockingNodes(
            List<ServerName> blockingNodes, Map<ServerName, BuildVersion> builds) {
        return blockingNodes.stream()
                .map(node -> {
                    var build = builds.get(node);
                    if (build == null) {
                        return node + " is unreachable";
                    }
                    return node
                            + " has "
                            + (build.release().isEmpty() ? "an older version" : build.release());
                })
                .collect(
                        joining(
                                ", ",
                                "This requires Belay %s on all nodes: "
                                        .formatted(BuildVersion.current().release()),
                                ""));
    }

    public List<ServerName> nodeNames() {
        return nodeDirectory.nodes().stream().map(NodeDirectory.Node::name).toList();
    }

    /** Returns the builds of the nodes that are up and reachable. */
    public Map<ServerName, BuildVersion> builds() {
        var clusterState = Cluster.get(system).state();
        var builds = new HashMap<ServerName, BuildVersion>();
        for (var member : clusterState.getMembers()) {
            if (isUp(member) && !clusterState.getUnreachable().contains(member)) {
                member.address()
                        .getHost()
                        .flatMap(nodeDirectory::nodeAt)
                        .ifPresent(node ->
                                builds.put(
                                        node.name(),
                                        BuildVersion.parse(member.appVersion().version())));
            }
        }
        return builds;
    }

    private static boolean isUp(Member member) {
        return member.status() == MemberStatus.up() || member.status() == MemberStatus.weaklyUp();
    }
}
