package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * A packet filter passes a guest's traffic until the server's lease expires, so each lease renewal
 * updates the filter. The allowance is the time reserved for the kernel to apply that update.
 */
class FilterDelayEstimatorTest {
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long MIN_ALLOWANCE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final FilterDelayEstimator estimator = new FilterDelayEstimator(MIN_ALLOWANCE_NANOS);

    @Test
    void allowanceEqualsMinimumWhenKernelIsFast() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(2));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MIN_ALLOWANCE_NANOS);
    }

    @Test
    void allowanceIsTwiceMeasuredDurationWhenKernelIsSlow() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(400));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(TimeUnit.MILLISECONDS.toNanos(800));
    }

    /**
     * An allowance as long as the lease would prevent the next update. Without updates, the delay
     * would never be measured again, and the filter would block the guest's traffic forever.
     */
    @Test
    void ignoresDelayThatWouldConsumeEntireLease() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(1500));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MIN_ALLOWANCE_NANOS);
    }
}
