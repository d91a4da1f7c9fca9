package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class MissingLeaseDetectorTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    private final MissingLeaseDetector detector = new MissingLeaseDetector(Duration.ofSeconds(15));

    private static Duration at(long seconds) {
        return Duration.ofSeconds(seconds);
    }

    @Test
    void serverWithoutLeaseIsLostAfterTimeout() {
        for (int second = 0; second <= 15; second++) {
            detector.update(ALPHA, true, at(second));
            detector.update(BRAVO, second != 7, at(second));
            assertThat(detector.isLost(ALPHA, at(second))).isFalse();
        }
        assertThat(detector.isLost(ALPHA, at(16))).isTrue();
        assertThat(detector.isLost(BRAVO, at(16))).as("bravo briefly held a lease").isFalse();
        assertThat(detector.isLost(BRAVO, at(24))).isTrue();
    }

    @Test
    void serverThatRegainsLeaseIsNotLost() {
        detector.update(ALPHA, true, at(0));
        detector.update(ALPHA, false, at(20));
        assertThat(detector.isLost(ALPHA, at(20))).isFalse();
    }
}
