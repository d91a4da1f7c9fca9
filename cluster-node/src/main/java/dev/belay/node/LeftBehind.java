package dev.belay.node;

import java.time.Duration;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * Whether the others have left this node's cluster and are in one of their own: the journal has a
 * quorum, but most of its voters are no members here, for longer than they need to join. A node
 * that joined just as they left may take its cluster for theirs, and even them for its members.
 */
final class LeftBehind {
    static final Duration TO_JOIN = Duration.ofSeconds(30);

    /**
     * A voter that this node takes for a member.
     *
     * @param isReachable whether it answers this node
     * @param listens whether it has taken the newest list of members that this node knows. Who
     *     answers and does not listen knows nothing of this node
     */
    record Fellow(boolean isReachable, boolean listens) {
        private boolean isStranger() {
            return isReachable && !listens;
        }
    }

    private @Nullable Duration since;

    /**
     * @param fellows voters that this node takes for members, itself among them if it is one
     * @param voters how many there are
     * @param hearsQuorum whether the journal has one for this node
     * @param now on a clock that never jumps
     */
    boolean isSo(Collection<Fellow> fellows, long voters, boolean hearsQuorum, Duration now) {
        if (2 * members(fellows) > voters || !hearsQuorum) {
            since = null;
            return false;
        }
        if (since == null) {
            since = now;
        }
        return now.minus(since).compareTo(TO_JOIN) > 0;
    }

    /**
     * Counts the voters that are members here. A silent one counts, as the resolver decides about
     * it. But if another voter answers and ignores this node, the silent one may have taken this
     * node in and then ended. Nobody would ever take it out, so only those that listen count then.
     */
    private static long members(Collection<Fellow> fellows) {
        return fellows.stream().anyMatch(Fellow::isStranger)
                ? fellows.stream().filter(Fellow::listens).count()
                : fellows.size();
    }
}
