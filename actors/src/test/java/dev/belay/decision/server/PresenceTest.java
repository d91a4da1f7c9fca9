package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Evidence;
import dev.belay.decision.server.Presence.ConnectResult;
import dev.belay.decision.server.Presence.Limits;
import dev.belay.decision.server.Presence.Moment;
import dev.belay.decision.server.Presence.Verdict;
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

class PresenceTest {
    private static final Limits LIMITS =
            new Limits(Duration.ofMillis(300), Duration.ofMillis(2500), Duration.ofSeconds(15));
    private static final ServerName ALPHA = new ServerName("alpha");

    /** A history, told in milliseconds. */
    private static final class Seen {
        private Presence presence = Presence.unseen(moment(0));

        static Seen up() {
            return new Seen()
                    .heartbeats(0, true)
                    .tried(0, ConnectResult.ANSWERED, ConnectResult.SILENT);
        }

        Seen heartbeats(long at, boolean come) {
            presence = presence.heartbeats(come, moment(at));
            return this;
        }

        Seen tried(long at, ConnectResult node, ConnectResult replicas) {
            presence = presence.connectTried(node, replicas, moment(at));
            return this;
        }

        /** The same again and again, every 100 ms. */
        Seen tries(long from, long to, ConnectResult node, ConnectResult replicas) {
            for (long at = from; at <= to; at += 100) {
                tried(at, node, replicas);
            }
            return this;
        }

        Class<? extends Verdict> at(long at) {
            return presence.judge(Duration.ofMillis(at), true, LIMITS).getClass();
        }

        Class<? extends Verdict> withoutVmsAt(long at) {
            return presence.judge(Duration.ofMillis(at), false, LIMITS).getClass();
        }

        List<String> words() {
            return presence.evidence(ALPHA, "witness").stream().map(Evidence::what).toList();
        }
    }

    private static Moment moment(long millis) {
        return new Moment(Duration.ofMillis(millis), Instant.ofEpochMilli(millis));
    }

    @Test
    void aMemberWhoseHeartbeatsComeIsFineWhateverElseIsHeard() {
        for (var node : ConnectResult.values()) {
            for (var replicas : ConnectResult.values()) {
                if (node == ConnectResult.REFUSED && replicas == ConnectResult.REFUSED) {
                    continue;
                }
                assertThat(Seen.up().tries(1000, 60_000, node, replicas).at(60_000))
                        .as("%s %s", node, replicas)
                        .isEqualTo(Verdict.Fine.class);
            }
        }
    }

