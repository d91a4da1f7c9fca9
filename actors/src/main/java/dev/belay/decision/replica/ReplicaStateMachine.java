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
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.GuestProblem;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * The pure state machine for a replica, which is one VM's process on one server. It executes the
 * commands of the VM's entity (the cluster-wide actor that manages the VM). Each start has a {@link
 * ReplicaId} with a higher epoch than the previous start.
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
 * (safety rule 19). A replica is reported as not running only when all its processes have exited
 * and the epoch floor prevents it from starting again (safety rule 6). {@link ReplicaPairing}
 * handles the interaction with a peer on another server.
 */
public final class ReplicaStateMachine {
    private ReplicaStateMachine() {}

    /**
     * Returns the transition for an input. A replica "goes solo" when it continues without its
     * peer. It "borrows disks" when it runs on the disks of its mirror, which is then its disk
     * lender.
     */
    public static Transition<ReplicaState, ReplicaCommand> decide(
            ReplicaState state, ReplicaContext context, ReplicaInput input) {
        return ReplicaShutdown.decide(state, input, current -> onInput(current, context, input));
    }

    private static Transition<ReplicaState, ReplicaCommand> onInput(
            ReplicaState state, ReplicaContext context, ReplicaInput input) {
        return switch (input) {
            case ReplicaInput.CommandReceived(var command) -> onCommand(state, context, command);
            case ReplicaInput.Discovered discovered -> onDiscovered(state, discovered);
            case ReplicaInput.Started started -> onStarted(state, started);
            case ReplicaInput.StartedAndExited(var replicaId, var detail) ->
                    isStarting(state, replicaId)
                            ? onExited(state, replicaId, Cause.DIED, detail)
                            : Transition.of(state);
            case ReplicaInput.StartFailed failure ->
                    isStarting(state, failure.replicaId())
                            ? cleanUp(state, failure)
                            : ifRunning(
                                    state,
                                    failure.replicaId(),
                                    running ->
                                            ReplicaDiskBorrowing.onDiskLenderPrepareFailed(
                                                    state, running, failure));
            case ReplicaInput.StopCompleted(var replicaId, var killReason) ->
                    onStopCompleted(state, replicaId, killReason);
            case ReplicaInput.StopFailed(var replicaId, _) -> onStopFailed(state, replicaId);
            case ReplicaInput.Exited(var replicaId, var cause, var detail) ->
                    state.phase() instanceof Running running
                                    && running.replicaId().equals(replicaId)
                            ? onExited(state, replicaId, cause, detail)
                            : Transition.of(state);
            case ReplicaInput.ProblemDetected(var replicaId, var report) ->
                    ifRunning(
                            state,
                            replicaId,
                            running -> ReplicaPairing.onProblem(state, running, report));
            case ReplicaInput.CopyReported(_, var report) ->
                    Transition.of(state, new NotifyEntity(report));
            case ReplicaInput.SecondaryPrepared prepared -> onPrepared(state, prepared);
            case ReplicaInput.SecondaryInSync event ->
                    ifRunning(
                            state,
                            event.replicaId(),
                            running -> ReplicaPairing.onSecondaryInSync(state, running, event));
            case ReplicaInput.SyncProgressed event ->
                    ifRunning(
                            state,
                            event.replicaId(),
                            running -> ReplicaPairing.onSyncProgressed(state, running, event));
            case ReplicaInput.SyncCompleted event ->
                    ifRunning(
                            state,
                            event.replicaId(),
                            running -> ReplicaPairing.onSyncCompleted(state, running, event));
            case ReplicaInput.SyncFailed failure ->
                    ifRunning(
                            state,
                            failure.replicaId(),
                            running -> ReplicaPairing.onSyncFailed(state, running, failure));
            case ReplicaInput.ConversionStepEnded ended ->
                    ifRunning(
                            state,
                            ended.replicaId(),
                            running -> ReplicaConversion.onStepEnded(state, running, ended));
            case ReplicaInput.DisksBorrowed(var replicaId, var mirror) ->
                    ifRunning(
                            state,
                            replicaId,
                            running ->
                                    ReplicaDiskBorrowing.onDisksBorrowed(state, running, mirror));
            case ReplicaInput.DiskBorrowingFailed(var replicaId, var mirror, _) ->
                    ifRunning(
                            state,
                            replicaId,
                            running ->
                                    ReplicaDiskBorrowing.onDiskBorrowingFailed(
                                            state, running, mirror));
            case ReplicaInput.WentSolo event ->
                    ifRunning(
                            state,
                            event.replicaId(),
                            running -> ReplicaPairing.onWentSolo(state, running, event));
            case ReplicaInput.GoSoloFailed failure ->
                    ifRunning(
                            state,
                            failure.replicaId(),
                            running -> ReplicaPairing.onGoSoloFailed(state, running, failure));
        };
    }

