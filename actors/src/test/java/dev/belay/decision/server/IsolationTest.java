package dev.belay.decision.server;

import static dev.belay.decision.server.Presence.ConnectResult.ANSWERED;
import static dev.belay.decision.server.Presence.ConnectResult.REFUSED;
import static dev.belay.decision.server.Presence.ConnectResult.SILENT;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class IsolationTest {
    private static final Presence.Moment NOW = new Presence.Moment(Duration.ZERO, Instant.EPOCH);
    private static final Presence THERE = Presence.unseen(NOW).heartbeats(true, NOW);
    private static final Presence MISSED =
            THERE.connectTried(SILENT, SILENT, NOW).heartbeats(false, NOW);

    @Test
    void aNodeIsCutOffBeforeItMissesTheLastHeartbeat() {
        var servers = List.of(MISSED, THERE.connectTried(SILENT, SILENT, NOW));

        assertThat(Isolation.isCutOff(false, servers)).isTrue();
        assertThat(Isolation.isCutOff(true, servers)).isFalse();
    }

    @Test
    void anyAnswerOfAServerShowsThatItIsNot() {
        for (var answer : List.of(ANSWERED, REFUSED)) {
            var other = THERE.connectTried(answer, SILENT, NOW);

            assertThat(Isolation.isCutOff(false, List.of(MISSED, other))).isFalse();
        }
    }
}