    @Nested
    class WhenEverythingIsRefused {
        @Test
        void theServerIsLostAtTheSecondLookBeforeAnyDetectorNotices() {
            var seen = Seen.up().tried(1000, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(seen.at(1000)).isEqualTo(Verdict.Fine.class);
            seen.tried(1050, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(seen.at(1050)).isEqualTo(Verdict.Lost.class);
            assertThat(seen.words())
                    .containsExactly(
                            "connection to alpha refused: the node process is not running",
                            "connection to the VM watchdogs on alpha also refused: no Belay processes are left");
        }

        @Test
        void aServerWithoutVmsHasTheTimeToComeBack() {
            var seen =
                    Seen.up()
                            .tries(1000, 1800, ConnectResult.REFUSED, ConnectResult.REFUSED)
                            .heartbeats(1800, false);
            assertThat(seen.withoutVmsAt(1800)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.withoutVmsAt(3501)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void aServerThatThisNodeNeverSawMayBeStartingAndIsWaitedFor() {
            var seen =
                    new Seen()
                            .heartbeats(0, false)
                            .tries(0, 15_000, ConnectResult.REFUSED, ConnectResult.REFUSED);
            assertThat(seen.at(15_000)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(15_001)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Nested
    class WhenOnlyTheNodesProcessIsGone {
        @Test
        void itHasTheTimeToComeBack() {
            for (var replicas : List.of(ConnectResult.ANSWERED, ConnectResult.SILENT)) {
                var seen =
                        Seen.up()
                                .tries(1000, 4000, ConnectResult.REFUSED, replicas)
                                .heartbeats(1800, false);
                assertThat(seen.at(3500)).isEqualTo(Verdict.Wait.class);
                assertThat(seen.at(3501)).isEqualTo(Verdict.Lost.class);
            }
        }

        @Test
        void aLongerTimeToComeBackIsNotCutShortByThatOfAnAbsence() {
            var patient = new Limits(LIMITS.silent(), Duration.ofSeconds(60), LIMITS.absent());
            var seen =
                    Seen.up()
                            .tries(1000, 61_000, ConnectResult.REFUSED, ConnectResult.ANSWERED)
                            .heartbeats(1800, false);
            assertThat(seen.presence.judge(Duration.ofMillis(61_000), true, patient))
                    .isInstanceOf(Verdict.Wait.class);
            assertThat(seen.presence.judge(Duration.ofMillis(61_001), true, patient))
                    .isInstanceOf(Verdict.Lost.class);
        }

        @Test
        void onceItAnswersAgainItIsNotLostWhileItJoins() {
            var seen =
                    Seen.up()
                            .tries(1000, 2000, ConnectResult.REFUSED, ConnectResult.ANSWERED)
                            .heartbeats(1800, false)
                            .tries(2100, 16_000, ConnectResult.ANSWERED, ConnectResult.SILENT);
            // As long as two nodes may need to find each other again after a long cut.
            assertThat(seen.at(152_100)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(152_101)).isEqualTo(Verdict.Lost.class);
            assertThat(seen.words())
                    .contains("node process on alpha responds but has not joined the cluster");
            assertThat(seen.heartbeats(152_200, true).at(152_200)).isEqualTo(Verdict.Fine.class);
        }

        @Test
        void aReturningProcessMayBeSlowForAMoment() {
            var seen =
                    Seen.up()
                            .tries(1000, 2000, ConnectResult.REFUSED, ConnectResult.ANSWERED)
                            .heartbeats(1800, false)
                            .tried(2100, ConnectResult.ANSWERED, ConnectResult.SILENT)
                            .tried(2600, ConnectResult.SILENT, ConnectResult.SILENT);
            assertThat(seen.at(5100)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(5101)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void oneThatDiesAgainAndAgainIsNotWaitedForForEver() {
            var seen = Seen.up().heartbeats(1000, false);
            for (long at = 1000; at < 16_000; at += 1000) {
                seen.tried(at, ConnectResult.ANSWERED, ConnectResult.SILENT);
                seen.tried(at + 500, ConnectResult.REFUSED, ConnectResult.ANSWERED);
            }
            assertThat(seen.at(16_000)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(16_001)).isEqualTo(Verdict.Lost.class);
        }

        /** It had joined through a node that was taken out, and has noticed that. */
        @Test
        void oneThatEndsToJoinAnewHasTheTimeToComeBack() {
            var seen =
                    Seen.up()
                            .heartbeats(1000, false)
                            .tries(1000, 40_000, ConnectResult.ANSWERED, ConnectResult.SILENT)
                            .tried(40_100, ConnectResult.SILENT, ConnectResult.SILENT);
            assertThat(seen.at(40_100)).isEqualTo(Verdict.Wait.class);
            seen.tries(40_200, 42_000, ConnectResult.REFUSED, ConnectResult.ANSWERED);
            assertThat(seen.at(42_700)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(42_701)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void oneThatDoesSoAgainAndAgainIsNotWaitedForForEver() {
            var seen = Seen.up().heartbeats(1000, false);
            for (long at = 1000; at < 200_000; at += 40_000) {
                seen.tries(at, at + 39_000, ConnectResult.ANSWERED, ConnectResult.SILENT);
                seen.tried(at + 39_100, ConnectResult.REFUSED, ConnectResult.ANSWERED);
                assertThat(seen.at(at + 39_100))
                        .isEqualTo(at < 160_000 ? Verdict.Wait.class : Verdict.Lost.class);
            }
        }

        @Test
        void anAnswerInBetweenBeginsTheRefusalsAnew() {
            var seen =
                    Seen.up()
                            .heartbeats(1000, false)
                            .tries(1000, 3000, ConnectResult.REFUSED, ConnectResult.ANSWERED)
                            .tried(3100, ConnectResult.ANSWERED, ConnectResult.SILENT)
                            .tries(3200, 4000, ConnectResult.REFUSED, ConnectResult.ANSWERED);
            assertThat(seen.at(4000)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(5701)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Nested
    class WhenItIsSilent {
        @Test
        void theServerIsLostALittleAfterTheDetectorMissedIt() {
            var seen =
                    Seen.up()
                            .tries(1000, 3000, ConnectResult.SILENT, ConnectResult.SILENT)
                            .heartbeats(1800, false);
            assertThat(seen.at(2100)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(2101)).isEqualTo(Verdict.Lost.class);
            assertThat(seen.words())
                    .containsExactly(
                            "no response from the node process on alpha",
                            "no heartbeats from alpha");
        }

        @Test
        void aDetectorThatErrsWhileTheProcessAnswersLosesNobody() {
            var seen =
                    Seen.up()
                            .heartbeats(1000, false)
                            .tries(1000, 9000, ConnectResult.ANSWERED, ConnectResult.SILENT);
            assertThat(seen.at(9000)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.presence.missedSince()).isEmpty();
        }

        @Test
        void oneThatAnEarlierDeciderSawGoIsNotWaitedForAsIfItWereNew() {
            var seen =
                    new Seen()
                            .heartbeats(0, false)
                            .tries(0, 3000, ConnectResult.SILENT, ConnectResult.SILENT);
            assertThat(seen.at(3000)).isEqualTo(Verdict.Wait.class);
            seen.presence = seen.presence.seenByOthers();
            assertThat(seen.at(3000)).isEqualTo(Verdict.Lost.class);
        }

        @Test
        void aServerThatThisNodeNeverSawIsWaitedFor() {
            var seen = new Seen().heartbeats(0, false);
            assertThat(seen.at(15_000)).isEqualTo(Verdict.Wait.class);
            assertThat(seen.at(15_001)).isEqualTo(Verdict.Lost.class);
        }
    }

    @Test
    void beforeTheFirstKnockOnlyItsHeartbeatsAreTold() {
        assertThat(new Seen().heartbeats(1000, false).words())
                .containsExactly("alpha is not in the cluster");
    }

    @Test
    void aReturnLateAfterAFencingIsNotFencedForItsLongAbsence() {
        var seen =
                Seen.up()
                        .heartbeats(1000, false)
                        .tries(1000, 60_000, ConnectResult.SILENT, ConnectResult.SILENT);
        assertThat(seen.at(60_000)).isEqualTo(Verdict.Lost.class);
        seen.tried(60_100, ConnectResult.ANSWERED, ConnectResult.SILENT);
        assertThat(seen.at(60_100)).isEqualTo(Verdict.Wait.class);

        // It was taken out of the cluster, hears of it and starts anew.
        seen.tries(60_500, 62_000, ConnectResult.REFUSED, ConnectResult.ANSWERED);
        assertThat(seen.at(62_000)).isEqualTo(Verdict.Wait.class);
        seen.tries(62_100, 75_100, ConnectResult.ANSWERED, ConnectResult.SILENT)
                .tried(75_100, ConnectResult.SILENT, ConnectResult.SILENT);
        assertThat(seen.at(77_600)).as("one slow answer is no loss").isEqualTo(Verdict.Wait.class);
        assertThat(seen.at(77_601)).isEqualTo(Verdict.Lost.class);
    }

    static Stream<Arguments> everything() {
        return Stream.of(true, false)
                .flatMap(up ->
                        Stream.of(true, false)
                                .flatMap(come ->
                                        Stream.of(ConnectResult.values())
                                                .flatMap(node ->
                                                        Stream.of(ConnectResult.values())
                                                                .map(replicas ->
                                                                        Arguments.of(
                                                                                up, come, node,
                                                                                replicas)))));
    }

    /** One sight of anything loses nobody, and nothing that stays away is waited for for ever. */
    @ParameterizedTest
    @MethodSource("everything")
    void oneLookIsNeverEnoughAndWaitingEnds(
            boolean wasUp, boolean come, ConnectResult node, ConnectResult replicas) {
        var seen = wasUp ? Seen.up() : new Seen();
        seen.heartbeats(1000, come).tried(1000, node, replicas);
        assertThat(seen.at(1000)).isNotEqualTo(Verdict.Lost.class);
        long end = node == ConnectResult.ANSWERED ? 151_001 : 16_001;
        seen.tried(end, node, replicas);
        if (!come) {
            assertThat(seen.at(end)).isEqualTo(Verdict.Lost.class);
        }
    }
}
