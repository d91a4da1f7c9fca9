package dev.belay.decision.membership;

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
     * @param hash of the token
     */
    record TokenMade(Instant at, String hash, Instant end) implements MembershipEvent {}

    /**
     * A node joined, and its token is used up.
     *
     * @param insteadOf the node whose place it took
     * @param nodes all of them from now on
     * @param votes how many votes were ever given
     */
    record NodeAdded(
            Instant at,
            ServerName name,
            String hash,
            Optional<ServerName> insteadOf,
            List<Member> nodes,
            long votes)
            implements MembershipEvent {}

    /**
     * An operator wants as many nodes to vote, where there are enough.
     *
     * @param most 3 or 5
     * @param nodes all of them, with the votes that they shall have from now on
     * @param votes how many votes were ever given
     */
    record VotersChosen(Instant at, int most, List<Member> nodes, long votes)
            implements MembershipEvent {}

    /**
     * @param nodes those that are left
     * @param votes how many votes were ever given
     */
    record NodeRemoved(Instant at, ServerName name, List<Member> nodes, long votes)
            implements MembershipEvent {}
}
