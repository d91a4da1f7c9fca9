package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PeerSilenceDetectorTest {
    private static final Duration TIMEOUT = Duration.ofMillis(600);

    private static Duration at(int millis) {
        return Duration.ofMillis(millis);
    }

    /** Checks every 100 ms until the peer becomes silent or the end time is reached. */
    private static PeerSilenceDetector.CheckResult checkRepeatedly(
            PeerSilenceDetector detector, int fromMillis, int toMillis) {
        var result = new PeerSilenceDetector.CheckResult(detector, false);
        for (int now = fromMillis; now <= toMillis; now += 100) {
            result = result.next().check(at(now), TIMEOUT);
            if (result.becameSilent()) {
                return result;
            }
        }
        return result;
    }

    @Test
    void peerWithHeartbeatsIsNotSilent() {
        var detector = PeerSilenceDetector.startingAt(at(0));
        for (int now = 100; now < 5000; now += 100) {
            detector = detector.onHeartbeat(at(now));
            var result = detector.check(at(now + 50), TIMEOUT);
            assertThat(result.becameSilent()).isFalse();
            detector = result.next();
        }
    }

    @Test
    void reportsSilenceOnce() {
        var result = checkRepeatedly(PeerSilenceDetector.startingAt(at(0)), 100, 2000);
        assertThat(result.becameSilent()).isTrue();
        assertThat(result.next().lastCheckAt()).isEqualTo(at(700));
        assertThat(checkRepeatedly(result.next(), 800, 3000).becameSilent()).isFalse();
    }

    @Test
    void reportsSilenceAgainAfterPeerRecovered() {
        var afterReport = checkRepeatedly(PeerSilenceDetector.startingAt(at(0)), 100, 2000).next();
        assertThat(checkRepeatedly(afterReport.onHeartbeat(at(800)), 800, 3000).becameSilent())
                .isTrue();
    }

    /**
     * If the local process was paused, the peer's heartbeats may still be waiting in the receive
     * queue.
     */
    @Test
    void restartsTimeoutAfterLocalPause() {
        var result = PeerSilenceDetector.startingAt(at(0)).check(at(1000), TIMEOUT);
        assertThat(result.becameSilent()).isFalse();
        assertThat(checkRepeatedly(result.next(), 1100, 1500).becameSilent()).isFalse();
        assertThat(checkRepeatedly(result.next(), 1100, 2500).becameSilent()).isTrue();
    }
}
