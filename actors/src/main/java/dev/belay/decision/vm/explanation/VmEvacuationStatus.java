package dev.belay.decision.vm.explanation;

import dev.belay.decision.Component;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.vm.lifecycle.VmRecovery;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;

/**
 * The user-facing status of a VM while its server is evacuated for maintenance. The evacuation is
 * complete once every VM has left the server and is running elsewhere.
 *
 * @param inProgress true if the VM will leave without intervention; false if an operator has to act
 */
public record VmEvacuationStatus(
        VmName vm, @WireName("moves") boolean inProgress, @WireName("why") String reason) {

    /**
     * Returns the status of each VM that the server's evacuation is waiting for.
     *
     * @param maintenance the server's maintenance settings, which are more recent than those in the
     *     view
     */
    public static List<VmEvacuationStatus> of(
            Registered server, Maintenance maintenance, List<Present> vms, ClusterView view) {
        var serverName = server.server().name();
        var statuses = new ArrayList<VmEvacuationStatus>();
        vms.forEach(vm ->
                statusOfVm(serverName, maintenance, vm, view)
                        .map(status -> status.withBlockingJobs(vm, view))
                        .ifPresent(statuses::add));
        ServerState.asLive(server)
                .ifPresent(live -> {
                    var listedVms =
                            new HashSet<>(statuses.stream().map(VmEvacuationStatus::vm).toList());
                    live.reservations().keySet().stream()
                            .filter(vm -> !listedVms.contains(vm))
                            .forEach(vm ->
                                    statuses.add(inProgress(vm, "releasing its reserved memory")));
                });
        statuses.sort(Comparator.comparing(status -> status.vm().value()));
        return List.copyOf(statuses);
    }

    /** Returns the VMs that have no secondary or mirror because this server is in maintenance. */
    public static List<VmName> unprotectedVms(ServerName server, List<Present> vms) {
        return vms.stream()
                .filter(state ->
                        state instanceof Running running
                                && running.vm().needsSecondServer()
                                && !running.replicaId().server().equals(server))
                .filter(state ->
                        state.vm().pairingAttempts().refusals().stream()
                                .anyMatch(refusal ->
                                        refusal.server().equals(server)
                                                && refusal.isForMaintenance()))
                .map(state -> state.name())
                .toList();
    }

    private VmEvacuationStatus withBlockingJobs(Present state, ClusterView view) {
        return DiskJobConflicts.describeBlockingJobs(state, view)
                .filter(_ -> inProgress || !state.vm().shouldRun())
                .map(jobs -> inProgress(vm, "waiting for " + jobs))
                .orElse(this);
    }

    private static Optional<VmEvacuationStatus> statusOfVm(
            ServerName server, Maintenance maintenance, Present state, ClusterView view) {
        var vmName = state.name();
        return switch (state) {
            case Running s when isOn(s.replicaId(), server) ->
                    Optional.of(statusWhileRunning(s, maintenance, view));
            case Running s
                    when s.vm().mirror().filter(mirror -> isOn(mirror, server)).isPresent() ->
                    Optional.of(statusOfMirror(s, server, view));
            case Syncing s when s.precedesShutdown() && isOn(s.primary(), server) ->
                    Optional.of(inProgress(vmName, "shutting down"));
            case Lockstep s
                    when !s.vm().shouldRun()
                            && s.vm().jobs().isEmpty()
                            && isOn(s.primary(), server) ->
                    Optional.of(inProgress(vmName, "shutting down"));
            case Pairing s
                    when s.purpose() == PairPurpose.MIRROR
                            && isOn(s.replicaId(), server)
                            && !EvacuationPolicy.isReadyToMigrate(s.vm(), s.replicaId(), view) ->
                    Optional.of(
                            statusWhileSyncingMirror(
                                    s.vm(), s.replicaId(), s.candidate(), maintenance, view));
            case Syncing s
                    when s.purpose() == PairPurpose.MIRROR
                            && isOn(s.primary(), server)
                            && !EvacuationPolicy.isReadyToMigrate(s.vm(), s.primary(), view) ->
                    Optional.of(
                            statusWhileSyncingMirror(
                                    s.vm(),
                                    s.primary(),
                                    s.secondary().server(),
                                    maintenance,
                                    view));
            case Pairing s when isOn(s.replicaId(), server) ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "reserving memory on server %s for the migration"
                                            .formatted(s.candidate())));
            case Syncing s when isOn(s.primary(), server) ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "live-migrating to server %s"
                                            .formatted(s.secondary().server())));
            case Syncing s
                    when s.outgoingMirror().filter(mirror -> isOn(mirror, server)).isPresent() ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "moving its mirror to server " + s.secondary().server()));
            case Syncing s when isOn(s.secondary(), server) ->
                    Optional.of(inProgress(vmName, "stopping its secondary on this server"));
            case Lockstep s when isOn(s.primary(), server) ->
                    Optional.of(
                            statusInLockstep(
                                    s,
                                    s.secondary().server(),
                                    "switching over to server " + s.secondary().server(),
                                    view));
            case Lockstep s when isOn(s.secondary(), server) ->
                    Optional.of(
                            statusInLockstep(
                                    s,
                                    s.primary().server(),
                                    "stopping its secondary on this server",
                                    view));
            case GoingSolo s when isOn(s.winner(), server) ->
                    Optional.of(inProgress(vmName, "recovering from the loss of its other server"));
            case Starting s when isOn(s.replicaId(), server) ->
                    Optional.of(inProgress(vmName, "starting up"));
            case Stopping s when isOn(s.replicaId(), server) ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    s.vm().shouldRun()
                                            ? "shutting down to restart on another server"
                                            : "shutting down"));
            case BackingOff s when isOn(s.lastReplicaId(), server) ->
                    Optional.of(inProgress(vmName, "failed, waiting to retry"));
            case FailingOver s when isOn(s.lostReplica(), server) ->
                    Optional.of(inProgress(vmName, "failing over because this server is down"));
            case Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Running _,
                    Pairing _,
                    Syncing _,
                    Lockstep _,
                    GoingSolo _,
                    Stopping _,
                    FailingOver _,
                    BackingOff _ ->
                    state.vm().terminatingReplicas().stream()
                                    .anyMatch(replicaId -> isOn(replicaId, server))
                            ? Optional.of(
                                    inProgress(
                                            vmName,
                                            "stopping its previous instance on this server"))
                            : statusAfterLeaving(server, state, view);
        };
    }

    private static VmEvacuationStatus statusWhileSyncingMirror(
            Vm vm,
            ReplicaId replicaId,
            ServerName mirrorServer,
            Maintenance maintenance,
            ClusterView view) {
        if (vm.needsLockstep()) {
            return blocked(
                    replicaId.vm(),
                    "migration requires a secondary, and no other server can host one right now. Stop the VM, or free up capacity for its secondary");
        }
        return maintenance.restartVms()
                ? inProgress(
                        replicaId.vm(),
                        "will restart on server %s once its disks are synced"
                                .formatted(mirrorServer))
                : blockedWithRestartHint(vm, replicaId, view);
    }

    private static VmEvacuationStatus blockedWithRestartHint(
            Vm vm, ReplicaId replicaId, ClusterView view) {
        var retry =
                vm.pairingAttempts()
                        .declinedCopy()
                        .map(_ ->
                                " Belay tries again every %d minutes, or now with 'belay vm move %s'."
                                        .formatted(
                                                PairEligibility.DELAY_AFTER_DECLINED_COPY
                                                        .toMinutes(),
                                                replicaId.vm()))
                        .orElse("");
        return blocked(
                replicaId.vm(),
                "%s.%s Stop the VM, or restart it on another server: belay server maintenance %s --restart-vms"
                        .formatted(
                                migrationObstacle(vm, replicaId, view), retry, replicaId.server()));
    }

    private static String migrationObstacle(Vm vm, ReplicaId replicaId, ClusterView view) {
        var refusals =
                PairEligibility.refusals(
                        vm,
                        PairPurpose.MIGRATION,
                        view,
                        replicaId,
                        ServerEligibility.refusalsReportedByServers(
                                vm.pairingAttempts().refusals()));
        return refusals.isEmpty()
                ? "live migration failed repeatedly (see belay events)"
                : "no other server can accept a live migration: "
                        + FailoverCoverage.joinRefusals(refusals);
    }

    /** A VM that has left the server counts as evacuated only once it runs elsewhere. */
    private static Optional<VmEvacuationStatus> statusAfterLeaving(
            ServerName server, Present state, ClusterView view) {
        boolean hasLeft =
                state.vm().shouldRun()
                        && state.vm()
                                .failover()
                                .filter(failover -> failover.from().equals(server))
                                .isPresent();
        if (!hasLeft) {
            return Optional.empty();
        }
        var vmName = state.name();
        return switch (state) {
            case Placing s ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "stopped here, reserving memory on server %s"
                                            .formatted(s.candidate())));
            case Starting s ->
                    Optional.of(inProgress(vmName, "starting on server " + s.replicaId().server()));
            case FailingOver s ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "failing over because its new server, %s, is down"
                                            .formatted(s.lostReplica().server())));
            case BackingOff s
                    when s.vm().consecutiveFailures() <= VmRecovery.CONSECUTIVE_FAILURE_THRESHOLD ->
                    Optional.of(
                            inProgress(
                                    vmName,
                                    "failed on server %s, waiting to retry"
                                            .formatted(s.lastReplicaId().server())));
            case BackingOff _ ->
                    Optional.of(
                            blocked(
                                    vmName,
                                    "not running on any server. " + VmExplanation.of(state, view)));
            case Waiting s when s.refusals().isEmpty() ->
                    Optional.of(inProgress(vmName, "stopped here, looking for another server"));
            case Waiting s -> Optional.of(blocked(vmName, describeMissingTargetServer(server, s)));
            case Stopped _, Running _, Pairing _, Syncing _, Lockstep _, GoingSolo _, Stopping _ ->
                    Optional.empty();
        };
    }

    private static String describeMissingTargetServer(ServerName server, Waiting state) {
        var otherRefusals =
                state.refusals().stream()
                        .filter(refusal -> !refusal.server().equals(server))
                        .toList();
        return "stopped here and still down, because %s. The VM starts as soon as a server is available. To start it here, run: belay server activate %s"
                .formatted(
                        otherRefusals.isEmpty()
                                ? "there is no other server"
                                : "no other server can host it: "
                                        + FailoverCoverage.joinRefusals(otherRefusals),
                        server);
    }

    private static VmEvacuationStatus statusOfMirror(
            Running state, ServerName server, ClusterView view) {
        if (state.vm().diskLender().isPresent()) {
            return blocked(
                    state.name(),
                    "it is running on its disk copy on this server, which is the only one that is up to date. Let it migrate here and get a new mirror first: belay server activate "
                            + server);
        }
        if (!PairDisks.mustKeepPeer(state, view)) {
            return inProgress(state.name(), "dropping its mirror on this server");
        }
        boolean hasThirdServer =
                state.vm().needsLockstep()
                        ? PairEligibility.hasCandidate(
                                state.vm(), PairPurpose.LOCKSTEP, state.replicaId(), view)
                        : EvacuationPolicy.isReadyToMigrate(state.vm(), state.replicaId(), view);
        return hasThirdServer
                ? inProgress(state.name(), "keeping its mirror until a third server has a copy")
                : statusWithFaultyOwnDisk(state, server, view);
    }

    private static VmEvacuationStatus statusWithFaultyOwnDisk(
            Present state, ServerName peerServer, ClusterView view) {
        var problem =
                "it needs its disk copy on server %s, because %s"
                        .formatted(
                                peerServer, PairDisks.reasonToKeepPeer(state, view).orElseThrow());
        var primary = ReplicaIds.current(state).orElseThrow();
        boolean isRepaired =
                !PairDisks.isDetached(state.vm(), primary)
                        && PairDisks.failedDisk(primary.server(), view)
                                .filter(Component::isOnProbation)
                                .isPresent();
        if (isRepaired) {
            return inProgress(
                    state.name(),
                    problem
                            + ". That disk works again, and counts as healthy after the time that belay status shows");
        }
        var peerFault = PairDisks.peerFault(state, view);
        var disarmPeriod = view.disarmPeriod();
        if (disarmPeriod.isPresent() && peerFault.isEmpty()) {
            return blocked(
                    state.name(),
                    "%s. It cannot move, because %s"
                            .formatted(problem, disarmPeriod.get().describe()));
        }
        var advice =
                peerFault.isEmpty() && PairEligibility.areAllDisksMirrored(state.vm())
                        ? "Repair that disk, stop the VM, or let it move first: belay server activate "
                                + peerServer
                        : "Repair the faulty disk, or stop the VM";
        return blocked(
                state.name(),
                "%s%s. %s"
                        .formatted(
                                problem,
                                peerFault.map(". But %s too"::formatted).orElse(""),
                                advice));
    }

    private static VmEvacuationStatus statusInLockstep(
            Lockstep state, ServerName peerServer, String activity, ClusterView view) {
        var vmName = state.name();
        var secondaryFault = PairDisks.peerFault(state, view);
        if (PairDisks.mustKeepPeer(state, view)
                && (view.isInMaintenance(state.secondary().server())
                        || peerServer.equals(state.primary().server())
                        || secondaryFault.isPresent())
                && !EvacuationPolicy.hasThirdServerWithCapacity(state, view)) {
            return statusWithFaultyOwnDisk(state, state.secondary().server(), view);
        }
        if (view.isInMaintenance(peerServer)
                && EvacuationPolicy.hasThirdServerWithCapacity(state, view)) {
            return inProgress(
                    vmName,
                    "its other server, %s, is also in maintenance mode, so a third server will host its secondary"
                            .formatted(peerServer));
        }
        if (view.isInMaintenance(peerServer)) {
            return blocked(
                    vmName,
                    "its other server, %s, is also in maintenance mode, and no third server has capacity for a secondary. Stop the VM, or run: belay server activate %s"
                            .formatted(peerServer, peerServer));
        }
        if (peerServer.equals(state.secondary().server()) && secondaryFault.isPresent()) {
            var problem = secondaryFault.get();
            return EvacuationPolicy.hasThirdServerWithCapacity(state, view)
                    ? inProgress(vmName, problem + ", so a third server will host its secondary")
                    : blocked(vmName, problem + ". Repair that disk, or stop the VM");
        }
        return inProgress(
                vmName,
                ServerEligibility.unavailabilityReason(peerServer, view).isEmpty()
                        ? activity
                        : "its other server, %s, is not responding".formatted(peerServer));
    }

    /** A disk lender is a mirror whose disks the VM uses instead of its local disks. */
    private static VmEvacuationStatus statusWhileRunning(
            Running state, Maintenance maintenance, ClusterView view) {
        var spec = state.spec();
        var vmName = spec.name();
        if (state.vm().diskLender().isPresent()) {
            return inProgress(vmName, VmExplanation.of(state, view));
        }
        if (state.vm().needsLockstep()) {
            return statusWithoutSecondary(state, view);
        }
        if (spec.isPinnedByLocalDisk()) {
            return blocked(vmName, "pinned to this server by a local disk. Stop the VM");
        }
        if (EvacuationPolicy.isReadyToMigrate(state.vm(), state.replicaId(), view)) {
            return inProgress(vmName, "waiting for live migration to another server");
        }
        if (state.vm().hasUpToDateDisksOnlyOn(state.replicaId().server())) {
            return statusWithoutMirror(state, maintenance, view);
        }
        if (EvacuationPolicy.findRestartTarget(state.vm(), state.replicaId(), view).isEmpty()) {
            return blocked(
                    vmName,
                    "%s. Stop the VM, or free up capacity on another server"
                            .formatted(restartObstacle(state, view)));
        }
        return maintenance.restartVms()
                ? inProgress(vmName, "restarting on another server")
                : blockedWithRestartHint(state.vm(), state.replicaId(), view);
    }

    private static VmEvacuationStatus statusWithoutMirror(
            Running state, Maintenance maintenance, ClusterView view) {
        var vmName = state.name();
        var reason = "only this server has its disks. ";
        boolean willBeMirrored =
                maintenance.restartVms()
                        && state.vm().needsMirror()
                        && mayFindSecondServer(state, view);
        return willBeMirrored || isOldReplicaTerminating(state, view)
                ? inProgress(
                        vmName,
                        reason + FailoverCoverage.describeMissingSecondServer(state.vm(), view))
                : blocked(
                        vmName,
                        "only this server has its disks, and %s. Stop the VM, or make another server available so that it can be live-migrated"
                                .formatted(migrationObstacle(state.vm(), state.replicaId(), view)));
    }

    /**
     * A VM that needs lockstep can migrate only by switching over to a secondary on another server.
     */
    private static VmEvacuationStatus statusWithoutSecondary(Running state, ClusterView view) {
        var vmName = state.name();
        var reason =
                "migration requires a secondary on another server. "
                        + FailoverCoverage.describeMissingSecondServer(state.vm(), view);
        return mayFindSecondServer(state, view)
                ? inProgress(vmName, reason)
                : blocked(
                        vmName,
                        reason
                                + " Stop the VM, or free up capacity for its secondary. --restart-vms does not apply to this VM");
    }

    private static boolean mayFindSecondServer(Running state, ClusterView view) {
        var refusals = state.vm().pairingAttempts().refusals();
        // A retry can help if a server itself refused the VM or a sync failed. It cannot help if
        // the cluster view already rules out the other servers.
        boolean canRetrySucceed =
                refusals.isEmpty()
                        || isOldReplicaTerminating(state, view)
                        || (state.vm().pairingAttempts().failures() > 0
                                && !ServerEligibility.refusalsReportedByServers(refusals)
                                        .isEmpty());
        return canRetrySucceed && view.servers().size() > 1;
    }

    /**
     * Returns whether an earlier replica of the VM is still terminating on an available server.
     * That server can host the VM again shortly.
     */
    private static boolean isOldReplicaTerminating(Running state, ClusterView view) {
        return state.vm().terminatingReplicas().stream()
                .anyMatch(replicaId ->
                        ServerEligibility.unavailabilityReason(replicaId.server(), view).isEmpty());
    }

    private static String restartObstacle(Running state, ClusterView view) {
        var disarmPeriod = view.disarmPeriod();
        if (disarmPeriod.isPresent()) {
            return disarmPeriod.get().describe();
        }
        var refusals =
                view.servers().stream()
                        .filter(server -> !isOn(state.replicaId(), server.name()))
                        .flatMap(server ->
                                ServerEligibility.findRefusal(
                                        state.vm(), state.spec().memoryMiB(), server, List.of())
                                        .stream())
                        .toList();
        return refusals.isEmpty()
                ? "other VMs are already waiting for the free memory on the other servers"
                : "no other server can host it: " + FailoverCoverage.joinRefusals(refusals);
    }

    private static boolean isOn(ReplicaId replicaId, ServerName server) {
        return replicaId.server().equals(server);
    }

    private static VmEvacuationStatus inProgress(VmName vm, String reason) {
        return new VmEvacuationStatus(vm, true, reason);
    }

    private static VmEvacuationStatus blocked(VmName vm, String reason) {
        return new VmEvacuationStatus(vm, false, reason);
    }
}
