package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Lists the cluster's problems, with one {@link Concern} per root cause. The web UI, the command
 * line and the metrics all use this list, so they always agree.
 *
 * <p>To find the VMs that a cause affects, Belay simulates fixing the cause and checks which VMs
 * would be in a better condition.
 */
final class Concerns {
    private static final Comparator<Concern> WORST_FIRST =
            Comparator.comparing(Concern::urgency)
                    .thenComparing(Concern::kind)
                    .thenComparing(Concern::id);

    private Concerns() {}

    /** Returns all problems, most urgent first. */
    static List<Concern> of(ObservedCluster cluster, Map<VmName, VmCondition> conditions) {
        var view = cluster.view();
        var impairedVms =
                cluster.vms().stream()
                        .filter(vm ->
                                isImpaired(conditions.getOrDefault(vmName(vm), VmCondition.OFF)))
                        .toList();
        var explainedVms = new HashSet<VmName>();
        var concerns = new ArrayList<Concern>();
        for (var cause : findRootCauses(cluster)) {
            var affectedVms =
                    cause.affectedVms(impairedVms, view).stream()
                            .filter(vm ->
                                    !VmCondition.isGuestStalled(vm, view)
                                            || ReplicaIds.isDownOrFailingOver(vm))
                            .toList();
            affectedVms.forEach(vm -> explainedVms.add(vmName(vm)));
            concerns.add(
                    cause.withFailoversOf(cluster.vms()).toConcern(affectedVms, conditions, view));
        }
        var unexplainedVms =
                impairedVms.stream().filter(vm -> !explainedVms.contains(vmName(vm))).toList();
        concerns.addAll(VmConcerns.of(unexplainedVms, conditions, view));
        cluster.failingBackups().forEach(plan -> concerns.add(BackupConcern.of(plan, conditions)));
        concerns.addAll(SpeedRequirements.withoutExplainedLinks(cluster.notices(), concerns));
        concerns.addAll(VmConcerns.libvirtEditConcerns(cluster.vms(), view));
        VmConcerns.unsafeCpuFlagConcern(cluster.vms(), view).ifPresent(concerns::add);
        RebalancePlanner.antiAffinityConcern(cluster).ifPresent(concerns::add);
        cluster.vms().stream()
                .filter(vm -> conditions.get(vmName(vm)) == VmCondition.STOPPING)
                .forEach(vm -> concerns.add(VmConcerns.shutdownConcern(vm, view)));
        return concerns.stream().map(new PlannedWork(cluster)::mark).sorted(WORST_FIRST).toList();
    }

    private static boolean isImpaired(VmCondition condition) {
        return condition.shouldBeRunning() && condition != VmCondition.PROTECTED;
    }

    private static VmName vmName(Present state) {
        return state.name();
    }

    private static List<RootCause> findRootCauses(ObservedCluster cluster) {
        var causes = new ArrayList<RootCause>();
        quorumLossCause(cluster).ifPresent(causes::add);
        cluster.view()
                .disarmPeriod()
                .map(period ->
                        new RootCause(
                                Kind.DISARMED,
                                "cluster",
                                Urgency.NONE,
                                Optional.of(period.at()),
                                "Automatic failover is disarmed",
                                "Disarmed until %s by %s: %s. Belay will not fence servers, restart their VMs elsewhere, move VMs by itself or create second copies."
                                        .formatted(
                                                period.until(),
                                                period.requestedBy(),
                                                period.reason()),
                                "When you are done, run: belay arm",
                                ClusterView::withFailoverEnabled,
                                Optional.empty()))
                .ifPresent(causes::add);
        cluster.nodes().forEach(node -> causes.addAll(NodeConcerns.findRootCauses(node, cluster)));
        anonymousAccessCause(cluster).ifPresent(causes::add);
        return causes;
    }

    /**
     * Reports the nodes that allow anonymous access. This is not urgent, because such access is a
     * deliberate choice rather than a failure.
     */
    private static Optional<RootCause> anonymousAccessCause(ObservedCluster cluster) {
        var nodeNames =
                cluster.nodes().stream()
                        .filter(ObservedNode::allowsAnonymousAccess)
                        .map(node -> node.name().value())
                        .toList();
        return nodeNames.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        new RootCause(
                                Kind.ACCESS,
                                "cluster",
                                Urgency.NONE,
                                Optional.empty(),
                                "The API does not require authentication",
                                "Anyone who can reach the API (on %s) can stop or delete any VM without a token."
                                        .formatted(String.join(", ", nodeNames)),
                                "As root on a server, create the first user with belay user add, or set belay.http.token-file.",
                                view -> view,
                                Optional.empty()));
    }

    private static Optional<RootCause> quorumLossCause(ObservedCluster cluster) {
        var quorum = cluster.view().quorum();
        if (cluster.isCurrent() && quorum.hasQuorum()) {
            return Optional.empty();
        }
        return Optional.of(
                new RootCause(
                        Kind.VOTES,
                        "cluster",
                        Urgency.NOW,
                        Optional.empty(),
                        "This node has lost quorum",
                        "Either this node is isolated or the other nodes are down. It shows the last known state. Servers without quorum pause the VMs that could fail over.",
                        "Check another node. If none has quorum, bring voting nodes back online until more than half are up. If their addresses have changed, use belay cluster set-address. If they are lost for good, run this on a surviving server: belay cluster recover",
                        view -> view,
                        Optional.empty()));
    }
}