    /** Commands must be idempotent, because the entity resends each one until it gets a reply. */
    private static Transition<ReplicaState, ReplicaCommand> onCommand(
            ReplicaState state, ReplicaContext context, VmAction.ReplicaCommand command) {
        var replicaId = command.replicaId();
        return switch (command) {
            case VmAction.StartReplica(_, var spec, var diskHistory) ->
                    start(state, context, replicaId, new Launch(replicaId, spec, diskHistory));
            case VmAction.PrepareSecondary(
                            _,
                            var primary,
                            var purpose,
                            var spec,
                            var diskHistory) ->
                    start(
                            state,
                            context,
                            replicaId,
                            new Prepare(replicaId, primary, purpose, spec, diskHistory));
            case VmAction.StopReplica stop -> stop(state, stop);
            case VmAction.CheckRunning _ ->
                    onStatusQuery(state, context, replicaId, Optional.empty());
            case VmAction.CheckRunningAsOnlyCopy(_, _, var lastEndedPeer) ->
                    exemptIfRunning(
                            onStatusQuery(state, context, replicaId, Optional.empty()),
                            new ReplicaCommand.ExemptFromLease(replicaId, lastEndedPeer));
            case VmAction.CheckRunningInLockstep(_, var peer) ->
                    onStatusQuery(state, context, replicaId, Optional.of(peer));
            case VmAction.CheckDiskJob(var job) ->
                    Transition.of(state, new ReplicaCommand.CheckJob(job));
            case VmAction.CheckGuestHealth _ ->
                    ifRunning(
                            state,
                            replicaId,
                            _ ->
                                    Transition.of(
                                            state,
                                            new NotifyEntity(
                                                    new VmInput.GuestHealthReported(
                                                            replicaId, context.guestProblem()))));
            case VmAction.AwaitSync await ->
                    ifRunning(
                            state,
                            replicaId,
                            running -> ReplicaPairing.awaitSync(state, running, await));
            case VmAction.ConversionCommand step ->
                    ifRunning(
                            state,
                            replicaId,
                            running -> ReplicaConversion.onCommand(state, running, step));
            case VmAction.StartSync sync ->
                    ifRunning(
                            state, replicaId, running -> ReplicaPairing.sync(state, running, sync));
            // Without a lease, each retry would fail, and the last one would kill the guest. The
            // entity repeats the command.
            case VmAction.GoSolo _, VmAction.BorrowDisks _
                    when !context.hasValidLease() && isChangingRole(state) ->
                    Transition.of(state);
            case VmAction.GoSolo solo ->
                    ifRunning(
                            state,
                            replicaId,
                            running -> ReplicaPairing.goSolo(state, running, solo));
            case VmAction.BorrowDisks(_, var mirror) ->
                    ifRunning(
                            state,
                            replicaId,
                            running -> ReplicaDiskBorrowing.borrowDisks(state, running, mirror));
            case VmAction.GrowDisks(_, var disks) ->
                    ifAlone(state, replicaId, new ReplicaCommand.GrowDisks(replicaId, disks));
            case VmAction.HoldCheckpoints _ ->
                    ifRunning(
                            state,
                            replicaId,
                            _ ->
                                    Transition.of(
                                            state, new ReplicaCommand.HoldCheckpoints(replicaId)));
            case VmAction.PlugDevices request ->
                    ifAlone(state, replicaId, new ReplicaCommand.PlugDevices(request));
            case VmAction.SetIsos(_, var drives) ->
                    ifRunning(
                            state,
                            replicaId,
                            _ ->
                                    Transition.of(
                                            state,
                                            new ReplicaCommand.InsertIsos(replicaId, drives)));
            case VmAction.ReconnectNics(_, var nics) ->
                    ifRunning(
                            state,
                            replicaId,
                            _ ->
                                    Transition.of(
                                            state,
                                            new ReplicaCommand.ReconnectNics(replicaId, nics)));
            // With the relay, a secondary can take over at any time.
            case VmAction.ForceCheckpoint(_, var secondary, var userRequested) ->
                    Transition.of(
                            state,
                            new ReplicaCommand.NotifyEntity(
                                    new VmInput.SwitchoverReady(
                                            replicaId, secondary, userRequested)));
        };
    }

