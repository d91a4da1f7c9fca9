package dev.belay.decision.membership;

import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.Optional;

/** A request to change the cluster's {@link MemberList}. */
public sealed interface MembershipInput {
    /**
     * Creates the member list. The founding node repeats this request until it is listed as a
     * member.
     */
    @WireName("Establish")
    record CreateCluster(Member founder) implements MembershipInput {}

    /** Registers a token with which one node can join. */
    @WireName("Invite")
    record CreateJoinToken(@WireName("hash") String tokenHash) implements MembershipInput {}

    /**
     * Adds a node, optionally replacing another.
     *
     * @param removalBlocker the reason why the replaced node cannot be removed yet, if any
     */
    @WireName("Enter")
    record Join(
            @WireName("hash") String tokenHash,
            ServerName name,
            boolean witness,
            String address,
            @WireName("insteadOf") Optional<ServerName> replacedNode,
            @WireName("busy") Optional<String> removalBlocker)
            implements MembershipInput {}

    /** Sets the maximum number of voters to 3 or 5. */
    @WireName("Choose")
    record SetMaxVoters(@WireName("most") int maxVoters) implements MembershipInput {}

    /**
     * Removes a node.
     *
     * @param removalBlocker the reason why the node cannot be removed yet, if any
     */
    record Remove(ServerName name, @WireName("busy") Optional<String> removalBlocker)
            implements MembershipInput {}

    /** Records the address on which a node now listens. */
    record SetAddress(ServerName name, String address) implements MembershipInput {}
}
