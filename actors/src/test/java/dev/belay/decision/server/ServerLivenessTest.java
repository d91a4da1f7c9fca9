package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Evidence;
import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.decision.server.ServerLiveness.Moment;
import dev.belay.decision.server.ServerLiveness.Timeouts;
import dev.belay.decision.server.ServerLiveness.Verdict;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests when a server is declared lost, based on cluster heartbeats and on probes of two ports. The
 * server's node process listens on one port, and the watchdogs of its VMs listen on the other.
 */
class ServerLivenessTest {
    /**
     * In order: the timeout for unanswered probes, the restart grace period, and the timeout for a
     * node's absence from the cluster. The last value also serves as the startup grace period.
     */
    private static final Timeouts TIMEOUTS =
            new Timeouts(Duration.ofMillis(300), Duration.ofMillis(2500), Duration.ofSeconds(15));

    private static final ServerName ALPHA = new ServerName("alpha");

    /** Records observations of a server. All times are in milliseconds. */
    private static final class Timeline {
        private ServerLiveness liveness = ServerLiveness.initial(moment(0));

        static Timeline ofHealthyServer() {
            return new Timeline()
                    .setHeartbeats(0, true)
                    .probe(0, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
        }

        Timeline setHeartbeats(long at, boolean hasHeartbeats) {
            liveness = liveness.withHeartbeatStatus(hasHeartbeats, moment(at));
            return this;
        }

        Timeline probe(long at, ConnectResult nodeResult, ConnectResult watchdogResult) {
            liveness = liveness.withProbeResults(nodeResult, watchdogResult, moment(at));
            return this;
        }

        /** Records the same probe results every 100 ms. */
        Timeline probeRepeatedly(
                long from, long to, ConnectResult nodeResult, ConnectResult watchdogResult) {
            for (long at = from; at <= to; at += 100) {
                probe(at, nodeResult, watchdogResult);
            }
            return this;
        }

        Class<? extends Verdict> verdictAt(long at) {
            return liveness.evaluate(Duration.ofMillis(at), true, TIMEOUTS).getClass();
        }

        Class<? extends Verdict> verdictWithoutVmsAt(long at) {
            return liveness.evaluate(Duration.ofMillis(at), false, TIMEOUTS).getClass();
        }

        List<String> evidence() {
            return liveness.evidence(ALPHA, "witness").stream().map(Evidence::description).toList();
        }
    }

    private static Moment moment(long millis) {
        return new Moment(Duration.ofMillis(millis), Instant.ofEpochMilli(millis));
    }

    @Test
    void serverWithHeartbeatsIsHealthyUnlessBothPortsAreClosed() {
        for (var nodeResult : ConnectResult.values()) {
            for (var watchdogResult : ConnectResult.values()) {
                if (nodeResult == ConnectResult.REFUSED
                        && watchdogResult == ConnectResult.REFUSED) {
                    continue;
                }
                assertThat(
                                Timeline.ofHealthyServer()
                                        .probeRepeatedly(1000, 60_000, nodeResult, watchdogResult)
                                        .verdictAt(60_000))
                        .as("%s %s", nodeResult, watchdogResult)
                        .isEqualTo(Verdict.Healthy.class);
            }
        }
    }

