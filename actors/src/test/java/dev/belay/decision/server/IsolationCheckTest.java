package dev.belay.decision.server;

import static dev.belay.decision.server.ServerLiveness.ConnectResult.ANSWERED;
import static dev.belay.decision.server.ServerLiveness.ConnectResult.REFUSED;
import static dev.belay.decision.server.ServerLiveness.ConnectResult.SILENT;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests how a node detects that it is cut off from all other servers. The first argument of {@code
 * isIsolated} is whether the node has a quorum. Each server is probed on two ports, and {@code
 * SILENT} means that a probe timed out.
 */
class IsolationCheckTest {
    private static final ServerLiveness.Moment NOW =
            new ServerLiveness.Moment(Duration.ZERO, Instant.EPOCH);
    private static final ServerLiveness HEALTHY_SERVER =
            ServerLiveness.initial(NOW).withHeartbeatStatus(true, NOW);
    private static final ServerLiveness UNREACHABLE_SERVER =
            HEALTHY_SERVER.withProbeResults(SILENT, SILENT, NOW).withHeartbeatStatus(false, NOW);

    @Test
    void detectsIsolationBeforeAllHeartbeatsTimeOut() {
        var servers =
                List.of(UNREACHABLE_SERVER, HEALTHY_SERVER.withProbeResults(SILENT, SILENT, NOW));

        assertThat(IsolationCheck.isIsolated(false, servers)).isTrue();
        assertThat(IsolationCheck.isIsolated(true, servers)).isFalse();
    }

    @Test
    void anyProbeResponseRulesOutIsolation() {
        for (var result : List.of(ANSWERED, REFUSED)) {
            var respondingServer = HEALTHY_SERVER.withProbeResults(result, SILENT, NOW);

            assertThat(
                            IsolationCheck.isIsolated(
                                    false, List.of(UNREACHABLE_SERVER, respondingServer)))
                    .isFalse();
        }
    }
}
