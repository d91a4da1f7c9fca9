package dev.belay.decision.status;

import dev.belay.decision.Decision;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RunRight;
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
 * Proposes live migrations: first to satisfy anti-affinity and server preferences, and then to even
 * out free memory. No VM is migrated twice.
 */
public final class RebalancePlanner {
    /** Each migration takes minutes, so a longer plan would be out of date before it finished. */
    public static final int MAX_MIGRATIONS = 50;

    public record ProposedMigration(
            VmName vm, ServerName from, ServerName to, @WireName("why") String reason) {}

    private final List<ProposedMigration> migrations = new ArrayList<>();
    private final Instant at;
    private ClusterView view;

    private RebalancePlanner(ClusterView view, Instant at) {
        this.view = view;
        this.at = at;
    }

    public static List<ProposedMigration> propose(
            List<VmState.Present> vms, ClusterView view, Instant at) {
        var planner = new RebalancePlanner(view, at);
        var candidates =
                vms.stream()
                        .filter(vm ->
                                vm instanceof VmState.Running || vm instanceof VmState.Lockstep)
                        .filter(vm ->
                                vm.vm().migrationTarget().isEmpty()
                                        && VmExplanation.protection(vm, view)
                                                == VmExplanation.Protection.PROTECTED)
                        .sorted(
                                Comparator.comparingInt(
                                        (VmState.Present vm) -> -vm.spec().memoryMiB()))
                        .toList();
        candidates.forEach(vm -> planner.considerMigration(vm, false));
        // Skip lockstep VMs when balancing memory. They use memory on both of their servers,
        // regardless of which is the primary.
        candidates.stream()
                .filter(VmState.Running.class::isInstance)
                .forEach(vm -> planner.considerMigration(vm, true));
        return List.copyOf(planner.migrations);
    }

    private void considerMigration(VmState.Present vm, boolean balanceMemory) {
        var spec = vm.spec();
        if (migrations.size() >= MAX_MIGRATIONS
                || migrations.stream().anyMatch(migration -> migration.vm().equals(spec.name()))) {
            return;
        }
        var from = RunRights.current(vm).map(RunRight::server).flatMap(view::server).orElseThrow();
        for (var to : ServerEligibility.rankServers(spec, view).toList()) {
            var reason = migrationReason(spec, from, to, balanceMemory);
            if (reason.isPresent()
                    && to.worstUnhealthyComponent(spec).isEmpty()
                    && wouldAcceptMigration(vm, to.name())) {
                migrations.add(
                        new ProposedMigration(spec.name(), from.name(), to.name(), reason.get()));
                boolean targetHasSecondary =
                        vm instanceof VmState.Lockstep pair
                                && pair.secondary().server().equals(to.name());
                int memoryMiB = targetHasSecondary ? 0 : spec.memoryMiB();
                view =
                        view.with(from.withFreeMemory(from.freeMiB() + memoryMiB))
                                .with(to.withFreeMemory(to.freeMiB() - memoryMiB))
                                .withMigrated(spec.name(), to.name());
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
        // With a smaller difference, the migration would only reverse the imbalance.
        return Optional.of("that server has more free memory")
                .filter(_ ->
                        balanceMemory && to.freeMiB() - from.freeMiB() >= 2L * spec.memoryMiB());
    }

    private static int preferenceRank(VmSpec spec, ServerName server) {
        return spec.placement().prefer().contains(server)
                ? 0
                : spec.placement().avoid().contains(server) ? 2 : 1;
    }

    private boolean wouldAcceptMigration(VmState.Present vm, ServerName to) {
        return VmStateMachine.decide(
                        vm, new VmDecisionContext(at, "spread", view), new VmInput.Migrate(to))
                instanceof Decision.Accepted;
    }

    /**
     * Reports VMs that share a server despite their anti-affinity, if a better server is available.
     */
    static Optional<Concern> antiAffinityConcern(ObservedCluster cluster) {
        var view = cluster.view();
        var colocatedVms =
                cluster.vms().stream()
                        .filter(vm -> vm.spec().placement().apart().isPresent())
                        .filter(vm ->
                                RunRights.current(vm)
                                        .filter(runRight ->
                                                hasBetterServer(vm.spec(), runRight.server(), view))
                                        .isPresent())
                        .map(vm -> vm.name())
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
                                        .formatted(Phrases.list(names)),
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
                                        && other.maintenance().isEmpty()
                                        && spec.placement().allows(other.name())
                                        && view.antiAffinityConflicts(spec, other.name())
                                                < conflicts);
    }
}
