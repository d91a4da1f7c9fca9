package dev.belay.decision.server;

import static dev.belay.decision.server.ServerLiveness.ConnectResult.NO_RESPONSE;
import static dev.belay.decision.server.ServerLiveness.ConnectResult.REFUSED;
import static dev.belay.decision.server.ServerLiveness.ConnectResult.RESPONDED;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests how a node detects that it is cut off from all other servers. The first argument of {@code
 * isIsolated} is whether the node has a quorum. Each server is probed on two ports.
 */
class IsolationCheckTest {
    private static final ServerLiveness.Moment NOW =
            new ServerLiveness.Moment(Duration.ZERO, Instant.EPOCH);
    private static final ServerLiveness HEALTHY_SERVER =
            ServerLiveness.initial(NOW).withHeartbeatStatus(true, NOW);
    private static final ServerLiveness UNREACHABLE_SERVER =
            HEALTHY_SERVER
                    .withProbeResults(NO_RESPONSE, NO_RESPONSE, NOW)
                    .withHeartbeatStatus(false, NOW);

    @Test
    void detectsIsolationBeforeAllHeartbeatsTimeOut() {
        var servers =
                List.of(
                        UNREACHABLE_SERVER,
                        HEALTHY_SERVER.withProbeResults(NO_RESPONSE, NO_RESPONSE, NOW));

        assertThat(IsolationCheck.isIsolated(false, servers)).isTrue();
        assertThat(IsolationCheck.isIsolated(true, servers)).isFalse();
    }

    @Test
    void anyProbeResponseRulesOutIsolation() {
        for (var result : List.of(RESPONDED, REFUSED)) {
            var respondingServer = HEALTHY_SERVER.withProbeResults(result, NO_RESPONSE, NOW);

            assertThat(
                            IsolationCheck.isIsolated(
                                    false, List.of(UNREACHABLE_SERVER, respondingServer)))
                    .isFalse();
        }
    }
}
