package dev.belay.node;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import java.util.Collection;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the other nodes have formed a Pekko cluster without this node. This can happen if
 * this node joined a cluster just as the other members left it. This node may then still list those
 * nodes as members.
 *
 * <p>This node counts as excluded if two conditions hold for longer than {@link #JOIN_TIMEOUT}:
 * Raft has a quorum, and this node's Pekko cluster does not contain a majority of the Raft voters.
 */
final class ExclusionDetector {
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    /** Starved nodes gossip slowly, but an excluded one must still restart eventually. */
    static final Duration MAX_STARVATION = Duration.ofMinutes(10);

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
    private Duration timeoutStartedAt = Duration.ZERO;

    /** Restarts the timeout, because this node or most voters lack CPU time. */
    void onStarvation(Duration now) {
        if (inMinoritySince != null && now.minus(inMinoritySince).compareTo(MAX_STARVATION) <= 0) {
            timeoutStartedAt = now;
        }
    }

    /**
     * Records an observation, and returns whether this node has been in a minority for too long.
     *
     * @param members the voters that this node regards as members, including itself if it votes
     * @param startingVoters counts the voters that have not joined any cluster yet
     * @param hasQuorum whether this node is in contact with a Raft quorum
     * @param now the current time on a monotonic clock
     */
    boolean updateAndCheckExcluded(
            Collection<VotingMember> members,
            LongSupplier startingVoters,
            long voterCount,
            boolean hasQuorum,
            Duration now) {
        if (2 * countVotersInCluster(members) > voterCount || !hasQuorum) {
            inMinoritySince = null;
            return false;
        }
        if (inMinoritySince == null) {
            inMinoritySince = now;
            timeoutStartedAt = now;
        }
        // Voters that are still starting cannot have formed another cluster.
        boolean mayBeSlow =
                2 * (countVotersInCluster(members) + startingVoters.getAsLong()) > voterCount;
        return now.minus(timeoutStartedAt)
                        .compareTo(mayBeSlow ? ServerLiveness.REJOIN_TIMEOUT : JOIN_TIMEOUT)
                > 0;
    }

    /**
     * Counts the voters in this node's cluster. Unreachable voters normally count, because removing
     * them is the split brain resolver's job.
     *
     * <p>If a reachable voter has not seen this node's gossip, the member list may be wrong. In
     * that case, only the voters that have seen the gossip count, because the list may also contain
     * an unreachable voter that is never removed. This happens if a voter accepts this node's join
     * and terminates before informing the other members.
     */
    private static long countVotersInCluster(Collection<VotingMember> members) {
        return members.stream().anyMatch(VotingMember::isIgnoringGossip)
                ? members.stream().filter(VotingMember::hasSeenGossip).count()
                : members.size();
    }
}
