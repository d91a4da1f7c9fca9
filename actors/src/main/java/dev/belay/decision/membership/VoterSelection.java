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
    static final int USUAL = 3;

    /**
     * @param nodes with the votes that they shall have
     * @param votes how many were ever given
     */
    record Allotment(List<Member> nodes, long votes) {}

    private VoterSelection() {}

    /**
     * @param most how many vote where there are enough nodes
     */
    static Allotment of(List<Member> nodes, long given, int most) {
        int size = nodes.size() < USUAL ? 1 : nodes.size() < most ? USUAL : most;
        var ranked = new ArrayList<>(nodes);
        ranked.sort(
                Comparator.comparing((Member node) -> size == 1 || !isFirstWitness(node, nodes))
                        .thenComparing(node -> !node.votes()));
        var voting = ranked.stream().limit(size).map(Member::name).collect(Collectors.toSet());
        var after = new ArrayList<Member>();
        long votes = given;
        for (var node : nodes) {
            if (!voting.contains(node.name())) {
                after.add(node.with(""));
            } else if (node.votes()) {
                after.add(node);
            } else {
                votes++;
                after.add(node.with(node.name() + "." + votes));
            }
        }
        return new Allotment(List.copyOf(after), votes);
    }

    private static boolean isFirstWitness(Member node, List<Member> nodes) {
        return nodes.stream().filter(Member::witness).findFirst().filter(node::equals).isPresent();
    }
}
