package dev.belay.decision.membership;

import dev.belay.model.WireName;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** What happened to the list of a cluster's nodes, as stored for ever. */
public sealed interface MembershipEvent extends JournalEvent {
    record ClusterFounded(Instant at, Member founder) implements MembershipEvent {}

    /**
     * @param tokenHash of the token
     */
    @WireName("TokenMade") record JoinTokenCreated(Instant at, @WireName("hash") String tokenHash, @WireName("end") Instant expiresAt) implements MembershipEvent {}

    /**
     * A node joined, and its token is used up.
     *
     * @param replacedNode the node whose place it took
     * @param nodes all of them from now on
     * @param raftIdsIssued how many votes were ever given
     */
    record NodeAdded(
            Instant at,
            ServerName name,
            @WireName("hash") String tokenHash,
            @WireName("insteadOf") Optional<ServerName> replacedNode,
            List<Member> nodes,
            @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}

    /**
     * An operator wants as many nodes to vote, where there are enough.
     *
     * @param maxVoters 3 or 5
     * @param nodes all of them, with the votes that they shall have from now on
     * @param raftIdsIssued how many votes were ever given
     */
    @WireName("VotersChosen") record MaxVotersSet(Instant at, @WireName("most") int maxVoters, List<Member> nodes, @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}

    /**
     * @param nodes those that are left
     * @param raftIdsIssued how many votes were ever given
     */
    record NodeRemoved(Instant at, ServerName name, List<Member> nodes, @WireName("votes") long raftIdsIssued)
            implements MembershipEvent {}
}
