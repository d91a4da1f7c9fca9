package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerLiveness;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class MinorityWaitPolicyTest {
    private static final long REJOIN_TIMEOUT_SECONDS = ServerLiveness.REJOIN_TIMEOUT.toSeconds();

    private final MinorityWaitPolicy policy = new MinorityWaitPolicy();
    private long nowSeconds = 1_000;

    /** Looks each second for so long, at a side without a majority that holds a pair. */
    private boolean isWaitingAfter(boolean hasQuorum, long seconds) {
        boolean waiting = true;
        for (long end = nowSeconds + seconds; nowSeconds < end; nowSeconds++) {
            waiting = policy.shouldWait(false, true, hasQuorum, Duration.ofSeconds(nowSeconds));
        }
        return waiting;
    }

    @Test
    void waitsIndefinitelyWithoutQuorum() {
        assertThat(isWaitingAfter(false, 100_000)).isTrue();
    }

    @Test
    void stopsWaitingAfterTimeoutOnceQuorumIsReachable() {
        isWaitingAfter(false, 100);
        assertThat(isWaitingAfter(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
        assertThat(isWaitingAfter(true, 2)).isFalse();
    }

    @Test
    void timeoutRestartsWhenQuorumIsLostAgain() {
        isWaitingAfter(true, REJOIN_TIMEOUT_SECONDS);
        isWaitingAfter(false, 1);
        assertThat(isWaitingAfter(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
    }

    /** Nobody was missed meanwhile. */
    @Test
    void earlierPartitionDoesNotCountTowardTimeout() {
        isWaitingAfter(true, REJOIN_TIMEOUT_SECONDS);
        nowSeconds += 1_000;
        assertThat(isWaitingAfter(true, REJOIN_TIMEOUT_SECONDS)).isTrue();
    }

    @Test
    void waitsOnlyInMinorityThatHostsVms() {
        var now = Duration.ofSeconds(nowSeconds);
        assertThat(policy.shouldWait(true, true, false, now)).isFalse();
        assertThat(policy.shouldWait(false, false, false, now)).isFalse();
    }
}
