package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PeerSilenceDetectorTest {
    private static final Duration TIMEOUT = Duration.ofMillis(600);

    private static Duration atMillis(int millis) {
        return Duration.ofMillis(millis);
    }

    /** Checks every 100 ms until the peer becomes silent or the end time is reached. */
    private static PeerSilenceDetector.CheckResult checkRepeatedly(
            PeerSilenceDetector detector, int fromMillis, int toMillis) {
        var result = new PeerSilenceDetector.CheckResult(detector, false);
        for (int now = fromMillis; now <= toMillis; now += 100) {
            result = result.updatedDetector().check(atMillis(now), TIMEOUT);
            if (result.becameSilent()) {
                return result;
            }
        }
        return result;
    }

    @Test
    void peerWithHeartbeatsIsNotSilent() {
        var detector = PeerSilenceDetector.startingAt(atMillis(0));
        for (int now = 100; now < 5000; now += 100) {
            detector = detector.onHeartbeat(atMillis(now));
            var result = detector.check(atMillis(now + 50), TIMEOUT);
            assertThat(result.becameSilent()).isFalse();
            detector = result.updatedDetector();
        }
    }

    @Test
    void reportsSilenceOnce() {
        var result = checkRepeatedly(PeerSilenceDetector.startingAt(atMillis(0)), 100, 2000);
        assertThat(result.becameSilent()).isTrue();
        assertThat(result.updatedDetector().lastCheckAt()).isEqualTo(atMillis(700));
        assertThat(checkRepeatedly(result.updatedDetector(), 800, 3000).becameSilent()).isFalse();
    }

    @Test
    void reportsSilenceAgainAfterPeerRecovered() {
        var detector =
                checkRepeatedly(PeerSilenceDetector.startingAt(atMillis(0)), 100, 2000)
                        .updatedDetector();
        assertThat(checkRepeatedly(detector.onHeartbeat(atMillis(800)), 800, 3000).becameSilent())
                .isTrue();
    }

    /**
     * If the local process was paused, the peer's heartbeats may still be waiting in the receive
     * queue.
     */
    @Test
    void restartsTimeoutAfterLocalPause() {
        var result = PeerSilenceDetector.startingAt(atMillis(0)).check(atMillis(1000), TIMEOUT);
        assertThat(result.becameSilent()).isFalse();
        assertThat(checkRepeatedly(result.updatedDetector(), 1100, 1500).becameSilent()).isFalse();
        assertThat(checkRepeatedly(result.updatedDetector(), 1100, 2500).becameSilent()).isTrue();
    }
}
