package dev.belay.cluster.beacon;

import java.util.Set;

/**
 * What a node tells all others in each {@link Beacon}.
 *
 * @param memberUid the UID of its actor system, or 0 while it has none
 * @param generation the cluster generation that it has joined, or 0
 * @param revision changes whenever one of the replies that other nodes cache does
 * @param logProgress grows with its copy of the cluster log
 * @param unreachableUids the members that it cannot reach, which gossip would tell only later
 * @param isCatchingUp whether it has yet to read the cluster log. Release 0.4.0 does not tell
 */
public record NodeSummary(
        long memberUid,
        long generation,
        boolean hasLease,
        long revision,
        long logProgress,
        long clockMillis,
        Set<Long> unreachableUids,
        boolean isCatchingUp) {}
