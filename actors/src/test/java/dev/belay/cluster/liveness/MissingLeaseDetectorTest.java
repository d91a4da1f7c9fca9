package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class MissingLeaseDetectorTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    private final MissingLeaseDetector detector = new MissingLeaseDetector(Duration.ofSeconds(15));

    private static Duration atSecond(long seconds) {
        return Duration.ofSeconds(seconds);
    }

    @Test
    void serverWithoutLeaseTimesOut() {
        for (int second = 0; second <= 15; second++) {
            detector.setLeaseMissing(ALPHA, true, atSecond(second));
            detector.setLeaseMissing(BRAVO, second != 7, atSecond(second));
            assertThat(detector.hasTimedOut(ALPHA, atSecond(second))).isFalse();
        }
        assertThat(detector.hasTimedOut(ALPHA, atSecond(16))).isTrue();
        assertThat(detector.hasTimedOut(BRAVO, atSecond(16)))
                .as("bravo briefly held a lease")
                .isFalse();
        assertThat(detector.hasTimedOut(BRAVO, atSecond(24))).isTrue();
    }

    @Test
    void serverThatRegainsLeaseDoesNotTimeOut() {
        detector.setLeaseMissing(ALPHA, true, atSecond(0));
        detector.setLeaseMissing(ALPHA, false, atSecond(20));
        assertThat(detector.hasTimedOut(ALPHA, atSecond(20))).isFalse();
    }
}
