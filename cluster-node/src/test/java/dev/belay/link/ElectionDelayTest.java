package dev.belay.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.os.TimeMark;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ElectionDelayTest {
    private final ElectionDelay delay = new ElectionDelay();

    @Test
    void calmLinksDelayNothing() {
        assertThat(delay.remaining(Duration.ofSeconds(1)).isPositive()).isFalse();
    }

    @Test
    void faultHoldsBackAnElectionUntilTcpHasRetransmitted() {
        var start = TimeMark.now();
        var remaining = delay.remaining(Duration.ofMillis(100));
        assertThat(remaining.plus(start.elapsed())).isGreaterThanOrEqualTo(Duration.ofMillis(300));
        assertThat(remaining).isLessThanOrEqualTo(Duration.ofMillis(300));
    }

    @Test
    void flappingLinkCannotPostponeAnElectionForever() {
        await().atMost(Duration.ofSeconds(30))
                .until(() -> !delay.remaining(Duration.ZERO).isPositive());
    }
}
