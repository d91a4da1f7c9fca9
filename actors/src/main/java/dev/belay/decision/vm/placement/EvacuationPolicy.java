package dev.belay.decision.vm.placement;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;

/**
 * Decides when and how a VM leaves its server. A VM leaves if the server is in maintenance, if the
 * VM uses an unhealthy component, or if a user requested a migration.
 *
 * <p>A VM at level SYSTEM runs in lockstep on two servers. To leave one server, it continues alone
 * on the other, and then gets a new secondary elsewhere. If the VM has no secondary, or must leave
 * both servers, it gets the new secondary before it leaves the primary's server.
 *
 * <p>A VM at a lower level is live-migrated, along with any disks that the target cannot access. A
 * VM that cannot leave while running stays where it is, unless the operator allows a restart
 * elsewhere.
 *
 * <p>An unhealthy component never causes a restart, or a migration to an equally unhealthy server.
 * A secondary or disk mirror on an unhealthy server is kept, because it is better than no
 * redundancy, unless that server's storage has failed while the VM's own is healthy. VMs do not
 * migrate back when the component recovers.
 *
 * <p>Maintenance and health are read from the {@link ClusterView}. A stale view can cause a
 * needless or delayed migration, but never makes a VM run twice.
 */
public final class EvacuationPolicy {
    /**
     * After this many failed migrations, a VM gets a disk mirror instead, or is restarted if the
     * operator allows it. If neither is possible, migration is retried indefinitely.
     *
     * <p>The same failure counter includes failed attempts to reach lockstep, and can retain a few
     * of them after the VM reaches lockstep. This limit must be higher than that remainder, or such
     * a VM could never attempt a migration.
     */
    public static final int MAX_MIGRATION_ATTEMPTS = Vm.PairingAttempts.MAX_MIGRATIONS;

    private EvacuationPolicy() {}

    /** Returns whether the VM should be live-migrated, regardless of whether a target exists. */
    public static boolean shouldMigrate(Vm vm, ReplicaId replicaId, ClusterView view) {
        return vm.shouldRun()
                && vm.spec().level() != ProtectionLevel.SYSTEM
                && !vm.spec().isPinnedByLocalDisk()
                && shouldLeaveServer(vm, replicaId.server(), view);
    }

    public static boolean shouldLeaveServer(Vm vm, ServerName server, ClusterView view) {
        return isDepartureRequested(vm, server, view)
                || (view.worstUnhealthyComponent(server, vm.spec()).isPresent()
                        && !isProtectedByMirror(vm, server, view));
    }

    /** Returns whether a failed component is the reason to leave, instead of a request. */
    public static boolean isLeavingFailedComponent(Vm vm, ServerName server, ClusterView view) {
        return !isDepartureRequested(vm, server, view)
                && view.worstUnhealthyComponent(server, vm.spec())
                        .filter(component -> component.health() == Component.Health.FAILED)
                        .isPresent();
    }

    private static boolean isDepartureRequested(Vm vm, ServerName server, ClusterView view) {
        return view.isInMaintenance(server) || vm.shouldMigrateFrom(server);
    }

    /**
     * Returns whether the VM should rely on its mirror instead of migrating. A migration would drop
     * the mirror first, leaving the only up-to-date disks on the unhealthy server. A mirror in
     * maintenance cannot take the guest.
     */
    private static boolean isProtectedByMirror(Vm vm, ServerName server, ClusterView view) {
        return vm.mirror().filter(mirror -> !view.isInMaintenance(mirror.server())).isPresent()
                && (PairEligibility.areAllDisksMirrored(vm)
                        || unhealthyDisk(server, view).isPresent());
    }

    /**
     * Returns the server's disk storage ({@code DISK}) if it is unhealthy, and otherwise a physical
     * drive ({@code DRIVE}) with a bad SMART status.
     */
    public static Optional<Component> unhealthyDisk(ServerName server, ClusterView view) {
        return view.server(server)
                .flatMap(serverView ->
                        serverView
                                .worstUnhealthyComponent(Kind.DISK)
                                .or(() -> serverView.worstUnhealthyComponent(Kind.DRIVE)));
    }

    public static boolean isReadyToMigrate(Vm vm, ReplicaId replicaId, ClusterView view) {
        return shouldMigrate(vm, replicaId, view)
                && vm.pairingAttempts().failures() < MAX_MIGRATION_ATTEMPTS
                && PairEligibility.hasCandidate(vm, PairPurpose.MIGRATION, replicaId, view);
    }

    /**
     * Returns the lockstep replica that continues alone, or empty if the pair stays intact. If both
     * servers are being evacuated and a third server has capacity, the primary continues and gets a
     * new secondary there. An unhealthy component splits the pair only if the component is on the
     * primary's server.
     */
    public static Optional<ReplicaId> replicaToKeepIfPairMustSplit(
            Lockstep state, ClusterView view) {
        boolean primaryMustLeave = isDepartureRequested(state.vm(), state.primary().server(), view);
        boolean isSecondaryFaulty = PairDisks.peerFault(state, view).isPresent();
        boolean isPrimaryFaulty = PairDisks.mustKeepPeer(state, view);
        boolean secondaryMustLeave =
                view.isInMaintenance(state.secondary().server())
                        || (primaryMustLeave && isSecondaryFaulty)
                        // A guest leaves a faulty disk first, and then goes where it was asked to.
                        || (state.vm().shouldMigrateFrom(state.secondary().server())
                                && (!isPrimaryFaulty || isSecondaryFaulty));
        if (secondaryMustLeave) {
            return Optional.of(state.primary())
                    .filter(_ ->
                            !(primaryMustLeave || isPrimaryFaulty)
                                    || hasThirdServerWithCapacity(state, view));
        }
        return Optional.of(state.secondary())
                .filter(_ ->
                        primaryMustLeave
                                || (!isSecondaryFaulty && isSecondaryHealthier(state, view)));
    }

