package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds nodes that do not hear each other though others hear both: only the wire between them is
 * cut. Nobody is fenced for that (safety.md 17), so a person has to be told. When a node dies, some
 * miss it sooner than others; that is over in a moment, and does not count.
 */
final class BrokenLinkDetector {
    private static final Duration MIN_OUTAGE = Duration.ofSeconds(5);

    private record Link(ServerName from, ServerName to) {}

    /** Since when each wire has been cut. */
    private final Map<Link, Duration> brokenSince = new HashMap<>();

    /**
     * @param observersByUnreachable for each missed node, those that miss it
     * @param respondingNodes nodes that are heard by anybody on the side of the majority
     * @param now on a clock that never jumps
     * @return for each node those at the other ends of its cut wires
     */
    Map<ServerName, List<ServerName>> update(
            Map<ServerName, Set<ServerName>> observersByUnreachable, Set<ServerName> respondingNodes, Duration now) {
        var brokenLinks = new HashSet<Link>();
        observersByUnreachable.forEach((unreachableNode, observers) ->
                observers.forEach(observer -> {
                    if (respondingNodes.contains(unreachableNode) && respondingNodes.contains(observer)) {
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
