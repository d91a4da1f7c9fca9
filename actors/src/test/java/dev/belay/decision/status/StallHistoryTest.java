package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class StallHistoryTest {
    private static final VmName VM = new VmName("db");

    private StallHistory history = StallHistory.empty(Duration.ofMillis(400));

    private void pass(int seconds, int stallMillis) {
        for (int i = 0; i < seconds; i++) {
            history = history.afterSecond(Duration.ofMillis(stallMillis));
        }
    }

    @Test
    void stallsWithinTheLimitAndRareOnesAreNoConcern() {
        pass(100, 600);
        for (int i = 0; i < 10; i++) {
            pass(1, 5000);
            pass(30, 0);
            assertThat(history.concern(VM)).isEmpty();
        }
    }

    @Test
    void thirdStallRaisesAConcernThatLastsUntilAQuietMinute() {
        pass(2, 2700);
        pass(20, 10);
        pass(1, 601);
        assertThat(history.concern(VM).orElseThrow().explanation())
                .contains("up to 2.7 s", "400 ms");

        pass(59, 10);
        assertThat(history.concern(VM)).isPresent();
        pass(1, 10);
        assertThat(history.concern(VM)).isEmpty();
    }
}
