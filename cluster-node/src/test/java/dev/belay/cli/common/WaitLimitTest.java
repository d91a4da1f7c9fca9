package dev.belay.cli.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/**
 * A limit has an optional explicit timeout and a default timeout, in seconds. The flag of {@code
 * isExceeded} says whether a disk is being copied.
 */
class WaitLimitTest {
    private static final Duration DAY = Duration.ofDays(1);

    @Test
    void defaultTimeoutExcludesDiskCopyTime() {
        var limit = new WaitLimit(null, 120);

        assertThat(limit.isExceeded(Duration.ofSeconds(100), false)).isFalse();
        assertThat(limit.isExceeded(DAY, true)).isFalse();
        assertThat(limit.isExceeded(DAY.plusSeconds(19), false)).isFalse();
        assertThat(limit.isExceeded(DAY.plusSeconds(20), false)).isTrue();
    }

    @Test
    void explicitTimeoutIncludesDiskCopyTime() {
        assertThat(new WaitLimit(5, 120).isExceeded(Duration.ofSeconds(5), true)).isTrue();
    }
}
