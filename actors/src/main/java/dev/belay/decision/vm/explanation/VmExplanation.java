package dev.belay.decision.vm.explanation;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.Replication;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.lifecycle.VmLevels;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.placement.StartReadiness;
import dev.belay.decision.vm.placement.UnreachablePairs;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.Vm.Problem;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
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
import dev.belay.model.spec.ProtectionLevel;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Describes a VM's state to the operator, including its cause and possible remedies.
 *
 * <p>A disk lender is a mirror whose disks the VM uses instead of its local copy. In {@code
 * GoingSolo}, one of the VM's two replicas (the winner) continues alone.
 */
public final class VmExplanation {
    private VmExplanation() {}

    /** How well the VM is protected against the next failure, relative to its configured level. */
    public enum Protection {
        SYNCING,
        /** The VM is not running, or is starting, stopping or failing over. */
        UNPROTECTED,
        PROTECTED,
        /** The VM is running, but has a problem or is not protected against the next failure. */
        DEGRADED
    }

    /**
     * Returns the state's name for the API and the CLI. Both show the state {@code Syncing} as
     * "Raising", unless the VM only leaves its pair in order to stop.
     */
    public static String stateName(VmState state) {
        return switch (state) {
            case Absent _ -> "Absent";
            case Stopped _ -> "Stopped";
            case Waiting _ -> "Waiting";
            case Placing _, Starting _ -> "Starting";
            case Running _, Pairing _ -> "Running";
            case Syncing s -> s.precedesShutdown() ? "GoingSolo" : "Raising";
            case Lockstep _ -> "Lockstep";
            case GoingSolo _ -> "GoingSolo";
            case Stopping _ -> "Stopping";
            case FailingOver _ -> "FailingOver";
            case BackingOff _ -> "BackingOff";
        };
    }

    /**
     * Returns the VM's protection status. A VM with a problem is degraded even if another server
     * could take over.
     */
    public static Protection protection(VmState state, ClusterView view) {
        var protection = failoverProtection(state, view);
        return protection == Protection.PROTECTED
                        && (!describeProblem(state).isEmpty()
                                || CopyExplanation.lostCopyInUse(state).isPresent()
                                || !describeFaultyDisks(state, view).isEmpty())
                ? Protection.DEGRADED
                : protection;
    }

    private static Protection failoverProtection(VmState state, ClusterView view) {
        return switch (state) {
            case Running running
                    when running.vm().needsLockstep() || running.vm().isChangingHardware() ->
                    Protection.DEGRADED;
            case Lockstep s ->
                    s.vm().isResizingDisks()
                                    || isStatusStale(s, view)
                                    || FailoverCoverage.wouldLoseQuorumWithout(s.primary(), view)
                                    || FailoverCoverage.wouldLoseQuorumWithout(s.secondary(), view)
                            ? Protection.DEGRADED
                            : Protection.PROTECTED;
            case Pairing _, GoingSolo _ -> Protection.DEGRADED;
            case Syncing s when s.precedesShutdown() -> Protection.DEGRADED;
            case Syncing s ->
                    isMigratingWithMirror(s) && canFailOver(s, s.primary(), view)
                            ? Protection.PROTECTED
                            : Protection.SYNCING;
            case Running running when running.vm().diskLender().isPresent() -> Protection.DEGRADED;
            case Running running ->
                    canFailOver(running, running.replicaId(), view)
                            ? Protection.PROTECTED
                            : Protection.DEGRADED;
            case Absent _,
                    Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Stopping _,
                    FailingOver _,
                    BackingOff _ ->
                    Protection.UNPROTECTED;
        };
    }

    private static boolean isMigratingWithMirror(Syncing state) {
        return state.purpose() == PairPurpose.MIGRATION
                && state.keepsMirror()
                && state.vm().diskLender().isEmpty()
                && !state.vm().needsLockstep();
    }

