package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Handles a user's request to migrate a VM to a specific server. Once the request is stored, the
 * migration proceeds as if the VM's server were being evacuated (see {@link EvacuationPolicy}),
 * except that only the requested server is eligible as the target.
 */
public final class VmMigration {
    private VmMigration() {}

    static Decision<VmEvent, VmAction> onRequest(
            Present state, VmDecisionContext context, ServerName target) {
        var vm = state.vm();
        var replicaId = runningReplica(state);
        if (replicaId.isEmpty() || !vm.shouldRun()) {
            return reject(
                    "VM '%s' is not running, or is shutting down. To control where it starts, set its 'placement'"
                            .formatted(vm.spec().name()));
        }
        if (replicaId.get().server().equals(target)) {
            return vm.migrationTarget().isPresent()
                    ? recordRequest(state, context, Optional.empty())
                    : VmDecisionBuilder.ignored("already running there");
        }
        return disputeObstacle(vm)
                .or(() -> migrationObstacle(state, replicaId.get(), context, target))
                .map(reason ->
                        reject(
                                "Cannot migrate VM '%s' to server %s: %s"
                                        .formatted(vm.spec().name(), target, reason)))
                .orElseGet(() -> recordRequest(state, context, Optional.of(target)));
    }

    /**
     * Returns the best other server, preferring the one that has the disks already. If none can
     * take the VM, a request for the returned server is refused with the reason.
     */
    public static Optional<ServerName> chooseTarget(Present state, VmDecisionContext context) {
        var source = ReplicaIds.current(state).map(ReplicaId::server);
        var candidates =
                Stream.concat(
                                ReplicaIds.secondary(state).map(ReplicaId::server).stream(),
                                ServerEligibility.rankServers(state.spec(), context.view())
                                        .map(ClusterView.ServerView::name))
                        .filter(server -> !source.equals(Optional.of(server)))
                        .toList();
        return candidates.stream()
                .filter(server -> !(onRequest(state, context, server) instanceof Decision.Rejected))
                .findFirst()
                .or(() -> candidates.stream().findFirst());
    }

    private static Optional<ReplicaId> runningReplica(Present state) {
        return state instanceof Running
                        || state instanceof Pairing
                        || state instanceof Syncing
                        || state instanceof Lockstep
                ? ReplicaIds.current(state)
                : Optional.empty();
    }

    private static Optional<String> migrationObstacle(
            Present state, ReplicaId replicaId, VmDecisionContext context, ServerName target) {
        var vm = state.vm();
        if (context.view().server(target).isEmpty()) {
            return Optional.of("no such server in this cluster");
        }
        if (vm.spec().isPinnedByLocalDisk()) {
            return Optional.of("the VM's local disk is on server " + replicaId.server());
        }
        if (state instanceof Lockstep lockstep && lockstep.secondary().server().equals(target)) {
            return ServerEligibility.canContinueWithoutPeer(context.view(), lockstep.secondary())
                    ? PairDisks.peerFault(lockstep, context.view())
                    : Optional.of("not responding");
        }
        var purpose =
                vm.spec().level() == ProtectionLevel.SYSTEM
                        ? PairPurpose.LOCKSTEP
                        : PairPurpose.MIGRATION;
        return PairEligibility.refusals(vm, purpose, context.view(), replicaId, List.of()).stream()
                .filter(refusal ->
                        refusal.server().equals(target)
                                || refusal.server().equals(replicaId.server()))
                .map(PlacementRefusal::explanation)
                .findFirst();
    }

    /** A move makes one copy overwrite the other, so the operator first says which is right. */
    static Optional<String> disputeObstacle(Vm vm) {
        return vm.copyHealth()
                .dispute()
                .filter(dispute -> vm.upToDateServers().containsAll(dispute.servers()))
                .map(dispute ->
                        "its disk copies on %s and %s differ. First choose the copy that wins: belay vm verify %s --copy-on <server>"
                                .formatted(
                                        dispute.servers().getFirst(),
                                        dispute.servers().getLast(),
                                        vm.spec().name()));
    }

    /** Starts a migration that no user has requested, unless it is under way or would fail. */
    static VmDecisionBuilder beginIfPossible(
            VmDecisionBuilder builder, Running state, ServerName target) {
        var vm = state.vm();
        return vm.shouldRun()
                        && vm.migrationTarget().isEmpty()
                        && vm.pairingAttempts().failures() < EvacuationPolicy.MAX_MIGRATION_ATTEMPTS
                        && migrationObstacle(state, state.replicaId(), builder.context(), target)
                                .isEmpty()
                ? builder.addEvent(
                        new VmEvent.MigrationRequested(builder.at(), Optional.of(target)))
                : builder;
    }

    /** Stores the migration target. An empty target cancels a pending migration. */
    private static Decision<VmEvent, VmAction> recordRequest(
            Present state, VmDecisionContext context, Optional<ServerName> target) {
        return new VmDecisionBuilder(context, state)
                .addEvent(new VmEvent.MigrationRequested(context.at(), target))
                .build();
    }

    private static Decision<VmEvent, VmAction> reject(String reason) {
        return conflict(reason);
    }

    /**
     * Returns whether the migration has failed too often or its target is no longer eligible. The
     * request must then be canceled, because a pending request keeps every other server from
     * becoming the VM's secondary or migration target.
     */
    static boolean shouldCancel(Running state, VmDecisionContext context) {
        return state.vm()
                .migrationTarget()
                .filter(target ->
                        state.vm().pairingAttempts().failures()
                                        >= EvacuationPolicy.MAX_MIGRATION_ATTEMPTS
                                // A replica that is still terminating on the target is only a
                                // temporary obstacle.
                                || (state.vm().terminatingReplicas().stream()
                                                .noneMatch(
                                                        replica -> replica.server().equals(target))
                                        && !isAwaitingRetry(state.vm(), context)
                                        && migrationObstacle(
                                                        state, state.replicaId(), context, target)
                                                .isPresent()))
                .isPresent();
    }

    /** The view may still show the memory that the failed conversion had reserved. */
    private static boolean isAwaitingRetry(Vm vm, VmDecisionContext context) {
        return context.convertsMirrors()
                && vm.mirror().isPresent()
                && !ServerEligibility.refusalsReportedByServers(vm.pairingAttempts().refusals())
                        .isEmpty();
    }

    static VmDecisionBuilder cancel(VmDecisionBuilder builder) {
        return builder.addEvent(new VmEvent.MigrationRequested(builder.at(), Optional.empty()));
    }
}
