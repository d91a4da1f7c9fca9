package dev.belay.decision.membership;

import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import java.util.Optional;

/** What the list of a cluster's nodes is told. */
public sealed interface MembershipInput {
    /** From the first node, again and again until it is in the list. */
    record Establish(Member founder) implements MembershipInput {}

    /** An operator wants another node to join, with the token of this hash. */
    record Invite(String hash) implements MembershipInput {}

    /**
     * A node wants to join.
     *
     * @param hash of the token that it has
     * @param busy why the node whose place it takes cannot go yet; empty: it can, or there is none
     */
    record Enter(
            String hash,
            ServerName name,
            boolean witness,
            String address,
            Optional<ServerName> insteadOf,
            Optional<String> busy)
            implements MembershipInput {}

    /**
     * An operator wants as many nodes to vote.
     *
     * @param most 3 or 5
     */
    record Choose(int most) implements MembershipInput {}

    /**
     * An operator wants a node to go.
     *
     * @param busy why it cannot go yet; empty: it can
     */
    record Remove(ServerName name, Optional<String> busy) implements MembershipInput {}
}