    private static boolean canFailOver(Present state, ReplicaId replicaId, ClusterView view) {
        return !isStatusStale(state, view)
                && FailoverCoverage.hasFailoverTarget(state, replicaId, view)
                && view.disarmPeriod().isEmpty()
                && LateWrites.hazard(state.vm()).isEmpty()
                && !FailoverCoverage.wouldLoseQuorumWithout(replicaId, view);
    }

    /**
     * Returns whether the VM is recorded as running on a server that is unresponsive, has
     * restarted, or has not confirmed the VM since an outage.
     */
    public static boolean isStatusStale(VmState state, ClusterView view) {
        return switch (state) {
            case Running s -> !FailoverCoverage.isStatusCurrent(s.replicaId(), view);
            case Pairing s -> !FailoverCoverage.isStatusCurrent(s.replicaId(), view);
            case Syncing s -> !FailoverCoverage.isStatusCurrent(s.primary(), view);
            case Lockstep s ->
                    !(FailoverCoverage.isStatusCurrent(s.primary(), view)
                            && FailoverCoverage.isStatusCurrent(s.secondary(), view));
            default -> false;
        };
    }

    public static String of(VmState state, ClusterView view) {
        var text =
                describeProblem(state)
                        + describeHungDisk(state, view)
                        + describeState(state, view)
                        + SyncExplanation.describeDeclinedMigration(state)
                        + describeStorageHazard(state)
                        + CopyExplanation.lostCopyInUse(state)
                                .map(copy -> " " + CopyExplanation.describe(copy))
                                .orElse("")
                        + describeFaultyDisks(state, view)
                        + describeUnhealthyServer(state, view)
                        + describeDeferredChange(state, view)
                        + describeLastFailure(state);
        return state instanceof Present s
                ? OutdatedCopyEligibility.advice(s, view)
                        .or(() -> VmLevels.untestedWarning(s.spec()))
                        .or(() ->
                                StartReadiness.externalEditNotice(s.spec(), view)
                                        .map(notice -> notice + "."))
                        .map(note -> text.endsWith(".") ? text + " " + note : note + " " + text)
                        .orElse(text)
                : text;
    }

    /** Belay ends each of these states at once, unless the other copy cannot take over. */
    private static String describeFaultyDisks(VmState state, ClusterView view) {
        var own =
                PairDisks.reasonToKeepPeer(state, view)
                        .map(" It cannot rely on its own disk copy, because %s."::formatted);
        var peer =
                PairDisks.peerFault(state, view)
                        .map(" It cannot rely on its second disk copy, because %s."::formatted);
        return own.orElse("") + peer.orElse("");
    }

    private static String describeHungDisk(VmState state, ClusterView view) {
        return state instanceof Present s && !(s instanceof FailingOver)
                ? PairDisks.hungDiskInUse(s, view)
                        .map("Its writes are waiting for the hung disk on server %s. "::formatted)
                        .orElse("")
                : "";
    }

    private static String describeStorageHazard(VmState state) {
        return state instanceof Running || state instanceof FailingOver
                ? LateWrites.hazard(((Present) state).vm())
                        .map(hazard ->
                                (state instanceof Running
                                                ? " Not protected, because a failover would have to wait for a confirmed power-off. "
                                                : " ")
                                        + hazard)
                        .orElse("")
                : "";
    }

    private static String describeDeferredChange(VmState state, ClusterView view) {
        return state instanceof Present s
                ? DiskJobConflicts.describeBlockingJobs(s, view)
                        .map(jobs ->
                                " The %s is waiting for %s, which belay tasks can cancel."
                                        .formatted(
                                                DiskJobConflicts.plannedChangeName(s, view)
                                                        .orElse("evacuation"),
                                                jobs))
                        .orElse("")
                : "";
    }

    private static String describeLastFailure(VmState state) {
        return state instanceof Waiting || state instanceof Placing
                ? ((Present) state)
                        .vm()
                        .problem()
                        .filter(_ -> ((Present) state).vm().consecutiveFailures() > 0)
                        .map(problem ->
                                " Last failure: "
                                        + FailoverCoverage.stripTrailingPeriod(
                                                problem.description())
                                        + ".")
                        .orElse("")
                : "";
    }

