package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests the count of servers that vanished (became unreachable) at about the same time as server
 * alpha. If many vanish together, the network has probably failed, so alpha must not be treated as
 * failed.
 *
 * <p>{@code new VanishedServerCount(2, 3)} means that two of three servers vanished. Each count is
 * taken at second 100.
 */
class VanishedServerCountTest {
    private static final Duration WINDOW = Duration.ofSeconds(10);
    private static final Map<ServerName, ServerState> ALL_LIVE =
            Map.of(
                    ALPHA,
                    ServerStateMachineTest.LIVE,
                    BETA,
                    ServerStateMachineTest.LIVE,
                    GAMMA,
                    ServerStateMachineTest.LIVE);
    private static final ServerLiveness HEALTHY =
            ServerLiveness.initial(at(0)).withHeartbeatStatus(true, at(1));

    private static ServerLiveness.Moment at(int seconds) {
        return new ServerLiveness.Moment(Duration.ofSeconds(seconds), Instant.EPOCH);
    }

    private static ServerLiveness lostAt(int seconds) {
        return HEALTHY.withHeartbeatStatus(false, at(seconds));
    }

    private static VanishedServerCount count(
            Map<ServerName, ServerLiveness> liveness, Map<ServerName, ServerState> states) {
        return VanishedServerCount.of(ALPHA, liveness, states, Duration.ofSeconds(100), WINDOW);
    }

    @Test
    void countsSingleLoss() {
        assertThat(count(Map.of(ALPHA, lostAt(100), BETA, HEALTHY, GAMMA, HEALTHY), ALL_LIVE))
                .isEqualTo(new VanishedServerCount(1, 3));
    }

    @Test
    void lossesWithinTheWindowCountTogether() {
        assertThat(count(Map.of(ALPHA, lostAt(100), BETA, lostAt(91), GAMMA, HEALTHY), ALL_LIVE))
                .isEqualTo(new VanishedServerCount(2, 3));
    }

    @Test
    void ignoresServerLostBeforeWindow() {
        assertThat(count(Map.of(ALPHA, lostAt(100), BETA, lostAt(89), GAMMA, HEALTHY), ALL_LIVE))
                .isEqualTo(new VanishedServerCount(1, 2));
    }

    /**
     * A network recovers one link at a time. The last server to reconnect must not look like the
     * only server that failed.
     */
    @Test
    void recentlyReturnedServerCountsAsVanished() {
        assertThat(countWithBeta(afterOutage(75, 90))).isEqualTo(new VanishedServerCount(2, 3));
        assertThat(countWithBeta(afterOutage(75, 89))).isEqualTo(new VanishedServerCount(1, 3));
    }

    /**
     * A server that was only briefly slow must not delay the failover of another server for long.
     */
    @Test
    void shortOutageStopsCountingSoonAfterItEnds() {
        assertThat(countWithBeta(97, afterOutage(96, 98))).isEqualTo(new VanishedServerCount(2, 3));
        assertThat(countWithBeta(97, afterOutage(97, 98))).isEqualTo(new VanishedServerCount(1, 3));
    }

    @Test
    void flappingServerStopsCountingAsVanished() {
        var flapping = afterOutage(75, 85);
        for (int second = 86; second < 100; second += 2) {
            flapping = withProbeResult(flapping, ConnectResult.REFUSED, second);
            flapping = withProbeResult(flapping, ConnectResult.RESPONDED, second + 1);
        }
        assertThat(countWithBeta(flapping)).isEqualTo(new VanishedServerCount(1, 3));
    }

    @Test
    void recentlyRejoinedMemberCountsAsVanished() {
        assertThat(
                        countWithBeta(
                                lostAt(75)
                                        .withHeartbeatStatus(true, at(95))
                                        .withHeartbeatStatus(true, at(99))))
                .isEqualTo(new VanishedServerCount(2, 3));
    }

    /**
     * If a server misses heartbeats but answers probes, the failure detector has raised a false
     * alarm.
     */
    @Test
    void serverThatKeptRespondingToProbesDoesNotCount() {
        var responding = withProbeResult(HEALTHY, ConnectResult.RESPONDED, 2);

        assertThat(
                        countWithBeta(
                                responding
                                        .withHeartbeatStatus(false, at(85))
                                        .withHeartbeatStatus(true, at(95))))
                .isEqualTo(new VanishedServerCount(1, 3));
    }

    @Test
    void ignoresOutageThatEndedBeforeAlphaWasLost() {
        assertThat(countWithBeta(98, afterOutage(92, 97))).isEqualTo(new VanishedServerCount(1, 3));
    }

    @Test
    void ignoresOutageThatBeganLongBeforeAlphaWasLost() {
        assertThat(countWithBeta(afterOutage(50, 99))).isEqualTo(new VanishedServerCount(1, 3));
    }

    private static VanishedServerCount countWithBeta(ServerLiveness beta) {
        return countWithBeta(80, beta);
    }

    private static VanishedServerCount countWithBeta(int alphaLossSecond, ServerLiveness beta) {
        return count(Map.of(ALPHA, lostAt(alphaLossSecond), BETA, beta, GAMMA, HEALTHY), ALL_LIVE);
    }

    /**
     * Returns a server that answers probes again after an outage but has not rejoined the cluster
     * yet.
     */
    private static ServerLiveness afterOutage(int lossSecond, int returnSecond) {
        return withProbeResult(
                withProbeResult(lostAt(lossSecond), ConnectResult.NO_RESPONSE, lossSecond),
                ConnectResult.RESPONDED,
                returnSecond);
    }

    private static ServerLiveness withProbeResult(
            ServerLiveness liveness, ConnectResult result, int second) {
        return liveness.withProbeResults(result, ConnectResult.NO_RESPONSE, at(second));
    }

    @Test
    void ignoresFencedServerThatWasNeverSeenUp() {
        var neverSeen = ServerLiveness.initial(at(100)).withHeartbeatStatus(false, at(100));

        assertThat(
                        count(
                                Map.of(ALPHA, lostAt(100), BETA, neverSeen, GAMMA, HEALTHY),
                                statesWithFenced(BETA)))
                .isEqualTo(new VanishedServerCount(1, 2));
    }

    @Test
    void countsFencedServerThatWasRecentlyUp() {
        assertThat(
                        count(
                                Map.of(ALPHA, lostAt(100), BETA, lostAt(100), GAMMA, HEALTHY),
                                statesWithFenced(BETA)))
                .isEqualTo(new VanishedServerCount(2, 3));
    }

    @Test
    void ignoresServerThatNeverJoined() {
        assertThat(
                        count(
                                Map.of(ALPHA, lostAt(100), BETA, lostAt(100), GAMMA, HEALTHY),
                                Map.of(
                                        ALPHA,
                                        ServerStateMachineTest.LIVE,
                                        BETA,
                                        ServerEventApplier.INITIAL_STATE)))
                .isEqualTo(new VanishedServerCount(1, 2));
    }

    private static Map<ServerName, ServerState> statesWithFenced(ServerName server) {
        return Map.of(ALPHA, ServerStateMachineTest.LIVE, server, ServerStateMachineTest.FENCED);
    }
}