    @Nested
    class WhenBothPortsRefuseConnections {
        @Test
        void isLostAfterSecondProbeEvenBeforeHeartbeatTimeout() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .probe(1000, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(timeline.verdictAt(1000)).isEqualTo(Verdict.Healthy.class);
            timeline.probe(1050, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(timeline.verdictAt(1050)).isEqualTo(Verdict.Lost.class);
            assertThat(timeline.evidence())
                    .containsExactly(
                            "connection to alpha refused: the node process is not running",
                            "connection to the VM watchdogs on alpha also refused: no Belay processes are left");
        }

        @Test
        void serverWithoutVmsGetsRestartGracePeriod() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .probeRepeatedly(
                                    1000, 1800, ConnectResult.REFUSED, ConnectResult.REFUSED)
                            .setHeartbeats(1800, false);
            assertThat(timeline.verdictWithoutVmsAt(1800)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictWithoutVmsAt(3501)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void serverThatWasNeverUpGetsStartupGracePeriod() {
            var timeline =
                    new Timeline()
                            .setHeartbeats(0, false)
                            .probeRepeatedly(
                                    0, 15_000, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(timeline.verdictAt(15_000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(15_001)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Nested
    class WhenOnlyNodeProcessIsDown {
        @Test
        void getsRestartGracePeriod() {
            for (var watchdogResult : List.of(ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE)) {
                var timeline =
                        Timeline.ofHealthyServer()
                                .probeRepeatedly(1000, 4000, ConnectResult.REFUSED, watchdogResult)
                                .setHeartbeats(1800, false);
                assertThat(timeline.verdictAt(3500)).isEqualTo(Verdict.Wait.class);
                assertThat(timeline.verdictAt(3501)).isEqualTo(Verdict.Lost.class);
            }
        }

        @Test
        void absenceTimeoutDoesNotShortenRestartGracePeriod() {
            var longRestartTimeouts =
                    new Timeouts(
                            TIMEOUTS.silenceTimeout(),
                            Duration.ofSeconds(60),
                            TIMEOUTS.absenceTimeout());
            var timeline =
                    Timeline.ofHealthyServer()
                            .probeRepeatedly(
                                    1000, 61_000, ConnectResult.REFUSED, ConnectResult.RESPONDED)
                            .setHeartbeats(1800, false);
            assertThat(
                            timeline.liveness.evaluate(
                                    Duration.ofMillis(61_000), true, longRestartTimeouts))
                    .isInstanceOf(Verdict.Wait.class);
            assertThat(
                            timeline.liveness.evaluate(
                                    Duration.ofMillis(61_001), true, longRestartTimeouts))
                    .isInstanceOf(Verdict.Lost.class);
        }

        @Test
        void respondingProcessGetsTimeToRejoin() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .probeRepeatedly(
                                    1000, 2000, ConnectResult.REFUSED, ConnectResult.RESPONDED)
                            .setHeartbeats(1800, false)
                            .probeRepeatedly(
                                    2100,
                                    16_000,
                                    ConnectResult.RESPONDED,
                                    ConnectResult.NO_RESPONSE);
            // The process gets 150 s to rejoin, because two nodes may need that long to reconnect
            // after a long partition.
            assertThat(timeline.verdictAt(152_100)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(152_101)).isEqualTo(Verdict.Lost.class);
            assertThat(timeline.evidence())
                    .contains("node process on alpha responds but has not joined the cluster");
            assertThat(timeline.setHeartbeats(152_200, true).verdictAt(152_200))
                    .isEqualTo(Verdict.Healthy.class);
        }

        @Test
        void restartedProcessMayBeBrieflyUnresponsive() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .probeRepeatedly(
                                    1000, 2000, ConnectResult.REFUSED, ConnectResult.RESPONDED)
                            .setHeartbeats(1800, false)
                            .probe(2100, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE)
                            .probe(2600, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
            assertThat(timeline.verdictAt(5100)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(5101)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void crashLoopingProcessIsEventuallyLost() {
            var timeline = Timeline.ofHealthyServer().setHeartbeats(1000, false);
            for (long at = 1000; at < 16_000; at += 1000) {
                timeline.probe(at, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
                timeline.probe(at + 500, ConnectResult.REFUSED, ConnectResult.RESPONDED);
            }
            assertThat(timeline.verdictAt(16_000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(16_001)).isEqualTo(Verdict.Lost.class);
        }

        /**
         * A node process restarts itself if its seed node turns out to have been removed from the
         * cluster.
         */
        @Test
        void processThatRestartsToRejoinGetsGracePeriod() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .setHeartbeats(1000, false)
                            .probeRepeatedly(
                                    1000,
                                    40_000,
                                    ConnectResult.RESPONDED,
                                    ConnectResult.NO_RESPONSE)
                            .probe(40_100, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
            assertThat(timeline.verdictAt(40_100)).isEqualTo(Verdict.Wait.class);
            timeline.probeRepeatedly(
                    40_200, 42_000, ConnectResult.REFUSED, ConnectResult.RESPONDED);
            assertThat(timeline.verdictAt(42_700)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(42_701)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void processThatKeepsRestartingToRejoinIsEventuallyLost() {
            var timeline = Timeline.ofHealthyServer().setHeartbeats(1000, false);
            for (long at = 1000; at < 200_000; at += 40_000) {
                timeline.probeRepeatedly(
                        at, at + 39_000, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
                timeline.probe(at + 39_100, ConnectResult.REFUSED, ConnectResult.RESPONDED);
                assertThat(timeline.verdictAt(at + 39_100))
                        .isEqualTo(at < 160_000 ? Verdict.Wait.class : Verdict.Lost.class);
            }
        }

        @Test
        void successfulProbeResetsGracePeriod() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .setHeartbeats(1000, false)
                            .probeRepeatedly(
                                    1000, 3000, ConnectResult.REFUSED, ConnectResult.RESPONDED)
                            .probe(3100, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE)
                            .probeRepeatedly(
                                    3200, 4000, ConnectResult.REFUSED, ConnectResult.RESPONDED);
            assertThat(timeline.verdictAt(4000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(5701)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Nested
    class WhenOnlyNodeProcessHangs {
        private final Timeline timeline =
                Timeline.ofHealthyServer()
                        .probeRepeatedly(
                                1000, 3000, ConnectResult.NO_RESPONSE, ConnectResult.RESPONDED)
                        .setHeartbeats(1800, false);

        @Test
        void getsRestartGracePeriodButNoMore() {
            assertThat(timeline.verdictAt(4300)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(4301)).isEqualTo(Verdict.Lost.class);
            assertThat(timeline.evidence())
                    .anyMatch(line -> line.contains("watchdogs accept connections"));
        }

        @Test
        void gracePeriodEndsWhenWatchdogsGoSilent() {
            timeline.probe(3100, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
            assertThat(timeline.verdictAt(3100)).isEqualTo(Verdict.Lost.class);
            assertThat(timeline.liveness.silenceDuration(Duration.ofMillis(3200))).hasMillis(100);
        }

        /** The cluster evicts a hung node, which therefore restarts when it recovers. */
        @Test
        void recoveredProcessGetsTimeToRestart() {
            timeline.probe(4200, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE)
                    .probeRepeatedly(4300, 6800, ConnectResult.REFUSED, ConnectResult.RESPONDED);
            assertThat(timeline.verdictAt(6800)).isEqualTo(Verdict.Wait.class);
        }

        @Test
        void processThatKeepsHangingIsEventuallyLost() {
            for (long at = 4000; at < 19_000; at += 1000) {
                timeline.probe(at, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
                timeline.probe(at + 500, ConnectResult.NO_RESPONSE, ConnectResult.RESPONDED);
            }
            assertThat(timeline.verdictAt(19_000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(19_001)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Nested
    class WhenProbesTimeOut {
        @Test
        void isLostShortlyAfterHeartbeatsStop() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .probeRepeatedly(
                                    1000,
                                    3000,
                                    ConnectResult.NO_RESPONSE,
                                    ConnectResult.NO_RESPONSE)
                            .setHeartbeats(1800, false);
            assertThat(timeline.verdictAt(2100)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(2101)).isEqualTo(Verdict.Lost.class);
            assertThat(timeline.evidence())
                    .containsExactly(
                            "no response from the node process on alpha",
                            "no heartbeats from alpha");
        }

        @Test
        void waitsForProcessThatRespondsWithoutHeartbeats() {
            var timeline =
                    Timeline.ofHealthyServer()
                            .setHeartbeats(1000, false)
                            .probeRepeatedly(
                                    1000, 9000, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
            assertThat(timeline.verdictAt(9000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.liveness.unresponsiveSince()).isEmpty();
        }

        @Test
        void serverKnownToHaveBeenUpGetsNoStartupGracePeriod() {
            var timeline =
                    new Timeline()
                            .setHeartbeats(0, false)
                            .probeRepeatedly(
                                    0, 3000, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
            assertThat(timeline.verdictAt(3000)).isEqualTo(Verdict.Wait.class);
            timeline.liveness = timeline.liveness.markedAsSeenUp();
            assertThat(timeline.verdictAt(3000)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void serverThatWasNeverUpGetsStartupGracePeriod() {
            var timeline = new Timeline().setHeartbeats(0, false);
            assertThat(timeline.verdictAt(15_000)).isEqualTo(Verdict.Wait.class);
            assertThat(timeline.verdictAt(15_001)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Test
    void evidenceBeforeFirstProbeMentionsOnlyMembership() {
        assertThat(new Timeline().setHeartbeats(1000, false).evidence())
                .containsExactly("alpha is not in the cluster");
    }

    @Test
    void earlierAbsenceDoesNotCountAgainstReturningServer() {
        var timeline =
                Timeline.ofHealthyServer()
                        .setHeartbeats(1000, false)
                        .probeRepeatedly(
                                1000, 60_000, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
        assertThat(timeline.verdictAt(60_000)).isEqualTo(Verdict.Lost.class);
        timeline.probe(60_100, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE);
        assertThat(timeline.verdictAt(60_100)).isEqualTo(Verdict.Wait.class);

        // The node is notified that it was removed from the cluster, and restarts.
        timeline.probeRepeatedly(60_500, 62_000, ConnectResult.REFUSED, ConnectResult.RESPONDED);
        assertThat(timeline.verdictAt(62_000)).isEqualTo(Verdict.Wait.class);
        timeline.probeRepeatedly(62_100, 75_100, ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE)
                .probe(75_100, ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE);
        assertThat(timeline.verdictAt(77_600))
                .as("one slow reply does not mean the server is lost")
                .isEqualTo(Verdict.Wait.class);
        assertThat(timeline.verdictAt(77_601)).isEqualTo(Verdict.Lost.class);
    }

    static Stream<Arguments> allObservations() {
        return Stream.of(true, false)
                .flatMap(wasUp ->
                        Stream.of(true, false)
                                .flatMap(hasHeartbeats ->
                                        Stream.of(ConnectResult.values())
                                                .flatMap(nodeResult ->
                                                        Stream.of(ConnectResult.values())
                                                                .map(watchdogResult ->
                                                                        Arguments.of(
                                                                                wasUp,
                                                                                hasHeartbeats,
                                                                                nodeResult,
                                                                                watchdogResult)))));
    }

    @ParameterizedTest
    @MethodSource("allObservations")
    void serverIsLostAfterTimeoutButNeverAfterSingleProbe(
            boolean wasUp,
            boolean hasHeartbeats,
            ConnectResult nodeResult,
            ConnectResult watchdogResult) {
        var timeline = wasUp ? Timeline.ofHealthyServer() : new Timeline();
        timeline.setHeartbeats(1000, hasHeartbeats).probe(1000, nodeResult, watchdogResult);
        assertThat(timeline.verdictAt(1000)).isNotEqualTo(Verdict.Lost.class);
        long end = nodeResult == ConnectResult.RESPONDED ? 151_001 : 16_001;
        timeline.probe(end, nodeResult, watchdogResult);
        if (!hasHeartbeats) {
            assertThat(timeline.verdictAt(end)).isEqualTo(Verdict.Lost.class);
        }
    }
}
