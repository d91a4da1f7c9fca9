package dev.belay.node;

import java.time.Duration;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * Whether the others have left this node's cluster and are in one of their own: the journal has a
 * quorum, but most of its voters are no members here, for longer than they need to join. A node
 * that joined just as they left may take its cluster for theirs, and even them for its members.
 */
final class ExclusionDetector {
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    /**
     * A voter that this node takes for a member.
     *
     * @param isReachable whether it answers this node
     * @param hasSeenGossip whether it has taken the newest list of members that this node knows. Who
     *     answers and does not listen knows nothing of this node
     */
    record VotingMember(boolean isReachable, boolean hasSeenGossip) {
        private boolean isIgnoringGossip() {
            return isReachable && !hasSeenGossip;
        }
    }

    private @Nullable Duration inMinoritySince;

    /**
     * @param members voters that this node takes for members, itself among them if it is one
     * @param voterCount how many there are
     * @param hasQuorum whether the journal has one for this node
     * @param now on a clock that never jumps
     */
    boolean isExcluded(Collection<VotingMember> members, long voterCount, boolean hasQuorum, Duration now) {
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
     * Counts the voters that are members here. A silent one counts, as the resolver decides about
     * it. But if another voter answers and ignores this node, the silent one may have taken this
     * node in and then ended. Nobody would ever take it out, so only those that listen count then.
     */
    private static long countMembers(Collection<VotingMember> members) {
        return members.stream().anyMatch(VotingMember::isIgnoringGossip)
                ? members.stream().filter(VotingMember::hasSeenGossip).count()
                : members.size();
    }
}
