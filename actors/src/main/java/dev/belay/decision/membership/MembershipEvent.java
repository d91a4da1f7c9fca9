package dev.belay.decision.membership;

import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A change to the {@link MemberList}. These events are stored permanently. In each event, {@code
 * nodes} is the complete membership after the change, and {@code raftIdsIssued} counts the Raft
 * peer IDs that have been assigned so far.
 */
public sealed interface MembershipEvent extends JournalEvent {
    record ClusterFounded(Instant at, Member founder) implements MembershipEvent {}

    @WireName("TokenMade")
    record JoinTokenCreated(
            Instant at, @WireName("hash") String tokenHash, @WireName("end") Instant expiresAt)
            implements MembershipEvent {}

    /** A node joined and used up its join token. */
    record NodeAdded(
            Instant at,
            ServerName name,
            @WireName("hash") String tokenHash,
            @WireName("insteadOf") Optional<ServerName> replacedNode,
            List<Member> nodes,
            @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}

    /** An operator set the maximum number of voters to 3 or 5. */
    @WireName("VotersChosen")
    record MaxVotersSet(
            Instant at,
            @WireName("most") int maxVoters,
            List<Member> nodes,
            @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}

    record NodeRemoved(
            Instant at, ServerName name, List<Member> nodes, @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}

    /**
     * An operator gave up all nodes but one (safety rule 36). Unused join tokens become invalid.
     */
    record ClusterRecovered(Instant at, Member survivor, List<ServerName> lostNodes)
            implements MembershipEvent {}

    record NodeAddressChanged(Instant at, ServerName name, String address)
            implements MembershipEvent {}
}
