package dev.belay.decision.membership;

import dev.belay.decision.membership.MemberList.Member;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Who shall vote. One node does as long as there are fewer than three, as two cannot outvote each
 * other; then three do, or five of five and more if an operator wants that. One of them is a
 * witness if there is one. Who votes goes on voting if possible.
 */
final class VoterSelection {
    /** How many vote unless an operator wants more. */
    static final int DEFAULT_VOTER_COUNT = 3;

    /**
     * @param nodes with the votes that they shall have
     * @param raftIdsIssued how many were ever given
     */
    record Assignment(List<Member> nodes, long raftIdsIssued) {}

    private VoterSelection() {}

    /**
     * @param maxVoters how many vote where there are enough nodes
     */
    static Assignment assign(List<Member> nodes, long previouslyIssued, int maxVoters) {
        int voterCount = nodes.size() < DEFAULT_VOTER_COUNT ? 1 : nodes.size() < maxVoters ? DEFAULT_VOTER_COUNT : maxVoters;
        var ranked = new ArrayList<>(nodes);
        ranked.sort(
                Comparator.comparing((Member node) -> voterCount == 1 || !isFirstWitness(node, nodes))
                        .thenComparing(node -> !node.hasVote()));
        var voterNames = ranked.stream().limit(voterCount).map(Member::name).collect(Collectors.toSet());
        var updated = new ArrayList<Member>();
        long raftIdsIssued = previouslyIssued;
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
