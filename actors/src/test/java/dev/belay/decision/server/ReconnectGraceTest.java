package dev.belay.decision.server;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReconnectGraceTest {
    private static ReconnectGrace isolate(ReconnectGrace grace, int from, int to) {
        return grace.update(true, ofSeconds(from))
                .update(true, ofSeconds(to))
                .update(false, ofSeconds(to));
    }

    @Test
    void countsFromEndOfIsolation() {
        var grace = isolate(ReconnectGrace.NONE, 0, 40);
        assertThat(grace.isActive(ofSeconds(49), ofSeconds(10))).isTrue();
        assertThat(grace.isActive(ofSeconds(50), ofSeconds(10))).isFalse();
    }

    @Test
    void electionsDoNotDelayFailover() {
        var grace = isolate(isolate(ReconnectGrace.NONE, 0, 1), 5, 6);
        assertThat(grace.isActive(ofSeconds(6), ofSeconds(10))).isFalse();
    }
}
