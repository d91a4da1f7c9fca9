package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FilterDelayEstimatorTest {
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final FilterDelayEstimator estimator = new FilterDelayEstimator(MARGIN_NANOS);

    @Test
    void allowanceIsMarginWhenKernelIsFast() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(2));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MARGIN_NANOS);
    }

    @Test
    void allowanceIsTwiceMeasuredDurationWhenKernelIsSlow() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(400));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(TimeUnit.MILLISECONDS.toNanos(800));
    }

    /** It would never be tried again, and so the gate stay closed for ever. */
    @Test
    void ignoresDelayThatWouldConsumeEntireLease() {
        estimator.recordDuration(TimeUnit.MILLISECONDS.toNanos(1500));
        assertThat(estimator.allowance(LEASE_NANOS)).isEqualTo(MARGIN_NANOS);
    }
}
