package dev.belay.decision.membership;

import dev.belay.model.WireName;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import java.util.Optional;

/** What the list of a cluster's nodes is told. */
public sealed interface MembershipInput {
    /** From the first node, again and again until it is in the list. */
    @WireName("Establish") record CreateCluster(Member founder) implements MembershipInput {}

    /** An operator wants another node to join, with the token of this hash. */
    record Invite(@WireName("hash") String tokenHash) implements MembershipInput {}

    /**
     * A node wants to join.
     *
     * @param tokenHash of the token that it has
     * @param removalBlocker why the node whose place it takes cannot go yet; empty: it can, or there is none
     */
    @WireName("Enter") record Join(
            @WireName("hash") String tokenHash,
            ServerName name,
            boolean witness,
            String address,
            @WireName("insteadOf") Optional<ServerName> replacedNode,
            @WireName("busy") Optional<String> removalBlocker)
            implements MembershipInput {}

    /**
     * An operator wants as many nodes to vote.
     *
     * @param maxVoters 3 or 5
     */
    @WireName("Choose") record SetMaxVoters(@WireName("most") int maxVoters) implements MembershipInput {}

    /**
     * An operator wants a node to go.
     *
     * @param removalBlocker why it cannot go yet; empty: it can
     */
    record Remove(ServerName name, @WireName("busy") Optional<String> removalBlocker) implements MembershipInput {}
}