    /**
     * Ignores the input unless the replica is running. No reply is needed otherwise, because the
     * entity polls the replica's status.
     */
    private static Transition<ReplicaState, ReplicaCommand> ifRunning(
            ReplicaState state,
            ReplicaId replicaId,
            Function<Running, Transition<ReplicaState, ReplicaCommand>> handler) {
        return state.phase() instanceof Running running && running.replicaId().equals(replicaId)
                ? handler.apply(running)
                : Transition.of(state);
    }

    // ---- start

    private static Transition<ReplicaState, ReplicaCommand> start(
            ReplicaState state,
            ReplicaContext context,
            ReplicaId replicaId,
            ReplicaCommand startCommand) {
        return switch (state.phase()) {
            case Running phase
                    when phase.replicaId().equals(replicaId)
                            && startCommand instanceof Prepare command ->
                    ReplicaPairing.onRepeatedPrepare(state, phase, command);
            case Running phase when phase.replicaId().equals(replicaId) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new VmInput.ReplicaStarted(
                                            replicaId, phase.detail(), List.of())));
            case CleaningUp phase when phase.replicaId().equals(replicaId) ->
                    retryCleanup(state, phase);
            case Terminated phase when phase.replicaId().equals(replicaId) ->
                    Transition.of(state, new NotifyEntity(phase.report()));
            // Send ReplicaGone only in these two phases, which have no process left. In any other
            // phase, a QEMU process may still be alive.
            case Absent _, Terminated _ when !replicaId.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            replicaId,
                                            Cause.STOPPED,
                                            "this epoch was already started and stopped on this server")));
            case Stopping phase
                    when !phase.inProgress()
                            && !replicaId.epoch().isAfter(phase.replicaId().epoch()) ->
                    retryStop(state, phase);
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _
                    when !replicaId.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(state);
            // Drop the command, because only one operation runs at a time. The entity will resend
            // it.
            case Starting _ -> Transition.of(state);
            case Stopping phase when phase.inProgress() -> Transition.of(state);
            case CleaningUp phase when phase.inProgress() -> Transition.of(state);
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _ ->
                    launch(state, context, replicaId, startCommand);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> launch(
            ReplicaState state,
            ReplicaContext context,
            ReplicaId replicaId,
            ReplicaCommand startCommand) {
        if (!context.hasValidLease()) {
            var next = state.withEpochFloorAtLeast(replicaId.epoch());
            var failure =
                    new VmInput.ReplicaStartFailed(
                            replicaId,
                            "the server has no valid lease for its incarnation",
                            true,
                            true);
            return next.phase() instanceof Absent || next.phase() instanceof Terminated
                    ? Transition.of(
                            next.withPhase(new Terminated(replicaId, failure)),
                            new PersistEpochFloor(next.epochFloor()),
                            new NotifyEntity(failure))
                    : Transition.of(
                            next.withPhase(new CleaningUp(replicaId, failure, true)),
                            new PersistEpochFloor(next.epochFloor()),
                            new Terminate(replicaId, true));
        }
        var next = state.withEpochFloorAtLeast(replicaId.epoch());
        return Transition.of(
                next.withPhase(new Starting(replicaId, Optional.empty())),
                new PersistEpochFloor(next.epochFloor()),
                startCommand);
    }

    private static boolean isChangingRole(ReplicaState state) {
        return state.phase() instanceof Running running
                && (running.role() instanceof ReplicaState.GoingSolo
                        || running.role() instanceof ReplicaState.BorrowingDisks);
    }

    private static boolean isStarting(ReplicaState state, ReplicaId replicaId) {
        return state.phase() instanceof Starting phase && phase.replicaId().equals(replicaId);
    }

    private static Transition<ReplicaState, ReplicaCommand> onStarted(
            ReplicaState state, ReplicaInput.Started started) {
        var replicaId = started.replicaId();
        if (!isStarting(state, replicaId)) {
            return Transition.of(state);
        }
        var timing = new Timing("started storage daemon, watchdog and QEMU", started.durationMs());
        return applyPendingStop(
                state,
                Transition.of(
                        state.withPhase(new Running(replicaId, started.detail(), Optional.empty())),
                        new NotifyEntity(
                                new VmInput.ReplicaStarted(
                                        replicaId, started.detail(), List.of(timing)))));
    }

    private static Transition<ReplicaState, ReplicaCommand> onPrepared(
            ReplicaState state, ReplicaInput.SecondaryPrepared prepared) {
        var replicaId = prepared.replicaId();
        if (!isStarting(state, replicaId)) {
            return ifRunning(
                    state,
                    replicaId,
                    running -> ReplicaPairing.onPrepared(state, running, prepared));
        }
        return applyPendingStop(
                state,
                Transition.of(
                        state.withPhase(
                                new Running(
                                        replicaId,
                                        "waiting for " + prepared.primary(),
                                        Optional.empty(),
                                        new ReplicaState.Secondary(
                                                prepared.primary(),
                                                Optional.of(prepared.address())))),
                        new NotifyEntity(
                                new VmInput.SecondaryReady(replicaId, prepared.address()))));
    }

    /** Applies a stop command that arrived while the replica was starting. */
    private static Transition<ReplicaState, ReplicaCommand> applyPendingStop(
            ReplicaState oldState, Transition<ReplicaState, ReplicaCommand> transition) {
        if (!(oldState.phase() instanceof Starting(_, var pendingStop)) || pendingStop.isEmpty()) {
            return transition;
        }
        var stopTransition = stop(transition.state(), pendingStop.get());
        var commands = new ArrayList<>(transition.commands());
        commands.addAll(stopTransition.commands());
        return new Transition<>(stopTransition.state(), commands);
    }

    /**
     * Kills any leftover processes before the failure is reported, because the entity takes that
     * report as proof that nothing is running.
     */
    private static Transition<ReplicaState, ReplicaCommand> cleanUp(
            ReplicaState state, ReplicaInput.StartFailed failure) {
        var replicaId = failure.replicaId();
        var report =
                new VmInput.ReplicaStartFailed(
                        replicaId, failure.reason(), failure.retryElsewhere(), failure.neverRan());
        return Transition.of(
                state.withPhase(new CleaningUp(replicaId, report, true)),
                new Terminate(replicaId, true));
    }

    private static Transition<ReplicaState, ReplicaCommand> retryCleanup(
            ReplicaState state, CleaningUp phase) {
        return phase.inProgress()
                ? Transition.of(state)
                : Transition.of(
                        state.withPhase(new CleaningUp(phase.replicaId(), phase.report(), true)),
                        new Terminate(phase.replicaId(), true));
    }

    // ---- stop

    private static Transition<ReplicaState, ReplicaCommand> stop(
            ReplicaState state, VmAction.StopReplica command) {
        var replicaId = command.replicaId();
        return switch (state.phase()) {
            case Starting phase when !phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    advanceEpochFloor(
                            state,
                            replicaId,
                            state.withPhase(new Starting(phase.replicaId(), Optional.of(command))),
                            new ReplicaCommand.CancelCopy(phase.replicaId()));
            // The start of the newer replica terminates all earlier replicas anyway.
            case Starting _ -> Transition.of(state);
            case CleaningUp phase when !replicaId.epoch().isAfter(phase.replicaId().epoch()) ->
                    retryCleanup(state, phase);
            case CleaningUp phase when phase.inProgress() ->
                    advanceEpochFloor(state, replicaId, state);
            case Stopping phase when phase.inProgress() && (phase.kill() || !command.kill()) ->
                    advanceEpochFloor(state, replicaId, state);
            case Running phase when phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state, new Terminate(replicaId, command.kill()));
            case Stopping phase when phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state, new Terminate(replicaId, command.kill()));
            case Absent _, Running _, Terminated _, Stopping _, CleaningUp _ ->
                    advanceEpochFloor(
                            state,
                            replicaId,
                            state.withPhase(ReplicaShutdown.begin(state, command)),
                            new Terminate(replicaId, command.kill()));
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> retryStop(
            ReplicaState state, Stopping phase) {
        return Transition.of(
                state.withPhase(new Stopping(phase.replicaId(), true, true)),
                new Terminate(phase.replicaId(), true));
    }

    /**
     * Rejects this epoch and older epochs from now on. If the epoch floor changes, it is persisted
     * before any other command runs.
     */
    private static Transition<ReplicaState, ReplicaCommand> advanceEpochFloor(
            ReplicaState oldState,
            ReplicaId replicaId,
            ReplicaState newState,
            ReplicaCommand... commands) {
        var next = newState.withEpochFloorAtLeast(replicaId.epoch());
        if (next.epochFloor().equals(oldState.epochFloor())) {
            return new Transition<>(next, List.of(commands));
        }
        var allCommands = new ArrayList<ReplicaCommand>();
        allCommands.add(new PersistEpochFloor(next.epochFloor()));
        allCommands.addAll(List.of(commands));
        return new Transition<>(next, allCommands);
    }

    private static Transition<ReplicaState, ReplicaCommand> onStopCompleted(
            ReplicaState state, ReplicaId replicaId, Optional<String> killReason) {
        return switch (state.phase()) {
            case Stopping phase when !phase.replicaId().epoch().isAfter(replicaId.epoch()) -> {
                var report =
                        new ReplicaGone(
                                phase.replicaId(),
                                Cause.STOPPED,
                                killReason.orElse("stopped on request"));
                var commands = new ArrayList<ReplicaCommand>();
                killReason.ifPresent(_ ->
                        commands.add(
                                new NotifyEntity(
                                        new VmInput.GuestHealthReported(
                                                phase.replicaId(),
                                                killReason.map(GuestProblem::of)))));
                commands.add(new NotifyEntity(report));
                yield new Transition<>(
                        state.withPhase(new Terminated(phase.replicaId(), report)), commands);
            }
            case CleaningUp phase when !phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(
                            state.withPhase(new Terminated(phase.replicaId(), phase.report())),
                            new NotifyEntity(phase.report()));
            // Do not report the stop while a replica with the same or an older epoch is starting or
            // running. That replica was started after the stop, so the stop did not terminate it.
            case Starting phase when !phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state);
            case Running phase when !phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state);
            // The stop was for an epoch older than the current one.
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _
                    when !replicaId.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            replicaId, Cause.STOPPED, "stopped on request")));
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _ ->
                    Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> onStopFailed(
            ReplicaState state, ReplicaId replicaId) {
        return switch (state.phase()) {
            case Stopping phase when phase.replicaId().equals(replicaId) ->
                    Transition.of(state.withPhase(new Stopping(replicaId, phase.kill(), false)));
            case CleaningUp phase when phase.replicaId().equals(replicaId) ->
                    Transition.of(
                            state.withPhase(new CleaningUp(replicaId, phase.report(), false)));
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
            ReplicaId replicaId,
            Optional<ReplicaId> lockstepPeer) {
        return switch (state.phase()) {
            case Running phase
                    when phase.replicaId().equals(replicaId) && context.isProcessRunning() ->
                    reportRunningStatus(state, phase, context, lockstepPeer);
            // The exit notification may have been missed, for example while reattaching after a
            // node restart.
            case Running phase when phase.replicaId().equals(replicaId) ->
                    onExited(state, replicaId, Cause.DIED, "exit status unknown");
            case Starting phase when phase.replicaId().equals(replicaId) -> Transition.of(state);
            case Stopping phase when !replicaId.epoch().isAfter(phase.replicaId().epoch()) ->
                    phase.inProgress() ? Transition.of(state) : retryStop(state, phase);
            case CleaningUp phase when !replicaId.epoch().isAfter(phase.replicaId().epoch()) ->
                    retryCleanup(state, phase);
            case Terminated phase when phase.replicaId().equals(replicaId) ->
                    Transition.of(state, new NotifyEntity(phase.report()));
            // Do not reply yet, because the newer replica's start may not have finished terminating
            // this replica.
            case Starting phase when phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state);
            case Absent _, Starting _, Running _, Stopping _, CleaningUp _, Terminated _ ->
                    advanceEpochFloor(
                            state,
                            replicaId,
                            state,
                            new NotifyEntity(
                                    new ReplicaGone(
                                            replicaId,
                                            Cause.DIED,
                                            "process not found on the server")));
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> exemptIfRunning(
            Transition<ReplicaState, ReplicaCommand> status,
            ReplicaCommand.ExemptFromLease exemption) {
        var commands = new ArrayList<>(status.commands());
        if (status.state().isRunning(exemption.replicaId())) {
            commands.add(exemption);
        }
        return new Transition<>(status.state(), commands);
    }

    private static Transition<ReplicaState, ReplicaCommand> reportRunningStatus(
            ReplicaState state,
            Running running,
            ReplicaContext context,
            Optional<ReplicaId> lockstepPeer) {
        var commands = new ArrayList<ReplicaCommand>();
        lockstepPeer
                .filter(peer -> ReplicaPairing.peerOf(running.role()).equals(Optional.of(peer)))
                .ifPresent(peer ->
                        commands.add(new ReplicaCommand.RecordLockstep(running.replicaId(), peer)));
        running.problem().ifPresent(report -> commands.add(new NotifyEntity(report)));
        context.guestProblem()
                .ifPresent(_ ->
                        commands.add(
                                new NotifyEntity(
                                        new VmInput.GuestHealthReported(
                                                running.replicaId(), context.guestProblem()))));
        return new Transition<>(state, commands);
    }

    private static Transition<ReplicaState, ReplicaCommand> onDiscovered(
            ReplicaState state, ReplicaInput.Discovered discovered) {
        var replicaId = discovered.replicaId();
        return switch (state.phase()) {
            case Absent _ -> reattach(state, discovered);
            case Terminated phase when replicaId.epoch().isAfter(phase.replicaId().epoch()) ->
                    reattach(state, discovered);
            case Running phase
                    when discovered.running()
                            && replicaId.epoch().isAfter(phase.replicaId().epoch()) -> {
                var transition = reattach(state, discovered);
                var commands = new ArrayList<>(transition.commands());
                commands.add(new Terminate(phase.replicaId(), true));
                yield new Transition<>(transition.state(), commands);
            }
            case Running phase
                    when discovered.running()
                            && phase.replicaId().epoch().isAfter(replicaId.epoch()) ->
                    Transition.of(state, new Terminate(replicaId, true));
            case Terminated _ when discovered.running() ->
                    Transition.of(
                            state.withPhase(new Stopping(replicaId, true, true)),
                            new Terminate(replicaId, true));
            case Running _, Terminated _, Starting _, Stopping _, CleaningUp _ ->
                    Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> reattach(
            ReplicaState state, ReplicaInput.Discovered discovered) {
        var replicaId = discovered.replicaId();
        return discovered.running()
                ? Transition.of(
                        state.withPhase(
                                new Running(
                                        replicaId,
                                        discovered.detail(),
                                        Optional.empty(),
                                        discovered.role())),
                        new NotifyEntity(new VmInput.ReplicaSeen(replicaId)))
                : onExited(state, replicaId, Cause.DIED, discovered.detail());
    }

    private static Transition<ReplicaState, ReplicaCommand> onExited(
            ReplicaState state, ReplicaId replicaId, Cause cause, String detail) {
        var report = new ReplicaGone(replicaId, cause, detail);
        return advanceEpochFloor(
                state,
                replicaId,
                state.withPhase(new Terminated(replicaId, report)),
                new NotifyEntity(report));
    }

    /** Hardware changes only while the VM has one copy (safety rule 30). */
    private static Transition<ReplicaState, ReplicaCommand> ifAlone(
            ReplicaState state, ReplicaId replicaId, ReplicaCommand command) {
        return ifRunning(
                state,
                replicaId,
                running ->
                        running.role() instanceof ReplicaState.Alone
                                ? Transition.of(state, command)
                                : Transition.of(state));
    }
}
