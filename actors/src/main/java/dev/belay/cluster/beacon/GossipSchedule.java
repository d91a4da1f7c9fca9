package dev.belay.cluster.beacon;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pekko.actor.Address;

/**
 * Decides which members get this node's gossip at each of {@link GossipPacer}'s ticks.
 *
 * <p>Changes travel through the leader, which takes a few messages per member. With random gossip,
 * every member's report of a failure is merged many times over.
 */
final class GossipSchedule {
    static final int FIRST_RESEND_TICKS = 10;
    static final int MAX_RESEND_TICKS = 40;
    static final int QUIET_TICKS = 20;
    static final int MAX_COLLECTING_TICKS = 50;

    /**
     * A cluster member.
     *
     * @param isLeader whether it is Pekko's leader, which is unrelated to the Raft leader
     */
    record Node(Address address, boolean isLeader, boolean isVoter) {}

    private record Resend(long sentAt, int interval) {}

    private final Map<Address, Resend> resends = new HashMap<>();
    private long ticks;
    private long collectingSince;
    private long quietAt;
    private int voterTurn;

    void onMemberChanged() {
        resends.clear();
        quietAt = 0;
    }

    void onMemberJoining() {
        resetBackoff();
    }

    void onReachabilityChanged() {
        resetBackoff();
        if (ticks >= quietAt) {
            collectingSince = ticks;
        }
        quietAt = Math.min(ticks + QUIET_TICKS, collectingSince + MAX_COLLECTING_TICKS);
    }

    private void resetBackoff() {
        resends.replaceAll((_, last) -> new Resend(last.sentAt(), FIRST_RESEND_TICKS));
    }

    /** Returns whether it is this node's task to inform the peer. */
    static boolean isResponsible(Node self, Node peer) {
        return self.isLeader() || peer.isLeader() || peer.isVoter();
    }

    /**
     * Advances by one tick, and returns the recipients.
     *
     * @param uninformed the reachable members that are not known to have the latest gossip
     * @param awaitsDowning whether a member is unreachable and not downed yet
     */
    List<Address> nextRecipients(Node self, List<Node> uninformed, boolean awaitsDowning) {
        ticks++;
        Set<Address> addresses = uninformed.stream().map(Node::address).collect(Collectors.toSet());
        resends.keySet().retainAll(addresses);
        // Each member's report of a failure outdates the gossip again. Only voters need it at once.
        boolean isCollectingReports = awaitsDowning && ticks < quietAt;
        var recipients = new ArrayList<Address>();
        for (var peer : uninformed) {
            boolean isUrgent =
                    peer.isLeader()
                            || (self.isLeader() && (peer.isVoter() || !isCollectingReports));
            if (isUrgent && takeTurnIfDue(peer.address())) {
                recipients.add(peer.address());
            }
        }
        // This bypasses a leader that is out of reach, and shows which voters have the gossip.
        var voters =
                uninformed.stream().filter(peer -> peer.isVoter() && !peer.isLeader()).toList();
        boolean isVoterDue = ticks % (self.isVoter() ? FIRST_RESEND_TICKS : MAX_RESEND_TICKS) == 0;
        if (isVoterDue && !self.isLeader() && !voters.isEmpty()) {
            recipients.add(voters.get(Math.floorMod(voterTurn++, voters.size())).address());
        }
        return recipients;
    }

    private boolean takeTurnIfDue(Address peer) {
        var last = resends.get(peer);
        if (last != null && ticks < last.sentAt() + last.interval()) {
            return false;
        }
        int interval =
                last == null ? FIRST_RESEND_TICKS : Math.min(2 * last.interval(), MAX_RESEND_TICKS);
        resends.put(peer, new Resend(ticks, interval));
        return true;
    }
}
