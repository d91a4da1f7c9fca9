package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The allowance is the time reserved for the kernel to apply a packet filter update. */
class FilterDelayEstimatorTest {
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final FilterDelayEstimator estimator = new FilterDelayEstimator(MARGIN_NANOS);

    @Test
    void allowanceEqualsFixedMarginWhenKernelIsFast() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(2));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MARGIN_NANOS);
    }

    @Test
    void allowanceIsTwiceMeasuredDurationWhenKernelIsSlow() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(400));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(TimeUnit.MILLISECONDS.toNanos(800));
    }

    /**
     * If the allowance used up the whole lease, the filter would never be updated again and would
     * block the guest's traffic forever.
     */
    @Test
    void ignoresDelayThatWouldConsumeEntireLease() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(1500));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MARGIN_NANOS);
    }
}
