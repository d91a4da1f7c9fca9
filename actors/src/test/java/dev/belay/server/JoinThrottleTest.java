package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerInput;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class JoinThrottleTest {
    private final JoinThrottle throttle = new JoinThrottle();

    private static ServerInput.Join join(int memoryMiB) {
        var terms =
                new LeaseTerms(
                        Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));
        return new ServerInput.Join(
                "boot", memoryMiB, new Incarnation(1), false, terms, Optional.empty());
    }

    @BeforeEach
    void admit() {
        throttle.shouldSend(join(1024), true);
        throttle.onAdmitted();
    }

    @Test
    void skipsConfirmedRepeatsThenSendsUntilTheNextConfirmation() {
        for (int i = 0; i < JoinThrottle.SKIPPED_REPEATS; i++) {
            assertThat(throttle.shouldSend(join(1024), true)).isFalse();
        }
        assertThat(throttle.shouldSend(join(1024), true)).isTrue();
        assertThat(throttle.shouldSend(join(1024), true)).isTrue();
    }

    @Test
    void sendsAChangeAtOnce() {
        assertThat(throttle.shouldSend(join(2048), true)).isTrue();
    }

    @Test
    void sendsAtOnceWithoutALease() {
        assertThat(throttle.shouldSend(join(1024), false)).isTrue();
    }
}
