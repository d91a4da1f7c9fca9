package dev.belay.cluster;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the minority side of a Pekko cluster partition downs itself. A minority without VMs
 * downs itself at once.
 *
 * <p>A minority that hosts VMs waits for as long as there is no Raft quorum. During that time, it
 * can make no decisions and has no other cluster to join.
 *
 * <p>A restored quorum shows that the missing nodes are running again. They should soon rejoin the
 * Pekko cluster, but an unreachable Pekko member can block their joining. If they have not rejoined
 * within a timeout, the minority downs itself and joins again.
 */
final class MinorityWaitPolicy {
    /**
     * {@link #shouldWait} is called only during a partition. If two calls are further apart than
     * this duration, they belong to different partitions.
     */
    private static final Duration MAX_GAP_BETWEEN_CHECKS = Duration.ofSeconds(2);

    private @Nullable Duration lastCheckedAt;
    private @Nullable Duration quorumSince;

    /**
     * Returns whether this side should keep waiting.
     *
     * @param hasPekkoMajority whether a majority of the Raft voters are on this side of the Pekko
     *     partition
     * @param now the time on a monotonic clock
     */
    boolean shouldWait(
            boolean hasPekkoMajority, boolean hasVms, boolean hasRaftQuorum, Duration now) {
        if (hasPekkoMajority || !hasRaftQuorum || isNewPartition(now)) {
            quorumSince = null;
        }
        lastCheckedAt = now;
        if (quorumSince == null && !hasPekkoMajority && hasRaftQuorum) {
            quorumSince = now;
        }
        boolean timedOut =
                quorumSince != null
                        && now.minus(quorumSince).compareTo(ServerLiveness.REJOIN_TIMEOUT) > 0;
        return !hasPekkoMajority && hasVms && !timedOut;
    }

    private boolean isNewPartition(Duration now) {
        return lastCheckedAt == null
                || now.minus(lastCheckedAt).compareTo(MAX_GAP_BETWEEN_CHECKS) > 0;
    }
}
