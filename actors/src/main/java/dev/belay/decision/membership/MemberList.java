package dev.belay.decision.membership;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The cluster's nodes, and which of them should be Raft voters. Only clusters that were created
 * with {@code belay init} use this list. It is empty if the nodes are configured statically.
 *
 * @param version the number of events applied; a newer list has a higher version
 * @param nodes the nodes, in the order in which they joined
 * @param raftIdsIssued how many Raft IDs have ever been issued; used to make new IDs unique
 * @param maxVoters 3 or 5: the number of voters once there are enough nodes
 * @param formerNames the names of removed nodes. A name is never reused, because the cluster would
 *     apply the new node's reports to the old node's VMs.
 */
public record MemberList(
        @WireName("changes") long version,
        List<Member> nodes,
        @WireName("votes") long raftIdsIssued,
        @WireName("most") int maxVoters,
        List<Invitation> invitations,
        @WireName("former") List<ServerName> formerNames) {
    public static final MemberList EMPTY =
            new MemberList(
                    0, List.of(), 0, VoterSelection.DEFAULT_VOTER_COUNT, List.of(), List.of());

    public MemberList {
        nodes = List.copyOf(nodes);
        invitations = List.copyOf(invitations);
        formerNames = List.copyOf(formerNames);
    }

    /**
     * A node of the cluster.
     *
     * @param witness whether the node runs no VMs
     * @param address the node's address on the cluster network
     * @param raftId a Raft ID that no other node has ever had, or empty if the node should not vote
     */
    public record Member(
            ServerName name, boolean witness, String address, @WireName("vote") String raftId) {
        public boolean hasVote() {
            return !raftId.isEmpty();
        }

        public Member withAddress(String newAddress) {
            return new Member(name, witness, newAddress, raftId);
        }

        Member withRaftId(String newRaftId) {
            return new Member(name, witness, address, newRaftId);
        }
    }

    /**
     * A token that lets one node join. Only its hash is stored.
     *
     * @param usedBy the node that joined with the token. That node gets the same reply if it
     *     retries.
     */
    public record Invitation(
            @WireName("hash") String tokenHash,
            @WireName("end") Instant expiresAt,
            Optional<ServerName> usedBy) {}

    /** Returns whether {@code belay init} has created the cluster. */
    public boolean isFounded() {
        return !nodes.isEmpty();
    }

    public Optional<Member> node(ServerName name) {
        return nodes.stream().filter(node -> node.name().equals(name)).findFirst();
    }
}
