package dev.belay.decision.replica;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.ReplicaGone;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.replica.ReplicaCommand.Launch;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaCommand.PersistEpochFloor;
import dev.belay.decision.replica.ReplicaCommand.Prepare;
import dev.belay.decision.replica.ReplicaCommand.Terminate;
import dev.belay.decision.replica.ReplicaState.Absent;
import dev.belay.decision.replica.ReplicaState.CleaningUp;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Starting;
import dev.belay.decision.replica.ReplicaState.Stopping;
import dev.belay.decision.replica.ReplicaState.Terminated;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * The pure state machine for a replica, which is one VM's process on one server. It executes the
 * commands of the VM's entity (the cluster-wide actor that manages the VM). Each start has a {@link
 * RunRight} with a higher epoch than the previous start.
 *
 * <pre>
 *                     +-- StartFailed --> CleaningUp --StopCompleted--+
 *                     |                                               v
 *  Absent --start--> Starting --Started--> Running ----Exited----> Terminated
 *     |               |                       |                       ^
 *     +---- stop -----+--------- stop --------+--> Stopping ----------+
 *
 *  Terminated --start with a newer epoch--> Starting
 * </pre>
 *
 * <p>The epoch floor is the highest epoch that this server has started or rejected. It is persisted
 * before the hypervisor is called, so an epoch starts at most once, even across node restarts
 * (safety.md 19). A replica is reported as not running only when all its processes have exited and
 * the floor prevents it from starting again (safety.md 6). {@link ReplicaPairing} handles the
 * interaction with a peer on another server.
 */
public final class ReplicaStateMachine {
    private ReplicaStateMachine() {}

