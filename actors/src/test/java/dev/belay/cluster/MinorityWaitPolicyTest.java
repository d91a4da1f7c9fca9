package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests how long the minority side of a network partition waits before downing itself. */
class MinorityWaitPolicyTest {
    private static final long REJOIN_TIMEOUT_SECONDS = ServerLiveness.REJOIN_TIMEOUT.toSeconds();

    private final MinorityWaitPolicy policy = new MinorityWaitPolicy();
    private long nowSeconds = 1_000;

    /**
     * Polls the policy once per simulated second. The node hosts VMs and is on the minority side of
     * the Pekko cluster.
     *
     * @param hasQuorum whether the node can nevertheless reach a Raft quorum
     */
    private boolean pollAndCheckWaiting(boolean hasQuorum, long seconds) {
        boolean waiting = true;
        for (long end = nowSeconds + seconds; nowSeconds < end; nowSeconds++) {
            waiting = policy.shouldWait(false, true, hasQuorum, Duration.ofSeconds(nowSeconds));
        }
        return waiting;
    }

    @Test
    void waitsIndefinitelyWithoutQuorum() {
        assertThat(pollAndCheckWaiting(false, 100_000)).isTrue();
    }

    @Test
    void stopsWaitingAfterTimeoutOnceQuorumIsReachable() {
        pollAndCheckWaiting(false, 100);
        assertThat(pollAndCheckWaiting(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
        assertThat(pollAndCheckWaiting(true, 2)).isFalse();
    }

    @Test
    void timeoutRestartsWhenQuorumIsLostAgain() {
        pollAndCheckWaiting(true, REJOIN_TIMEOUT_SECONDS);
        pollAndCheckWaiting(false, 1);
        assertThat(pollAndCheckWaiting(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
    }

    /**
     * The time jump simulates a healthy period between two partitions, during which the policy is
     * not polled.
     */
    @Test
    void earlierPartitionDoesNotCountTowardTimeout() {
        pollAndCheckWaiting(true, REJOIN_TIMEOUT_SECONDS);
        nowSeconds += 1_000;
        assertThat(pollAndCheckWaiting(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
    }

    @Test
    void doesNotWaitOnMajoritySideOrWithoutVms() {
        var now = Duration.ofSeconds(nowSeconds);
        assertThat(policy.shouldWait(true, true, false, now)).isFalse();
        assertThat(policy.shouldWait(false, false, false, now)).isFalse();
    }
}
