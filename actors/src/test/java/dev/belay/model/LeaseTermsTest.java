package dev.belay.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * Two instances of a VM can extend each other's deadlines, which is called vouching. These tests
 * cover how long the cluster waits for such an extension to expire.
 */
class LeaseTermsTest {
    @Test
    void waitIsLongerThanNodeRestartGracePeriod() {
        assertThat(LeaseTerms.maxRunTimeAfterPeerExit(Duration.ofMillis(3250)))
                .isGreaterThan(LeaseTerms.NODE_RESTART_GRACE);
    }

    @Test
    void waitIsAtLeastAsLongAsLongestLease() {
        var longestLease = LeaseTerms.NODE_RESTART_GRACE.plusSeconds(10);
        assertThat(LeaseTerms.maxRunTimeAfterPeerExit(longestLease)).isEqualTo(longestLease);
    }
}
