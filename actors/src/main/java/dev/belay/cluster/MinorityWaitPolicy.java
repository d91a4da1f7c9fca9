package dev.belay.cluster;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long the nodes on a side of a partition without a majority wait, because VMs are there. While
 * the journal has no quorum for them they wait for ever: they decide nothing, and there is nothing
 * to join. Once it has one, those who were cut off or booted anew come back to them. If this side
 * is still no majority some time after that, somebody stays away, and keeps those who came back
 * from joining. So this side goes as any other would, and joins anew.
 */
final class MinorityWaitPolicy {
    /**
     * After such a pause between two questions an earlier partition is over: nobody asks while all
     * nodes are heard.
     */
    private static final Duration RESET_AFTER = Duration.ofSeconds(2);

    private @Nullable Duration lastCheckedAt;
    private @Nullable Duration quorumSince;

    /**
     * @param hasMajority whether this side has one
     * @param hasVms whether VMs are there
     * @param hasQuorum whether the journal has a quorum for this node
     * @param now on a clock that never jumps
     */
    boolean shouldWait(boolean hasMajority, boolean hasVms, boolean hasQuorum, Duration now) {
        if (hasMajority || !hasQuorum || isNewPartition(now)) {
            quorumSince = null;
        }
        lastCheckedAt = now;
        if (quorumSince == null && !hasMajority && hasQuorum) {
            quorumSince = now;
        }
        boolean timedOut =
                quorumSince != null
                        && now.minus(quorumSince).compareTo(ServerLiveness.REJOIN_TIMEOUT) > 0;
        return !hasMajority && hasVms && !timedOut;
    }

    private boolean isNewPartition(Duration now) {
        return lastCheckedAt == null || now.minus(lastCheckedAt).compareTo(RESET_AFTER) > 0;
    }
}
