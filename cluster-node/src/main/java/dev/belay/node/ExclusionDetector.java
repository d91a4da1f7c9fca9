package dev.belay.node;

import java.time.Duration;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the other nodes have formed a Pekko cluster without this node. This can happen if
 * the node joined a cluster just as its other members left. The node may even still list them as
 * members.
 *
 * <p>The node counts as excluded if two conditions hold for longer than {@link #JOIN_TIMEOUT}: Raft
 * has a quorum, and this node's Pekko cluster does not contain a majority of the Raft voters.
 */
final class ExclusionDetector {
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    /**
     * A Raft voter in this node's list of Pekko members.
     *
     * @param isReachable whether the voter responds to this node's heartbeats
     * @param hasSeenGossip whether the voter has seen this node's latest membership gossip. A voter
     *     ignores the gossip of nodes outside its own cluster.
     */
    record VotingMember(boolean isReachable, boolean hasSeenGossip) {
        private boolean isIgnoringGossip() {
            return isReachable && !hasSeenGossip;
        }
    }

    private @Nullable Duration inMinoritySince;

    /**
     * Records an observation, and returns whether this node has been in a minority for too long.
     *
     * @param members the voters that this node regards as members, including itself if it votes
     * @param hasQuorum whether this node is in contact with a Raft quorum
     * @param now the current time on a monotonic clock
     */
    boolean updateAndCheckExcluded(
            Collection<VotingMember> members, long voterCount, boolean hasQuorum, Duration now) {
        if (2 * countMembers(members) > voterCount || !hasQuorum) {
            inMinoritySince = null;
            return false;
        }
        if (inMinoritySince == null) {
            inMinoritySince = now;
        }
        return now.minus(inMinoritySince).compareTo(JOIN_TIMEOUT) > 0;
    }

    /**
     * Counts the voters in this node's cluster. Unreachable voters normally count, because the
     * split brain resolver will remove them.
     *
     * <p>That may not happen if a reachable voter ignores this node's gossip. An unreachable voter
     * may then have accepted this node's join and terminated before informing the other members. It
     * would stay in this node's list forever, so in this case a voter counts only if it has seen
     * the gossip.
     */
    private static long countMembers(Collection<VotingMember> members) {
        return members.stream().anyMatch(VotingMember::isIgnoringGossip)
                ? members.stream().filter(VotingMember::hasSeenGossip).count()
                : members.size();
    }
}
