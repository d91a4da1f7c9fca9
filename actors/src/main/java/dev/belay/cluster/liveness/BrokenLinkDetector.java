package dev.belay.cluster.liveness;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Detects broken links. A link is broken if one node cannot reach another, but other nodes can
 * reach both. The cluster fences neither node (safety rule 17), and only notifies the operator.
 *
 * <p>Brief outages are ignored, because a failed node looks like a broken link until all nodes have
 * detected the failure.
 */
final class BrokenLinkDetector {
    private static final Duration MIN_OUTAGE = Duration.ofSeconds(5);

    private record Link(ServerName from, ServerName to) {}

    private final Map<Link, Duration> brokenSince = new HashMap<>();

    /**
     * Updates the set of broken links from the current reachability.
     *
     * @param observersByUnreachableNode for each unreachable node, the nodes that cannot reach it
     * @param respondingNodes the nodes that are reachable from at least one node in the majority
     *     partition
     * @param now the time on a monotonic clock
     * @return for each node, the peers to which its link is broken
     */
    Map<ServerName, List<ServerName>> update(
            Map<ServerName, Set<ServerName>> observersByUnreachableNode,
            Set<ServerName> respondingNodes,
            Duration now) {
        var brokenLinks = new HashSet<Link>();
        observersByUnreachableNode.forEach((unreachableNode, observers) ->
                observers.forEach(observer -> {
                    if (respondingNodes.contains(unreachableNode)
                            && respondingNodes.contains(observer)) {
                        brokenLinks.add(new Link(unreachableNode, observer));
                        brokenLinks.add(new Link(observer, unreachableNode));
                    }
                }));
        brokenSince.keySet().retainAll(brokenLinks);
        brokenLinks.forEach(link -> brokenSince.putIfAbsent(link, now));
        var peersByNode = new HashMap<ServerName, Set<ServerName>>();
        brokenSince.forEach((link, since) -> {
            if (now.minus(since).compareTo(MIN_OUTAGE) >= 0) {
                peersByNode.computeIfAbsent(link.from(), _ -> new HashSet<>()).add(link.to());
            }
        });
        var sortedPeers = new HashMap<ServerName, List<ServerName>>();
        peersByNode.forEach((node, peers) ->
                sortedPeers.put(
                        node,
                        peers.stream().sorted(Comparator.comparing(ServerName::value)).toList()));
        return sortedPeers;
    }
}
