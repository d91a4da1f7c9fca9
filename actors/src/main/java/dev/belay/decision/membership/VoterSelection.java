package dev.belay.decision.membership;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.membership.MemberList.Member;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Selects the Raft voters. A cluster of one or two nodes has a single voter, because two voters
 * would lose their majority if either failed. A larger cluster has three voters, or five if the
 * operator requests five and there are enough nodes. If there are several voters, the first witness
 * is always among them. Current voters are kept where possible.
 */
final class VoterSelection {
    static final int DEFAULT_VOTER_COUNT = 3;

    /**
     * The result of a selection.
     *
     * @param nodes the updated members; only voters have a Raft ID
     * @param raftIdsIssued the total number of Raft IDs ever issued
     */
    record Assignment(List<Member> nodes, long raftIdsIssued) {}

    private VoterSelection() {}

    static Assignment assign(List<Member> nodes, long raftIdsIssuedBefore, int maxVoters) {
        int voterCount =
                nodes.size() < DEFAULT_VOTER_COUNT
                        ? 1
                        : nodes.size() < maxVoters ? DEFAULT_VOTER_COUNT : maxVoters;
        var ranked = new ArrayList<>(nodes);
        ranked.sort(
                Comparator.comparing(
                                (Member node) -> voterCount == 1 || !isFirstWitness(node, nodes))
                        .thenComparing(node -> !node.hasVote()));
        var voterNames = ranked.stream().limit(voterCount).map(Member::name).collect(toSet());
        var updated = new ArrayList<Member>();
        long raftIdsIssued = raftIdsIssuedBefore;
        for (var node : nodes) {
            if (!voterNames.contains(node.name())) {
                updated.add(node.withRaftId(""));
            } else if (node.hasVote()) {
                updated.add(node);
            } else {
                raftIdsIssued++;
                updated.add(node.withRaftId(node.name() + "." + raftIdsIssued));
            }
        }
        return new Assignment(List.copyOf(updated), raftIdsIssued);
    }

    private static boolean isFirstWitness(Member node, List<Member> nodes) {
        return nodes.stream().filter(Member::witness).findFirst().filter(node::equals).isPresent();
    }
}
