package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * A server is reconnecting if it responds to probes again after a network outage, but its cluster
 * heartbeats have not resumed. {@code probeSucceeds} takes the run ID (PID) of the responding
 * process and the time in seconds.
 */
class ReconnectingServersTest {
    private static final String ALPHA_ADDRESS = "192.0.2.11";

    private final ReconnectingServers servers = new ReconnectingServers();

    @Test
    void reconnectingStateExpiresAfterGracePeriod() {
        probeSucceeds("41", 0);
        probeFails(ConnectResult.NO_RESPONSE, 1);
        assertThat(isReconnectingAtSecond(1)).isFalse();

        for (int second = 2; second <= 7; second++) {
            probeSucceeds("41", second);
            assertThat(isReconnectingAtSecond(second)).as("at %d s", second).isTrue();
        }
        assertThat(servers.isInGracePeriod("192.0.2.12", Duration.ofSeconds(7))).isFalse();

        probeSucceeds("41", 8);
        assertThat(isReconnectingAtSecond(8)).isFalse();
    }

    @Test
    void serverThatAlwaysRepliedIsNotReconnecting() {
        probeSucceeds("41", 0);
        probeSucceeds("41", 1);
        assertThat(isReconnectingAtSecond(1)).isFalse();
    }

    @Test
    void flappingServerGetsNewGracePeriodOnlyAfterHeartbeat() {
        probeSucceeds("41", 0);
        probeFails(ConnectResult.NO_RESPONSE, 1);
        probeSucceeds("41", 2);
        probeFails(ConnectResult.NO_RESPONSE, 6);
        assertThat(isReconnectingAtSecond(6)).as("the server may only be slow").isTrue();
        probeSucceeds("41", 7);
        assertThat(isReconnectingAtSecond(8)).isFalse();

        servers.onHeartbeat(ALPHA_ADDRESS);
        probeFails(ConnectResult.NO_RESPONSE, 9);
        probeSucceeds("41", 10);
        assertThat(isReconnectingAtSecond(10)).isTrue();

        servers.onHeartbeat(ALPHA_ADDRESS);
        assertThat(isReconnectingAtSecond(10)).isFalse();
    }

    /**
     * After a node restarts, its old process will never reconnect and must be removed from the
     * cluster.
     */
    @Test
    void restartedProcessIsNotReconnecting() {
        probeSucceeds("41", 0);
        probeFails(ConnectResult.NO_RESPONSE, 1);
        probeSucceeds("42", 2);
        assertThat(isReconnectingAtSecond(2)).isFalse();
    }

    /** A PID can repeat after a restart in a container. */
    @Test
    void refusedConnectionImpliesRestartEvenIfRunIdIsUnchanged() {
        probeSucceeds("1", 0);
        probeFails(ConnectResult.REFUSED, 1);
        probeFails(ConnectResult.NO_RESPONSE, 2);
        probeSucceeds("1", 3);
        assertThat(isReconnectingAtSecond(3)).isFalse();
    }

    private void probeSucceeds(String runId, int second) {
        servers.onProbeResult(
                ALPHA_ADDRESS,
                ConnectResult.RESPONDED,
                Optional.of(runId),
                Duration.ofSeconds(second));
    }

    private void probeFails(ConnectResult result, int second) {
        servers.onProbeResult(ALPHA_ADDRESS, result, Optional.empty(), Duration.ofSeconds(second));
    }

    private boolean isReconnectingAtSecond(int second) {
        return servers.isInGracePeriod(ALPHA_ADDRESS, Duration.ofSeconds(second));
    }
}
