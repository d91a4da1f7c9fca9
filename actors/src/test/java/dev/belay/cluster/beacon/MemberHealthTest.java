package dev.belay.cluster.beacon;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Plays one peer's beacons and heartbeat replies, tick by tick. */
class MemberHealthTest {
    private static final NodeSummary SUMMARY =
            new NodeSummary(1, 1, true, 0, 0, 0, Set.of(), false);

    private long sent = 1000;
    private long peerSequence = 1;
    private int heartbeats;
    private int allowance;
    private boolean isStarved;
    private Contact contact = Contact.first(new Beacon(7, 1, 1000, true, 0, SUMMARY));
    private MemberHealth health = new MemberHealth(0, 0, false, 0, 0, false);

    private void receive(long echo, boolean peerLostNothing) {
        contact =
                contact.afterReceiving(
                        new Beacon(7, ++peerSequence, echo, peerLostNothing, allowance, SUMMARY),
                        false);
    }

    private void tick(boolean hasReplied, boolean isCheckDue) {
        contact = contact.afterTick(sent++);
        health = health.afterTick(Optional.of(contact), hasReplied, isCheckDue, isStarved);
        heartbeats += health.shouldSendHeartbeat() ? 1 : 0;
    }

    private void beacons(int ticks) {
        for (int i = 0; i < ticks; i++) {
            receive(sent, true);
            tick(false, false);
        }
    }

    private void silence(int ticks) {
        for (int i = 0; i < ticks; i++) {
            tick(false, false);
        }
    }

    @Test
    void promptBeaconsReplaceHeartbeats() {
        beacons(1000);
        assertThat(health.silence()).isZero();
        assertThat(heartbeats).isZero();
        assertThat(contact.isPrompt()).isTrue();
    }

    @Test
    void lossCountsAsRecentForTenSeconds() {
        beacons(3);
        silence(Contact.SILENT_AFTER_MISSED - 1);
        assertThat(contact.wasJustLost()).isFalse();
        silence(50);
        assertThat(contact.wasJustLost()).isTrue();
        silence(1);
        assertThat(contact.wasJustLost()).isFalse();
    }

    @Test
    void silenceCountsFromTheLastEchoAndStartsHeartbeats() {
        beacons(3);
        silence(5);
        assertThat(health.silence()).isEqualTo(5);
        assertThat(heartbeats).isEqualTo(4);
    }

    @Test
    void peerThatSendsButDoesNotReceiveIsSilent() {
        beacons(3);
        long lastEcho = sent - 1;
        for (int i = 0; i < 5; i++) {
            receive(lastEcho, true);
            tick(false, false);
        }
        assertThat(health.silence()).isEqualTo(5);
    }

    @Test
    void stalledPeerIsBackWithItsNextBeacon() {
        beacons(3);
        silence(20);
        beacons(1);
        assertThat(health.silence()).isZero();
    }

    @Test
    void afterAnOutageOnlyAHeartbeatEndsTheSilence() {
        beacons(3);
        silence(20);
        assertThat(health.isReconnecting()).isFalse();
        peerSequence += 20;
        beacons(MemberHealth.MAX_RECONNECTING);
        assertThat(health.isReconnecting()).isTrue();
        beacons(100);
        assertThat(health.isReconnecting()).isFalse();
        assertThat(health.silence()).isGreaterThan(100);
        tick(true, false);
        heartbeats = 0;
        beacons(100);
        assertThat(health.silence()).isZero();
        assertThat(heartbeats).isZero();
    }

    @Test
    void lossInTheOtherDirectionStartsHeartbeats() {
        beacons(3);
        receive(sent, false);
        tick(false, false);
        assertThat(heartbeats).isOne();
        assertThat(contact.isPrompt()).isFalse();
    }

    @Test
    void slowActorsAreToleratedButStuckOnesAreNot() {
        tick(false, true);
        beacons(MemberHealth.MAX_UNANSWERED - 1);
        assertThat(health.silence()).isZero();
        assertThat(heartbeats).isEqualTo(3);
        beacons(5);
        assertThat(health.silence()).isEqualTo(5);
    }

    @Test
    void starvedPeerGetsALimitedAllowanceAndNoExtraWork() {
        var meter = new StarvationMeter();
        assertThat(meter.allowanceAfter(Duration.ofSeconds(20)))
                .as("after a single pause")
                .isZero();
        for (int i = 0; i < 10; i++) {
            allowance = meter.allowanceAfter(Duration.ofMillis(500));
        }
        beacons(3);
        silence(StarvationMeter.MAX_ALLOWANCE);
        assertThat(health.silence()).isZero();
        assertThat(heartbeats).isZero();
        silence(5);
        assertThat(health.silence()).isEqualTo(5);
        for (int i = 0; i < 25; i++) {
            allowance = meter.allowanceAfter(Duration.ofMillis(5));
        }
        assertThat(allowance).isZero();
    }

    @Test
    void withoutBeaconsEveryTickSendsAHeartbeat() {
        for (int i = 0; i < 20; i++) {
            health = health.afterTick(Optional.empty(), i < 15, false, false);
            assertThat(health.shouldSendHeartbeat()).isTrue();
        }
        assertThat(health.silence()).isEqualTo(5);
    }

    @Test
    void stuckActorsAreNoticedEvenOnAStarvedPeer() {
        allowance = 1;
        tick(false, true);
        beacons(MemberHealth.MAX_UNANSWERED_IF_SLOW - 1);
        assertThat(health.silence()).isZero();
        beacons(6);
        assertThat(health.silence()).isGreaterThan(5);
    }

    @Test
    void echoOfABeaconThatWasNeverSentProvesNothing() {
        receive(sent + 1, true);
        tick(false, false);
        assertThat(contact.isOverdue()).isTrue();
    }

    @Test
    void waitCountsFromTheEndOfThisNodesStarvation() {
        isStarved = true;
        tick(false, true);
        beacons(10 * MemberHealth.MAX_UNANSWERED);
        isStarved = false;
        beacons(MemberHealth.MAX_UNANSWERED - 1);
        assertThat(health.silence()).isZero();

        beacons(6);
        assertThat(health.silence()).isGreaterThan(4);
    }

    @Test
    void newMemberGetsLongerForItsFirstReply() {
        health = MemberHealth.INITIAL;
        beacons(20);
        tick(false, true);
        beacons(10 * MemberHealth.MAX_UNANSWERED);

        assertThat(health.silence()).isZero();
    }
}