    private static String describeUnhealthyServer(VmState state, ClusterView view) {
        if (!(state instanceof Running s) || view.isInMaintenance(s.replicaId().server())) {
            return "";
        }
        return view.worstUnhealthyComponent(s.replicaId().server(), s.spec())
                .map(component ->
                        " On the VM's server, %s.%s"
                                .formatted(
                                        ServerExplanation.unhealthyReason(component),
                                        // The state's own description has the plan for such a VM.
                                        s.vm().diskLender().isPresent()
                                                ? ""
                                                : " "
                                                        + describeDisarmedStay(view)
                                                                .orElseGet(() ->
                                                                        describeEvacuationPlan(
                                                                                s, view))))
                .orElse("");
    }

    private static Optional<String> describeDisarmedStay(ClusterView view) {
        return view.disarmPeriod()
                .map(_ ->
                        "The VM is not moved as a precaution while automatic failover is disarmed (belay arm).");
    }

    private static String describeEvacuationPlan(Running state, ClusterView view) {
        if (!EvacuationPolicy.shouldLeaveServer(state.vm(), state.replicaId().server(), view)) {
            boolean isMirrorSilent =
                    state.vm()
                            .mirror()
                            .filter(mirror ->
                                    !ServerEligibility.canContinueWithoutPeer(view, mirror))
                            .isPresent();
            return isMirrorSilent || PairDisks.peerFault(state, view).isPresent()
                    ? "The VM stays there, because it cannot use its mirror."
                    : "The VM stays there, because its mirror covers this failure.";
        }
        return EvacuationPolicy.isReadyToMigrate(state.vm(), state.replicaId(), view)
                ? "The VM will be live-migrated to another server."
                : "The VM stays there, because no healthier server can accept a live migration.";
    }

    /**
     * Returns the reason for a migration as a clause that follows the source server's name, such as
     * ", which is being evacuated".
     */
    private static String migrationReasonSuffix(
            Present state, ReplicaId replicaId, ClusterView view) {
        if (state.vm().shouldMigrateFrom(replicaId.server())) {
            return ", with a migration requested to server "
                    + state.vm().migrationTarget().orElseThrow();
        }
        return view.isInMaintenance(replicaId.server())
                ? ", which is being evacuated"
                : view.worstUnhealthyComponent(replicaId.server(), state.spec())
                        .map(component -> ", where " + ServerExplanation.unhealthyReason(component))
                        .orElse("");
    }

