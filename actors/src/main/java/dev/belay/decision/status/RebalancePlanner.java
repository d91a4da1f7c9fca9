package dev.belay.decision.status;

import dev.belay.decision.Decision;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Proposes live migrations for {@code belay spread}: first to satisfy anti-affinity and server
 * preferences, and then to even out free memory. No VM is migrated twice.
 */
public final class RebalancePlanner {
    /** Each migration takes minutes, so a longer plan would be out of date before it finished. */
    public static final int MAX_MIGRATIONS = 50;

    public record ProposedMigration(
            VmName vm, ServerName from, ServerName to, @WireName("why") String reason) {}

    private final List<ProposedMigration> migrations = new ArrayList<>();
    private final Instant now;
    private ClusterView view;

    private RebalancePlanner(ClusterView view, Instant now) {
        this.view = view;
        this.now = now;
    }

    public static List<ProposedMigration> propose(
            List<VmState.Present> vms, ClusterView view, Instant now) {
        var planner = new RebalancePlanner(view, now);
        var candidates =
                vms.stream()
                        .filter(state ->
                                state instanceof VmState.Running
                                        || state instanceof VmState.Lockstep)
                        .filter(state ->
                                state.vm().migrationTarget().isEmpty()
                                        && VmExplanation.protection(state, view)
                                                == VmExplanation.Protection.PROTECTED)
                        .sorted(
                                Comparator.comparingInt(
                                        (VmState.Present state) -> -state.spec().memoryMiB()))
                        .toList();
        candidates.forEach(state -> planner.considerMigration(state, false));
        // Skip lockstep VMs when balancing memory. Such a VM uses memory on both of its servers, so
        // swapping its primary and secondary frees none.
        candidates.stream()
                .filter(VmState.Running.class::isInstance)
                .forEach(state -> planner.considerMigration(state, true));
        return List.copyOf(planner.migrations);
    }

    private void considerMigration(VmState.Present state, boolean balanceMemory) {
        var spec = state.spec();
        if (migrations.size() >= MAX_MIGRATIONS
                || migrations.stream().anyMatch(migration -> migration.vm().equals(spec.name()))) {
            return;
        }
        var from =
                ReplicaIds.current(state)
                        .map(ReplicaId::server)
                        .flatMap(view::server)
                        .orElseThrow();
        for (var to : ServerEligibility.rankServers(spec, view).toList()) {
            var reason = migrationReason(spec, from, to, balanceMemory);
            if (reason.isPresent()
                    && to.worstUnhealthyComponent(spec).isEmpty()
                    && to.lostRedundancy().isEmpty()
                    && wouldAcceptMigration(state, to.name())) {
                migrations.add(
                        new ProposedMigration(spec.name(), from.name(), to.name(), reason.get()));
                boolean targetHasSecondary =
                        state instanceof VmState.Lockstep pair
                                && pair.secondary().server().equals(to.name());
                int movedMiB = targetHasSecondary ? 0 : spec.memoryMiB();
                view =
                        view.withServer(from.withFreeMemory(from.freeMiB() + movedMiB))
                                .withServer(to.withFreeMemory(to.freeMiB() - movedMiB))
                                .withVmMigratedTo(spec.name(), to.name());
                return;
            }
        }
    }

    private Optional<String> migrationReason(
            VmSpec spec,
            ClusterView.ServerView from,
            ClusterView.ServerView to,
            boolean balanceMemory) {
        long conflictDelta =
                view.antiAffinityConflicts(spec, to.name())
                        - view.antiAffinityConflicts(spec, from.name());
        int rankDelta = preferenceRank(spec, to.name()) - preferenceRank(spec, from.name());
        if (conflictDelta != 0) {
            return Optional.of("it shares its server with a VM that it should stay apart from")
                    .filter(_ -> conflictDelta < 0);
        }
        if (rankDelta != 0) {
            return Optional.of("its placement prefers that server").filter(_ -> rankDelta < 0);
        }
        // The two servers' free memory must differ by at least twice the VM's memory. Otherwise the
        // migration would reverse the imbalance.
        return Optional.of("that server has more free memory")
                .filter(_ ->
                        balanceMemory && to.freeMiB() - from.freeMiB() >= 2L * spec.memoryMiB());
    }

    private static int preferenceRank(VmSpec spec, ServerName server) {
        return spec.placement().prefer().contains(server)
                ? 0
                : spec.placement().avoid().contains(server) ? 2 : 1;
    }

    private boolean wouldAcceptMigration(VmState.Present state, ServerName to) {
        return VmStateMachine.decide(
                        state, new VmDecisionContext(now, "spread", view), new VmInput.Migrate(to))
                instanceof Decision.Accepted;
    }

    /**
     * Returns a notice for the operator if VMs violate their anti-affinity although a better server
     * is available.
     */
    static Optional<Concern> antiAffinityConcern(ObservedCluster cluster) {
        var view = cluster.view();
        var colocatedVms =
                cluster.vms().stream()
                        .filter(state -> state.spec().placement().antiAffinityGroup().isPresent())
                        .filter(state ->
                                ReplicaIds.current(state)
                                        .filter(replicaId ->
                                                hasBetterServer(
                                                        state.spec(), replicaId.server(), view))
                                        .isPresent())
                        .map(state -> state.name())
                        .toList();
        return Optional.of(colocatedVms)
                .filter(names -> !names.isEmpty())
                .map(names ->
                        new Concern(
                                "apart/cluster",
                                Concern.Kind.VM,
                                Concern.Urgency.NONE,
                                Optional.empty(),
                                "VMs that should stay apart share a server",
                                "This affects %s. To separate them, run: belay spread"
                                        .formatted(Phrases.joinNames(names)),
                                "",
                                List.of(),
                                List.of()));
    }

    private static boolean hasBetterServer(
            VmSpec spec, ServerName currentServer, ClusterView view) {
        long conflicts = view.antiAffinityConflicts(spec, currentServer);
        return conflicts > 0
                && view.servers().stream()
                        .anyMatch(other ->
                                other.acceptsWork()
                                        && other.lostRedundancy().isEmpty()
                                        && other.maintenance().isEmpty()
                                        && spec.placement().allows(other.name())
                                        && view.antiAffinityConflicts(spec, other.name())
                                                < conflicts);
    }
}
