package dev.belay.cluster;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the minority side of a partition downs itself. A side that hosts VMs waits first.
 *
 * <p>While the journal (the Raft log) has no quorum, the side waits indefinitely, because it can
 * make no decisions and has no cluster to join. Once the journal regains quorum, the disconnected
 * or rebooted nodes should rejoin the Pekko cluster. If the side is still a minority after a
 * timeout, an unreachable member is preventing those nodes from joining. The side then downs itself
 * and rejoins.
 */
final class MinorityWaitPolicy {
    /**
     * Checks happen only while nodes are unreachable. A gap longer than this duration therefore
     * means that the previous partition has healed.
     */
    private static final Duration MAX_GAP_BETWEEN_CHECKS = Duration.ofSeconds(2);

    private @Nullable Duration lastCheckedAt;
    private @Nullable Duration quorumSince;

    /**
     * Returns whether this side should keep waiting.
     *
     * @param hasPekkoMajority whether this side has a majority of the voters in the Pekko cluster
     * @param hasRaftQuorum whether this node's journal has a quorum
     * @param now the time on a monotonic clock
     */
    boolean shouldWait(boolean hasPekkoMajority, boolean hasVms, boolean hasRaftQuorum, Duration now) {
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
        return lastCheckedAt == null || now.minus(lastCheckedAt).compareTo(MAX_GAP_BETWEEN_CHECKS) > 0;
    }
}