    private static String describeState(VmState state, ClusterView view) {
        return switch (state) {
            case Absent _ -> "No such VM.";
            case Present s when OnlyCopyExplanation.isUnreachable(s, view) ->
                    OnlyCopyExplanation.describe(s);
            case Stopped s
                    when s.vm().replication()
                            .filter(known -> known.role() != Replication.Role.SOURCE)
                            .isPresent() ->
                    describeStandby(s.vm());
            case Stopped s ->
                    "Stopped%s. Start it with: belay vm start %s"
                            .formatted(stopReasonSuffix(s.vm()), vmName(s));
            case Waiting s -> describeWaiting(s, view);
            case Placing s -> "Reserving memory on server " + s.candidate() + ".";
            case Starting s -> describeStarting(s, view);
            case Running s when !s.vm().shouldRun() && s.vm().jobs().isEmpty() ->
                    SyncExplanation.describePendingStop(s.vm(), s.replicaId()) + ".";
            case Running s -> describeRunning(s, view);
            case Pairing s when s.purpose() == PairPurpose.MIGRATION ->
                    "Running on server %s%s. Reserving memory on server %s."
                            .formatted(
                                    s.replicaId().server(),
                                    migrationReasonSuffix(s, s.replicaId(), view),
                                    s.candidate());
            case Pairing s ->
                    pairingMessageFormat(s.purpose())
                            .formatted(s.replicaId().server(), s.candidate());
            case Syncing s ->
                    SyncExplanation.describe(s, migrationReasonSuffix(s, s.primary(), view), view);
            case Lockstep s when UnreachablePairs.isUnreachable(s, view) ->
                    "Last seen running in lockstep on servers %s and %s, but neither is responding. %s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    ServerExplanation.unreachablePairMessage());
            case Lockstep s when isStatusStale(s, view) ->
                    "Last seen running in lockstep on servers %s and %s. %s, because %s."
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    PairDisks.hasUnreadableMember(s, view)
                                            ? "It may have stalled"
                                            : "Not protected",
                                    Stream.of(s.primary(), s.secondary())
                                            .flatMap(member ->
                                                    FailoverCoverage.staleReason(member, view)
                                                            .stream()
                                                            .map(reason ->
                                                                    member.server() + " " + reason))
                                            .collect(joining(", ")));
            case Lockstep s when !s.vm().shouldRun() && s.vm().jobs().isEmpty() ->
                    "%s, once it has left lockstep. To kill it now: %s"
                            .formatted(
                                    SyncExplanation.describePendingStop(s.vm(), s.primary()),
                                    SyncExplanation.killCommand(s));
            case Lockstep s when !describeFaultyDisks(s, view).isEmpty() ->
                    (PairDisks.hasUnreadableMember(s, view)
                                    ? "Last seen running in lockstep on servers %s and %s, but may have stalled.%s%s"
                                    : "Running in lockstep on servers %s and %s.%s%s")
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    FailoverCoverage.quorumWarning(
                                            view, s.primary(), s.secondary()),
                                    describeDisarmedStay(view)
                                            .filter(_ -> PairDisks.peerFault(s, view).isEmpty())
                                            .map(" "::concat)
                                            .orElse(""));
            case Lockstep s
                    when s.spec().level() != ProtectionLevel.SYSTEM && s.vm().jobs().isEmpty() ->
                    "Running on server %s, and about to leave lockstep with server %s."
                            .formatted(s.primary().server(), s.secondary().server());
            case Lockstep s ->
                    "Running in lockstep on servers %s and %s. If either fails, the other continues without a reboot.%s%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    FailoverCoverage.quorumWarning(
                                            view, s.primary(), s.secondary()),
                                    s.spec().guestAgent()
                                            ? ""
                                            : " Lockstep makes the guest clock fall behind, so run NTP in the guest.");
            case GoingSolo s ->
                    "Continuing on server %s alone. Stopping the instance on server %s."
                            .formatted(s.winner().server(), s.loser().server());
            case Stopping s ->
                    s.kill()
                            ? "Force-stopping on server " + s.replicaId().server() + "."
                            : "Shutting down on server %s. The VM is killed if this takes longer than %d s. To kill it now: %s"
                                    .formatted(
                                            s.replicaId().server(),
                                            s.spec().shutdown().seconds(),
                                            SyncExplanation.killCommand(s));
            case FailingOver s when LateWrites.arePossible(s.vm()) ->
                    "Server %1$s is down, and the shared storage cannot reject writes that it may still send. The VM waits until the server returns or is confirmed to be off. If you are certain that it is powered off, confirm that once it is fenced (if you are wrong, the disk may be corrupted): 'belay server confirm-off %1$s --yes-i-checked'."
                            .formatted(s.lostReplica().server());
            case FailingOver s when !s.vm().shouldRun() ->
                    "Server %s is down. The VM will not restart, and will %s once fencing is confirmed."
                            .formatted(
                                    s.lostReplica().server(),
                                    s.vm().deleting() ? "be deleted" : "be marked as stopped");
            case FailingOver s when isPeerServerLost(s, view) ->
                    "Servers %s and %s are unreachable, but may still be running the VM in lockstep. It will restart when either server returns. If you are certain that one is powered off, confirm it (if you are wrong, the VM may run twice): belay server confirm-off <server> --yes-i-checked"
                            .formatted(
                                    s.lostReplica().server(),
                                    s.vm().terminatingReplicas().getLast().server());
            case FailingOver s ->
                    "Server %s is down. The VM will restart on another server once fencing is confirmed."
                            .formatted(s.lostReplica().server());
            case BackingOff s when !s.vm().shouldRun() ->
                    "The VM failed and will not be restarted.";
            case BackingOff s ->
                    "Failed %s. %s Restarting after a delay of %d s."
                            .formatted(
                                    s.vm().consecutiveFailures() < 2
                                            ? "on server " + s.lastReplicaId().server()
                                            : "%d times in a row, most recently on server %s"
                                                    .formatted(
                                                            s.vm().consecutiveFailures(),
                                                            s.lastReplicaId().server()),
                                    s.vm().problem()
                                            .map(problem ->
                                                    "Cause: "
                                                            + FailoverCoverage.stripTrailingPeriod(
                                                                    problem.description())
                                                            + ".")
                                            .orElse(
                                                    "For the cause, see belay events "
                                                            + vmName((Present) s)
                                                            + "."),
                                    s.delay().toSeconds());
        };
    }

    private static String describeStarting(Starting state, ClusterView view) {
        var queuePosition = view.estimates().queuePositions().get(state.name());
        return queuePosition == null
                ? "Starting on server " + state.replicaId().server() + "."
                : "Queued to start on server %s (position %d). Higher-priority VMs start first."
                        .formatted(state.replicaId().server(), queuePosition);
    }

    private static boolean isPeerServerLost(FailingOver state, ClusterView view) {
        return !state.vm().terminatingReplicas().isEmpty()
                && view.server(state.vm().terminatingReplicas().getLast().server())
                        .filter(ClusterView.ServerView::live)
                        .isEmpty();
    }

    private static String describeRunning(Running state, ClusterView view) {
        var server = state.replicaId().server();
        var staleReason = FailoverCoverage.staleReason(state.replicaId(), view);
        if (staleReason.isEmpty() && state.vm().hotplug().isInProgress()) {
            return "Running on server %s. Adding devices.".formatted(server);
        }
        if (staleReason.isEmpty()
                && state.vm().isResizingDisks()
                && state.vm().diskLender().isEmpty()) {
            return "Running on server %s. Resizing its disks, which are resynced afterward."
                    .formatted(server);
        }
        if (staleReason.isEmpty() && state.vm().diskLender().isPresent()) {
            return describeRunningOnRemoteDisks(
                    server,
                    state.vm().diskLender().get().server(),
                    state.vm().pairingAttempts().refusals());
        }
        if (staleReason.isEmpty() && state.vm().needsLockstep()) {
            return "Running on server "
                    + server
                    + " without a secondary. "
                    + FailoverCoverage.describeMissingSecondServer(state.vm(), view)
                    + state.vm()
                            .mirror()
                            .map(mirror ->
                                    " In the meantime, its disks are mirrored to server %s."
                                            .formatted(mirror.server()))
                            .orElse("");
        }
        if (staleReason.isEmpty() && state.vm().mirror().isPresent()) {
            return "Running on server %s, with disks mirrored to server %s.%s"
                    .formatted(
                            server,
                            state.vm().mirror().get().server(),
                            FailoverCoverage.hasFailoverTarget(state, state.replicaId(), view)
                                    ? " If its server fails, the VM restarts from the mirror."
                                            + FailoverCoverage.failoverDisarmedWarning(view)
                                            + FailoverCoverage.quorumWarning(
                                                    view, state.replicaId())
                                    : " Not protected, because the VM could not restart from the mirror right now. "
                                            + FailoverCoverage.explainWhyMirrorServerCannotStartVm(
                                                    state, view));
        }
        if (staleReason.isEmpty()) {
            return "Running on server "
                    + server
                    + "."
                    + view.server(server)
                            .filter(ClusterView.ServerView::quarantined)
                            .map(_ ->
                                    " That server is quarantined after repeated failures, and only accepts VMs that no other server can host.")
                            .orElse("")
                    + (FailoverCoverage.hasFailoverTarget(state, state.replicaId(), view)
                            ? FailoverCoverage.failoverDisarmedWarning(view)
                                    + FailoverCoverage.quorumWarning(view, state.replicaId())
                            : " "
                                    + FailoverCoverage.describeMissingFailoverTarget(
                                            state, server, view));
        }
        return "Last seen running on server %s, which %s.%s"
                .formatted(
                        server, staleReason.get(), describeExpectedRecovery(state, server, view));
    }

    /** Describes what will happen next if the VM's server is unresponsive or has restarted. */
    private static String describeExpectedRecovery(
            Running state, ServerName server, ClusterView view) {
        var serverView = view.server(server);
        if (serverView.filter(ClusterView.ServerView::acceptsWork).isPresent()) {
            return view.unconfirmedReplicas().contains(state.replicaId())
                    ? " If the VM was paused or killed, it resumes or restarts once there is quorum."
                    : " The VM will start again once that is confirmed.";
        }
        if (serverView.filter(ClusterView.ServerView::fencingSuspended).isPresent()) {
            return " " + ServerExplanation.fencingSuspendedMessage(server) + ".";
        }
        if (view.disarmPeriod().isPresent()) {
            return FailoverCoverage.failoverDisarmedWarning(view);
        }
        return " If the server remains unreachable from all nodes, it will be fenced and the VM will fail over.";
    }

    private static String describeRunningOnRemoteDisks(
            ServerName server, ServerName diskLender, List<PlacementRefusal> refusals) {
        return "Running on server %s without its local disk copy, using the mirror on server %s. The VM will be live-migrated there %s."
                .formatted(
                        server,
                        diskLender,
                        refusals.isEmpty()
                                ? "shortly"
                                : "as soon as possible. Currently blocked by "
                                        + FailoverCoverage.joinRefusals(refusals));
    }

    private static String pairingMessageFormat(PairPurpose purpose) {
        return switch (purpose) {
            case MIRROR -> "Running on server %s without a mirror. Setting one up on server %s.";
            case LOCKSTEP ->
                    "Running on server %s without a secondary. Reserving memory for one on server %s.";
            case MIGRATION -> "Running on server %s. Reserving memory on server %s.";
        };
    }

    private static String describeWaiting(Waiting state, ClusterView view) {
        var dependencies = StartOrder.pendingDependencies(state.spec(), view);
        if (!dependencies.isEmpty() && state.refusals().isEmpty()) {
            return "Waiting up to %d s for the VMs that start before it."
                    .formatted(StartOrder.DEPENDENCY_TIMEOUT.toSeconds());
        }
        if (state.refusals().isEmpty()) {
            return view.servers().isEmpty()
                    ? "Waiting for the first server to join the cluster."
                    : "Waiting for an available server.";
        }
        return "No server can host the VM: "
                + FailoverCoverage.joinRefusals(state.refusals())
                + ". The VM starts as soon as a server is available.";
    }

    private static String vmName(Present state) {
        return state.name().value();
    }

    private static String describeProblem(VmState state) {
        return state instanceof Present s && !ReplicaIds.isDownOrFailingOver(s)
                ? s.vm().problem()
                        .map(problem ->
                                "Since %s: %s. %s"
                                        .formatted(
                                                formatProblemTime(problem),
                                                problem.description(),
                                                HealthRestarts.limitNotice(s.vm(), problem)))
                        .orElse("")
                : "";
    }

    private static String stopReasonSuffix(Vm vm) {
        return vm.problem()
                .map(problem ->
                        " at %s: %s".formatted(formatProblemTime(problem), problem.description()))
                .orElse(" as requested");
    }

    private static String formatProblemTime(Problem problem) {
        return problem.since().truncatedTo(ChronoUnit.SECONDS).toString();
    }

    private static String describeStandby(Vm vm) {
        var replication = vm.replication().orElseThrow();
        return (replication.role().isOwner()
                        ? "Stopped, so that site %s can take it over."
                        : "A standby of the VM at site %s. For its age: belay site list")
                .formatted(replication.site());
    }
}
