package dev.belay.cluster.beacon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.beacon.GossipSchedule.Node;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.Address;
import org.junit.jupiter.api.Test;

class GossipScheduleTest {
    private static final Node LEADER = node(1, true, true);
    private static final Node VOTER = node(2, false, true);
    private static final Node OTHER_VOTER = node(3, false, true);
    private static final Node NON_VOTER = node(4, false, false);
    private static final Node OTHER_NON_VOTER = node(5, false, false);

    private final GossipSchedule schedule = new GossipSchedule();

    private static Node node(int number, boolean isLeader, boolean isVoter) {
        return new Node(new Address("pekko", "belay", "10.0.0." + number, 7355), isLeader, isVoter);
    }

    /** Runs 120 ticks, and returns those at which the peer gets the gossip. */
    private List<Integer> ticksWithGossip(Node self, Node peer, boolean awaitsDowning) {
        var ticks = new ArrayList<Integer>();
        for (int tick = 1; tick <= 120; tick++) {
            if (schedule.nextRecipients(self, List.of(peer), awaitsDowning)
                    .contains(peer.address())) {
                ticks.add(tick);
            }
        }
        return ticks;
    }

    @Test
    void reportGoesToTheLeaderAtOnceAndResendsBackOff() {
        schedule.onReachabilityChanged();
        assertThat(ticksWithGossip(NON_VOTER, LEADER, true)).containsExactly(1, 11, 31, 71, 111);
    }

    @Test
    void leaderInformsOnlyVotersWhileReportsArrive() {
        schedule.onReachabilityChanged();
        assertThat(schedule.nextRecipients(LEADER, List.of(VOTER, NON_VOTER), true))
                .containsExactly(VOTER.address());
    }

    @Test
    void leaderInformsEveryoneOnceReportsHaveStopped() {
        schedule.onReachabilityChanged();
        assertThat(ticksWithGossip(LEADER, NON_VOTER, true)).startsWith(GossipSchedule.QUIET_TICKS);
    }

    @Test
    void flappingLinkDoesNotCutOffNonVoters() {
        int tick = 0;
        do {
            schedule.onReachabilityChanged();
            tick++;
        } while (schedule.nextRecipients(LEADER, List.of(NON_VOTER), true).isEmpty()
                && tick < 1000);
        assertThat(tick).isEqualTo(GossipSchedule.MAX_COLLECTING_TICKS);
    }

    @Test
    void newReportEndsTheBackoff() {
        ticksWithGossip(NON_VOTER, LEADER, true);
        schedule.onReachabilityChanged();
        assertThat(ticksWithGossip(NON_VOTER, LEADER, true)).startsWith(1);
    }

    @Test
    void downingIsAnnouncedAtOnce() {
        schedule.onReachabilityChanged();
        schedule.nextRecipients(LEADER, List.of(VOTER, NON_VOTER), true);
        schedule.onMemberChanged();
        assertThat(schedule.nextRecipients(LEADER, List.of(VOTER, NON_VOTER), false))
                .containsExactly(VOTER.address(), NON_VOTER.address());
    }

    /** A node restarts if it does not learn within 30 s that the voters have seen its gossip. */
    @Test
    void nonVoterAsksEachVoterInTurn() {
        var recipients = new ArrayList<Address>();
        for (int tick = 0; tick < 2 * GossipSchedule.MAX_RESEND_TICKS; tick++) {
            recipients.addAll(
                    schedule.nextRecipients(NON_VOTER, List.of(VOTER, OTHER_VOTER), false));
        }
        assertThat(recipients).containsExactly(VOTER.address(), OTHER_VOTER.address());
    }

    @Test
    void onlyTheLeaderInformsNonVoters() {
        assertThat(GossipSchedule.isResponsible(LEADER, NON_VOTER)).isTrue();
        assertThat(GossipSchedule.isResponsible(VOTER, NON_VOTER)).isFalse();
        assertThat(GossipSchedule.isResponsible(OTHER_NON_VOTER, NON_VOTER)).isFalse();
        assertThat(ticksWithGossip(VOTER, NON_VOTER, false)).isEmpty();
    }
}