    private static boolean isSecondaryHealthier(Lockstep state, ClusterView view) {
        var primaryServer = view.server(state.primary().server());
        var secondaryServer = view.server(state.secondary().server());
        return view.disarmPeriod().isEmpty()
                && primaryServer.isPresent()
                && secondaryServer.isPresent()
                && PairEligibility.isTargetHealthier(
                        state.vm(), primaryServer.get(), secondaryServer.get());
    }

    /**
     * Returns whether a third server has enough memory for a secondary, in addition to the memory
     * that waiting VMs have claimed. Without such a server, splitting the pair would only lose
     * redundancy.
     */
    public static boolean hasThirdServerWithCapacity(Lockstep state, ClusterView view) {
        return PairEligibility.candidates(
                        state.vm(), PairPurpose.LOCKSTEP, view, state.primary(), List.of())
                .filter(server -> !server.name().equals(state.secondary().server()))
                .anyMatch(server ->
                        server.freeMiB()
                                >= PairEligibility.secondServerMemoryMiB(
                                                state.spec(), PairPurpose.LOCKSTEP)
                                        + VmPriority.claimedMiB(state.spec(), server, view));
    }

    /**
     * Returns whether the sync's target server is in maintenance or too unhealthy to keep the
     * secondary. Aborting the sync loses nothing, because the secondary is not usable yet.
     */
    public static boolean isSyncTargetUnsuitable(Syncing state, ClusterView view) {

        var primaryServer = view.server(state.primary().server());
        var secondaryServer = view.server(state.secondary().server());
        return view.isInMaintenance(state.secondary().server())
                || (primaryServer.isPresent()
                        && secondaryServer.isPresent()
                        && PairEligibility.healthRefusal(
                                        state.vm(),
                                        state.purpose(),
                                        primaryServer.get(),
                                        secondaryServer.get())
                                .isPresent());
    }

    public static String departureReason(Vm vm, ReplicaId replica, ClusterView view) {
        return reasonToLeave(vm, replica, view).text();
    }

    /** Like {@link #departureReason}, for a server that must then count as having refused. */
    public static RefusalReason reasonToLeave(Vm vm, ReplicaId replica, ClusterView view) {
        var server = replica.server();
        if (vm.shouldMigrateFrom(server)) {
            return RefusalReason.other(
                    "migration requested to server " + vm.migrationTarget().orElseThrow());
        }
        return view.isInMaintenance(server)
                ? RefusalReason.maintenance(server)
                : RefusalReason.other(
                        view.worstUnhealthyComponent(server, vm.spec())
                                .map(component ->
                                        "on server %s, %s"
                                                .formatted(
                                                        server,
                                                        ServerExplanation.unhealthyReason(
                                                                component)))
                                .orElseGet(() -> "migrating away from server " + server));
    }

    public static String maintenanceReason(ReplicaId replica) {
        return RefusalReason.maintenance(replica.server()).text();
    }

    /**
     * Returns why the VM should restart on another server after its process has terminated. The
     * result is empty if the previous server is still suitable, or if no other server can host the
     * VM.
     */
    public static Optional<RefusalReason> reasonToRestartElsewhere(
            Vm vm, ReplicaId lastReplicaId, ClusterView view) {
        var reason =
                view.isInMaintenance(lastReplicaId.server())
                        ? Optional.of(RefusalReason.maintenance(lastReplicaId.server()))
                        : view.worstUnhealthyComponent(lastReplicaId.server(), vm.spec())
                                .map(ServerExplanation::unhealthyReason)
                                .map(RefusalReason::other);
        return reason.filter(_ -> findRestartTarget(vm, lastReplicaId, view).isPresent());
    }

    /**
     * Returns another server that has enough unclaimed memory for the VM. A running VM is stopped
     * for a restart only if such a server exists.
     */
    public static Optional<ServerView> findRestartTarget(
            Vm vm, ReplicaId replicaId, ClusterView view) {
        if (view.disarmPeriod().isPresent() || vm.spec().isPinnedByLocalDisk()) {
            return Optional.empty();
        }
        var spec = vm.spec();
        var currentServer = view.server(replicaId.server());
        return ServerEligibility.rankServers(spec, view)
                .filter(server -> !server.name().equals(replicaId.server()))
                .filter(server ->
                        currentServer
                                .flatMap(source ->
                                        PairEligibility.healthRefusal(
                                                vm, PairPurpose.MIGRATION, source, server))
                                .isEmpty())
                .filter(server -> ServerEligibility.hasUpToDateDisks(vm, server.name()))
                .filter(server ->
                        ServerEligibility.findRefusal(
                                        vm,
                                        spec.memoryMiB()
                                                + VmPriority.claimedMiB(spec, server, view),
                                        server,
                                        List.of())
                                .isEmpty())
                .findFirst();
    }
}
