package dev.belay.decision.membership;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The nodes of a cluster that was founded with {@code belay init}, and which of them shall vote.
 * Clusters whose nodes all have the list in their configuration have none here.
 *
 * @param version how many events made it: of two lists the one with more is newer
 * @param nodes in the order in which they joined
 * @param raftIdsIssued how many votes were ever given: the next one gets a number that nobody had
 * @param maxVoters how many nodes vote where there are enough, 3 or 5
 * @param formerNames names of nodes that were removed. They are not given again: whoever has such a name
 *     would be believed about what the old node ran
 */
public record MemberList(
        @WireName("changes") long version,
        List<Member> nodes,
        @WireName("votes") long raftIdsIssued,
        @WireName("most") int maxVoters,
        List<Invitation> invitations,
        @WireName("former") List<ServerName> formerNames) {
    public static final MemberList EMPTY =
            new MemberList(0, List.of(), 0, VoterSelection.DEFAULT_VOTER_COUNT, List.of(), List.of());

    public MemberList {
        nodes = List.copyOf(nodes);
        invitations = List.copyOf(invitations);
        formerNames = List.copyOf(formerNames);
    }

    /**
     * One node.
     *
     * @param address on the cluster's network
     * @param raftId its Raft id, which no other node ever had; empty: it shall not vote
     */
    public record Member(ServerName name, boolean witness, String address, @WireName("vote") String raftId) {
        public boolean hasVote() {
            return !raftId.isEmpty();
        }

        Member withRaftId(String newRaftId) {
            return new Member(name, witness, address, newRaftId);
        }
    }

    /**
     * A token that lets one node join.
     *
     * @param hash of the token, which itself is stored nowhere
     * @param usedBy the node that joined with it: it gets the same answer when it asks again
     */
    public record Invitation(String hash, @WireName("end") Instant expiresAt, Optional<ServerName> usedBy) {}

    public boolean isFounded() {
        return !nodes.isEmpty();
    }

    public Optional<Member> node(ServerName name) {
        return nodes.stream().filter(node -> node.name().equals(name)).findFirst();
    }
}