    public static Transition<ReplicaState, ReplicaCommand> decide(
            ReplicaState state, ReplicaContext context, ReplicaInput input) {
        return switch (input) {
            case ReplicaInput.CommandReceived(var command) -> onCommand(state, context, command);
            case ReplicaInput.Discovered discovered -> onDiscovered(state, discovered);
            case ReplicaInput.Started started -> onStarted(state, started);
            case ReplicaInput.StartedAndExited(var runRight, var detail) ->
                    isStarting(state, runRight)
                            ? onExited(state, runRight, Cause.DIED, detail)
                            : Transition.of(state);
            case ReplicaInput.StartFailed failure ->
                    isStarting(state, failure.runRight())
                            ? cleanUp(state, failure)
                            : ifRunning(
                                    state,
                                    failure.runRight(),
                                    running ->
                                            ReplicaBorrowing.onLenderPrepareFailed(
                                                    state, running, failure));
            case ReplicaInput.StopCompleted(var runRight, var killReason) ->
                    onStopCompleted(state, runRight, killReason);
            case ReplicaInput.StopFailed(var runRight, _) -> onStopFailed(state, runRight);
            case ReplicaInput.Exited(var runRight, var cause, var detail) ->
                    state.phase() instanceof Running running && running.runRight().equals(runRight)
                            ? onExited(state, runRight, cause, detail)
                            : Transition.of(state);
            case ReplicaInput.ProblemDetected(var runRight, var report) ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaPairing.onProblem(state, running, report));
            case ReplicaInput.SecondaryPrepared prepared -> onPrepared(state, prepared);
            case ReplicaInput.SecondaryInSync event ->
                    ifRunning(
                            state,
                            event.runRight(),
                            running -> ReplicaPairing.onSecondaryInSync(state, running, event));
            case ReplicaInput.SyncProgressed event ->
                    ifRunning(
                            state,
                            event.runRight(),
                            running -> ReplicaPairing.onSyncProgressed(state, running, event));
            case ReplicaInput.SyncCompleted event ->
                    ifRunning(
                            state,
                            event.runRight(),
                            running -> ReplicaPairing.onSyncCompleted(state, running, event));
            case ReplicaInput.SyncFailed failure ->
                    ifRunning(
                            state,
                            failure.runRight(),
                            running -> ReplicaPairing.onSyncFailed(state, running, failure));
            case ReplicaInput.DisksBorrowed(var runRight, var mirror) ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaBorrowing.onDisksBorrowed(state, running, mirror));
            case ReplicaInput.BorrowFailed(var runRight, var mirror, _) ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaBorrowing.onBorrowFailed(state, running, mirror));
            case ReplicaInput.WentSolo event ->
                    ifRunning(
                            state,
                            event.runRight(),
                            running -> ReplicaPairing.onWentSolo(state, running, event));
            case ReplicaInput.GoSoloFailed failure ->
                    ifRunning(
                            state,
                            failure.runRight(),
                            running -> ReplicaPairing.onGoSoloFailed(state, running, failure));
        };
    }

    /** Commands are idempotent, because the entity resends each command until it gets a reply. */
    private static Transition<ReplicaState, ReplicaCommand> onCommand(
            ReplicaState state, ReplicaContext context, VmAction.ReplicaCommand command) {
        var runRight = command.runRight();
        return switch (command) {
            case VmAction.StartReplica(_, var spec, var diskHistory) ->
                    start(state, context, runRight, new Launch(runRight, spec, diskHistory));
            case VmAction.PrepareSecondary(
                            _,
                            var primary,
                            var purpose,
                            var spec,
                            var diskHistory) ->
                    start(
                            state,
                            context,
                            runRight,
                            new Prepare(runRight, primary, purpose, spec, diskHistory));
            case VmAction.StopReplica stop -> stop(state, stop);
            case VmAction.CheckRunning _ ->
                    onStatusQuery(state, context, runRight, Optional.empty());
            case VmAction.CheckRunningInLockstep(_, var peer) ->
                    onStatusQuery(state, context, runRight, Optional.of(peer));
            case VmAction.CheckDiskJob(var job) ->
                    Transition.of(state, new ReplicaCommand.CheckJob(job));
            case VmAction.CheckGuestHealth _ ->
                    ifRunning(
                            state,
                            runRight,
                            _ ->
                                    Transition.of(
                                            state,
                                            new NotifyEntity(
                                                    new VmInput.GuestHealthReported(
                                                            runRight, context.problem()))));
            case VmAction.AwaitSync await ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaPairing.awaitSync(state, running, await));
            case VmAction.StartSync sync ->
                    ifRunning(
                            state, runRight, running -> ReplicaPairing.sync(state, running, sync));
            case VmAction.GoSolo solo ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaPairing.goSolo(state, running, solo));
            case VmAction.BorrowDisks(_, var mirror) ->
                    ifRunning(
                            state,
                            runRight,
                            running -> ReplicaBorrowing.borrow(state, running, mirror));
            case VmAction.GrowDisks(_, var disks) ->
                    ifRunning(
                            state,
                            runRight,
                            running ->
                                    running.role() instanceof ReplicaState.Alone
                                            ? Transition.of(
                                                    state,
                                                    new ReplicaCommand.GrowDisks(runRight, disks))
                                            : Transition.of(state));
            case VmAction.SetIsos(_, var drives) ->
                    ifRunning(
                            state,
                            runRight,
                            _ ->
                                    Transition.of(
                                            state,
                                            new ReplicaCommand.InsertIsos(runRight, drives)));
            // No state check is needed here. The hypervisor checks for lockstep, and the entity
            // receives HandOver in any case.
            case VmAction.ForceCheckpoint(_, var secondary, var userRequested) ->
                    Transition.of(
                            state,
                            new ReplicaCommand.TakeCheckpoint(runRight, secondary, userRequested));
        };
    }

    /**
     * Calls the handler if the replica is running. Otherwise no reply is needed, because the entity
     * detects an exit by polling.
     */
    private static Transition<ReplicaState, ReplicaCommand> ifRunning(
            ReplicaState state,
            RunRight runRight,
            Function<Running, Transition<ReplicaState, ReplicaCommand>> handler) {
        return state.phase() instanceof Running running && running.runRight().equals(runRight)
                ? handler.apply(running)
                : Transition.of(state);
    }

    // ---- start

    private static Transition<ReplicaState, ReplicaCommand> start(
            ReplicaState state,
            ReplicaContext context,
            RunRight runRight,
            ReplicaCommand startCommand) {
        return switch (state.phase()) {
            case Running s
                    when s.runRight().equals(runRight) && startCommand instanceof Prepare command ->
                    ReplicaPairing.prepare(state, s, command);
            case Running s when s.runRight().equals(runRight) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new VmInput.ReplicaStarted(runRight, s.detail(), List.of())));
            case CleaningUp s when s.runRight().equals(runRight) -> retryCleanup(state, s);
            case Terminated s when s.runRight().equals(runRight) ->
                    Transition.of(state, new NotifyEntity(s.report()));
            // Send ReplicaGone only in these two phases, because they have no process left. A QEMU
            // process that is being killed still counts as running.
            case Absent _, Terminated _ when !runRight.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            runRight,
                                            Cause.STOPPED,
                                            "this epoch was already started and stopped on this server")));
            case Stopping s
                    when !s.inProgress() && !runRight.epoch().isAfter(s.runRight().epoch()) ->
                    retryStop(state, s);
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _
                    when !runRight.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(state);
            // Only one operation runs at a time. The entity resends its command until it gets a
            // reply.
            case Starting _ -> Transition.of(state);
            case Stopping s when s.inProgress() -> Transition.of(state);
            case CleaningUp s when s.inProgress() -> Transition.of(state);
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _ ->
                    launch(state, context, runRight, startCommand);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> launch(
            ReplicaState state,
            ReplicaContext context,
            RunRight runRight,
            ReplicaCommand startCommand) {
        if (!context.hasValidLease()) {
            var next = state.withEpochFloorAtLeast(runRight.epoch());
            var failure =
                    new VmInput.ReplicaStartFailed(
                            runRight,
                            "the server has no valid lease for its incarnation",
                            true,
                            true);
            return next.phase() instanceof Absent || next.phase() instanceof Terminated
                    ? Transition.of(
                            next.withPhase(new Terminated(runRight, failure)),
                            new PersistEpochFloor(next.epochFloor()),
                            new NotifyEntity(failure))
                    : Transition.of(
                            next.withPhase(new CleaningUp(runRight, failure, true)),
                            new PersistEpochFloor(next.epochFloor()),
                            new Terminate(runRight, true));
        }
        var next = state.withEpochFloorAtLeast(runRight.epoch());
        return Transition.of(
                next.withPhase(new Starting(runRight, Optional.empty())),
                new PersistEpochFloor(next.epochFloor()),
                startCommand);
    }

    private static boolean isStarting(ReplicaState state, RunRight runRight) {
        return state.phase() instanceof Starting s && s.runRight().equals(runRight);
    }

    private static Transition<ReplicaState, ReplicaCommand> onStarted(
            ReplicaState state, ReplicaInput.Started started) {
        var runRight = started.runRight();
        if (!isStarting(state, runRight)) {
            return Transition.of(state);
        }
        var timing = new Timing("started storage daemon, watchdog and QEMU", started.durationMs());
        return applyPendingStop(
                state,
                Transition.of(
                        state.withPhase(new Running(runRight, started.detail(), Optional.empty())),
                        new NotifyEntity(
                                new VmInput.ReplicaStarted(
                                        runRight, started.detail(), List.of(timing)))));
    }

    private static Transition<ReplicaState, ReplicaCommand> onPrepared(
            ReplicaState state, ReplicaInput.SecondaryPrepared prepared) {
        var runRight = prepared.runRight();
        if (!isStarting(state, runRight)) {
            return ifRunning(
                    state,
                    runRight,
                    running -> ReplicaPairing.onPrepared(state, running, prepared));
        }
        return applyPendingStop(
                state,
                Transition.of(
                        state.withPhase(
                                new Running(
                                        runRight,
                                        "waiting for " + prepared.primary(),
                                        Optional.empty(),
                                        new ReplicaState.Secondary(
                                                prepared.primary(),
                                                Optional.of(prepared.address())))),
                        new NotifyEntity(
                                new VmInput.SecondaryReady(runRight, prepared.address()))));
    }

    /** Applies a stop command that arrived while the replica was starting. */
    private static Transition<ReplicaState, ReplicaCommand> applyPendingStop(
            ReplicaState oldState, Transition<ReplicaState, ReplicaCommand> transition) {
        if (!(oldState.phase() instanceof Starting(_, var stop)) || stop.isEmpty()) {
            return transition;
        }
        var stopTransition = stop(transition.state(), stop.get());
        var commands = new ArrayList<>(transition.commands());
        commands.addAll(stopTransition.commands());
        return new Transition<>(stopTransition.state(), commands);
    }

    /**
     * Kills any leftover processes first, because reporting a failed start guarantees that nothing
     * is running.
     */
    private static Transition<ReplicaState, ReplicaCommand> cleanUp(
            ReplicaState state, ReplicaInput.StartFailed failure) {
        var runRight = failure.runRight();
        var report =
                new VmInput.ReplicaStartFailed(
                        runRight, failure.reason(), failure.retryElsewhere(), failure.neverRan());
        return Transition.of(
                state.withPhase(new CleaningUp(runRight, report, true)),
                new Terminate(runRight, true));
    }

    private static Transition<ReplicaState, ReplicaCommand> retryCleanup(
            ReplicaState state, CleaningUp phase) {
        return phase.inProgress()
                ? Transition.of(state)
                : Transition.of(
                        state.withPhase(new CleaningUp(phase.runRight(), phase.report(), true)),
                        new Terminate(phase.runRight(), true));
    }

    // ---- stop

    private static Transition<ReplicaState, ReplicaCommand> stop(
            ReplicaState state, VmAction.StopReplica command) {
        var runRight = command.runRight();
        return switch (state.phase()) {
            case Starting s when !s.runRight().epoch().isAfter(runRight.epoch()) ->
                    advanceEpochFloor(
                            state,
                            runRight,
                            state.withPhase(new Starting(s.runRight(), Optional.of(command))),
                            new ReplicaCommand.CancelCopy(s.runRight()));
            // A newer replica is starting, and its start terminates all older replicas.
            case Starting _ -> Transition.of(state);
            case CleaningUp s when !runRight.epoch().isAfter(s.runRight().epoch()) ->
                    retryCleanup(state, s);
            case CleaningUp s when s.inProgress() -> advanceEpochFloor(state, runRight, state);
            case Stopping s when s.inProgress() && (s.kill() || !command.kill()) ->
                    advanceEpochFloor(state, runRight, state);
            case Running s when s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state, new Terminate(runRight, command.kill()));
            case Stopping s when s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state, new Terminate(runRight, command.kill()));
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _ ->
                    advanceEpochFloor(
                            state,
                            runRight,
                            state.withPhase(new Stopping(runRight, command.kill(), true)),
                            new Terminate(runRight, command.kill()));
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> retryStop(
            ReplicaState state, Stopping phase) {
        return Transition.of(
                state.withPhase(new Stopping(phase.runRight(), true, true)),
                new Terminate(phase.runRight(), true));
    }

    /**
     * Rejects this epoch and older epochs from now on. If the epoch floor changes, it is persisted
     * before any other command runs.
     */
    private static Transition<ReplicaState, ReplicaCommand> advanceEpochFloor(
            ReplicaState oldState,
            RunRight runRight,
            ReplicaState newState,
            ReplicaCommand... commands) {
        var next = newState.withEpochFloorAtLeast(runRight.epoch());
        if (next.epochFloor().equals(oldState.epochFloor())) {
            return new Transition<>(next, List.of(commands));
        }
        var allCommands = new ArrayList<ReplicaCommand>();
        allCommands.add(new PersistEpochFloor(next.epochFloor()));
        allCommands.addAll(List.of(commands));
        return new Transition<>(next, allCommands);
    }

    private static Transition<ReplicaState, ReplicaCommand> onStopCompleted(
            ReplicaState state, RunRight runRight, Optional<String> killReason) {
        return switch (state.phase()) {
            case Stopping s when !s.runRight().epoch().isAfter(runRight.epoch()) -> {
                var report =
                        new ReplicaGone(
                                s.runRight(),
                                Cause.STOPPED,
                                killReason.orElse("stopped on request"));
                var commands = new ArrayList<ReplicaCommand>();
                killReason.ifPresent(_ ->
                        commands.add(
                                new NotifyEntity(
                                        new VmInput.GuestHealthReported(
                                                s.runRight(), killReason))));
                commands.add(new NotifyEntity(report));
                yield new Transition<>(
                        state.withPhase(new Terminated(s.runRight(), report)), commands);
            }
            case CleaningUp s when !s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(
                            state.withPhase(new Terminated(s.runRight(), s.report())),
                            new NotifyEntity(s.report()));
            // The completed stop does not cover a replica that was started after it.
            case Starting s when !s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state);
            case Running s when !s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state);
            // The stop was for an epoch older than the current one.
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _
                    when !runRight.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            runRight, Cause.STOPPED, "stopped on request")));
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _ ->
                    Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> onStopFailed(
            ReplicaState state, RunRight runRight) {
        return switch (state.phase()) {
            case Stopping s when s.runRight().equals(runRight) ->
                    Transition.of(state.withPhase(new Stopping(runRight, s.kill(), false)));
            case CleaningUp s when s.runRight().equals(runRight) ->
                    Transition.of(state.withPhase(new CleaningUp(runRight, s.report(), false)));
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _ ->
                    Transition.of(state);
        };
    }

    // ---- discovery and events

    /**
     * Replies to the entity's poll.
     *
     * @param lockstepPeer present if the journal records that the replica is in lockstep with this
     *     peer
     */
    private static Transition<ReplicaState, ReplicaCommand> onStatusQuery(
            ReplicaState state,
            ReplicaContext context,
            RunRight runRight,
            Optional<RunRight> lockstepPeer) {
        return switch (state.phase()) {
            case Running s when s.runRight().equals(runRight) && context.isRunning() ->
                    reportRunningStatus(state, s, context, lockstepPeer);
            // The exit notification may have been missed, for example while reattaching after a
            // node restart.
            case Running s when s.runRight().equals(runRight) ->
                    onExited(state, runRight, Cause.DIED, "exit status unknown");
            case Starting s when s.runRight().equals(runRight) -> Transition.of(state);
            case Stopping s when !runRight.epoch().isAfter(s.runRight().epoch()) ->
                    s.inProgress() ? Transition.of(state) : retryStop(state, s);
            case CleaningUp s when !runRight.epoch().isAfter(s.runRight().epoch()) ->
                    retryCleanup(state, s);
            case Terminated s when s.runRight().equals(runRight) ->
                    Transition.of(state, new NotifyEntity(s.report()));
            // The newer epoch's start may still be stopping the older replica.
            case Starting s when s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state);
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _ ->
                    advanceEpochFloor(
                            state,
                            runRight,
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            runRight,
                                            Cause.DIED,
                                            "process not found on the server")));
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> reportRunningStatus(
            ReplicaState state,
            Running running,
            ReplicaContext context,
            Optional<RunRight> lockstepPeer) {
        var commands = new ArrayList<ReplicaCommand>();
        lockstepPeer
                .filter(peer -> ReplicaPairing.peerOf(running.role()).equals(Optional.of(peer)))
                .ifPresent(peer ->
                        commands.add(new ReplicaCommand.RecordLockstep(running.runRight(), peer)));
        running.problem().ifPresent(report -> commands.add(new NotifyEntity(report)));
        context.problem()
                .ifPresent(_ ->
                        commands.add(
                                new NotifyEntity(
                                        new VmInput.GuestHealthReported(
                                                running.runRight(), context.problem()))));
        return new Transition<>(state, commands);
    }

    private static Transition<ReplicaState, ReplicaCommand> onDiscovered(
            ReplicaState state, ReplicaInput.Discovered discovered) {
        var runRight = discovered.runRight();
        return switch (state.phase()) {
            case Absent _ -> reattach(state, discovered);
            case Terminated s when runRight.epoch().isAfter(s.runRight().epoch()) ->
                    reattach(state, discovered);
            case Running s
                    when discovered.running() && runRight.epoch().isAfter(s.runRight().epoch()) -> {
                var transition = reattach(state, discovered);
                var commands = new ArrayList<>(transition.commands());
                commands.add(new Terminate(s.runRight(), true));
                yield new Transition<>(transition.state(), commands);
            }
            case Running s
                    when discovered.running() && s.runRight().epoch().isAfter(runRight.epoch()) ->
                    Transition.of(state, new Terminate(runRight, true));
            case Terminated _ when discovered.running() ->
                    Transition.of(
                            state.withPhase(new Stopping(runRight, true, true)),
                            new Terminate(runRight, true));
            case Running _, Terminated _, Starting _, Stopping _, CleaningUp _ ->
                    Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> reattach(
            ReplicaState state, ReplicaInput.Discovered discovered) {
        var runRight = discovered.runRight();
        return discovered.running()
                ? Transition.of(
                        state.withPhase(
                                new Running(
                                        runRight,
                                        discovered.detail(),
                                        Optional.empty(),
                                        discovered.role())),
                        new NotifyEntity(new VmInput.ReplicaSeen(runRight)))
                : onExited(state, runRight, Cause.DIED, discovered.detail());
    }

    private static Transition<ReplicaState, ReplicaCommand> onExited(
            ReplicaState state, RunRight runRight, Cause cause, String detail) {
        var report = new ReplicaGone(runRight, cause, detail);
        return advanceEpochFloor(
                state,
                runRight,
                state.withPhase(new Terminated(runRight, report)),
                new NotifyEntity(report));
    }
}
