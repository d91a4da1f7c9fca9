package dev.belay.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ElectionDelayTest {
    private final ElectionDelay delay = new ElectionDelay();

    @Test
    void calmLinksDelayNothing() {
        assertThat(delay.remaining(Duration.ofSeconds(1)).isPositive()).isFalse();
    }

    @Test
    void flappingLinkCannotPostponeAnElectionForever() {
        await().atMost(Duration.ofSeconds(30))
                .until(() -> !delay.remaining(Duration.ZERO).isPositive());
    }
}
