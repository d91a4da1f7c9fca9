package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * All that is not as it should be, one line for a cause. Page, command line and metrics have this
 * list, so that they never tell different stories.
 *
 * <p>What a cause does to a VM is found by asking how the VM would be without it.
 */
final class Concerns {
    private static final Comparator<Concern> WORST_FIRST =
            Comparator.comparing(Concern::urgency)
                    .thenComparing(Concern::kind)
                    .thenComparing(Concern::id);

    private Concerns() {}

    /**
     * @param conditions of the VMs that are seen
     */
    static List<Concern> of(ObservedCluster seen, Map<VmName, Condition> conditions) {
        var view = seen.view();
        var hurt =
                seen.vms().stream()
                        .filter(vm -> isHurt(conditions.getOrDefault(name(vm), Condition.OFF)))
                        .toList();
        var explained = new HashSet<VmName>();
        var found = new ArrayList<Concern>();
        for (var cause : causes(seen)) {
            var its = cause.hurt(hurt, view);
            its.forEach(vm -> explained.add(name(vm)));
            found.add(cause.with(its, conditions, view));
        }
        var others = hurt.stream().filter(vm -> !explained.contains(name(vm))).toList();
        found.addAll(VmConcerns.of(others, conditions, view));
        seen.badBackups().forEach(plan -> found.add(BackupConcern.of(plan, conditions)));
        found.addAll(seen.notices());
        found.addAll(VmConcerns.edits(seen.vms(), view));
        Spread.concern(seen).ifPresent(found::add);
        seen.vms().stream()
                .filter(vm -> conditions.get(name(vm)) == Condition.STOPPING)
                .forEach(vm -> found.add(VmConcerns.stopping(vm, view)));
        return found.stream().sorted(WORST_FIRST).toList();
    }

    private static boolean isHurt(Condition condition) {
        return condition.isWanted() && condition != Condition.PROTECTED;
    }

    private static VmName name(Present vm) {
        return vm.vm().spec().name();
    }

    private static List<Cause> causes(ObservedCluster seen) {
        var causes = new ArrayList<Cause>();
        votes(seen).ifPresent(causes::add);
        seen.view()
                .disarming()
                .map(why ->
                        new Cause(
                                Kind.DISARMED,
                                "cluster",
                                Urgency.NONE,
                                Optional.of(why.at()),
                                "Automatic failover is disarmed",
                                "Disarmed until %s by %s: %s. Belay will not fence servers or restart their VMs elsewhere."
                                        .formatted(why.until(), why.by(), why.reason()),
                                "When you are done, run: belay arm",
                                ClusterView::armed,
                                Optional.empty()))
                .ifPresent(causes::add);
        seen.nodes().forEach(node -> causes.addAll(NodeConcerns.of(node, seen.view())));
        openToAll(seen).ifPresent(causes::add);
        return causes;
    }

    /** A risk that somebody took, and no failure. */
    private static Optional<Cause> openToAll(ObservedCluster seen) {
        var open =
                seen.nodes().stream()
                        .filter(ObservedNode::isOpenToAll)
                        .map(node -> node.name().value())
                        .toList();
        return open.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        new Cause(
                                Kind.ACCESS,
                                "cluster",
                                Urgency.NONE,
                                Optional.empty(),
                                "The API does not require authentication",
                                "Anyone who can reach the API (on %s) can stop or delete any VM without a token."
                                        .formatted(String.join(", ", open)),
                                "Create a user with belay user add, or set belay.http.token-file.",
                                view -> view,
                                Optional.empty()));
    }

    private static Optional<Cause> votes(ObservedCluster seen) {
        var votes = seen.view().votes();
        if (seen.isCurrent() && votes.areEnough()) {
            return Optional.empty();
        }
        return Optional.of(
                new Cause(
                        Kind.VOTES,
                        "cluster",
                        Urgency.NOW,
                        Optional.empty(),
                        "This node has lost quorum",
                        "Either this node is isolated or the other nodes are down. It shows the last known state. Servers without quorum pause their VMs.",
                        "Check another node. If none has quorum, bring voting nodes back online until more than half are up.",
                        view -> view,
                        Optional.empty()));
    }
}
