package dev.belay.decision.server;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.server.IncarnationCommand.Join;
import dev.belay.decision.server.IncarnationCommand.KillAllReplicas;
import dev.belay.decision.server.IncarnationCommand.Persist;
import dev.belay.decision.server.IncarnationCommand.Reattach;
import dev.belay.decision.server.IncarnationCommand.SetLeaseRenewal;
import dev.belay.decision.server.IncarnationState.CleaningUp;
import dev.belay.decision.server.IncarnationState.Joining;
import dev.belay.decision.server.IncarnationState.Reattaching;
import dev.belay.decision.server.IncarnationState.Serving;
import dev.belay.model.Incarnation;

/**
 * The pure state machine that acquires and holds this server's incarnation. An incarnation is a
 * generation number, which increases after a reboot or fencing.
 *
 * <pre>
 *  Reattaching --Reattached--> Joining --Admitted--> Serving
 *                               | ^ ^                 | |
 *                       CleanUp | | +- LeaseRefused --+ | CleanUp
 *                               v |                     |
 *                             CleaningUp <--------------+
 *
 *  Serving --Leave--> Leaving --GuestsShutDown--> FinalCleanup --CleanupCompleted--> Left
 * </pre>
 *
 * <p>An incarnation is cleaned up when all its replicas (VM processes) have been killed. After a
 * cleanup or a reboot, the node must join with a new incarnation. If it kept the old incarnation,
 * it would consider itself admitted while the cluster was still waiting for it to rejoin. The node
 * persists each cleanup before reporting it, so that a restarted node cannot reuse the incarnation.
 *
 * <p>Start commands are accepted only for the current incarnation (safety rules 1, 11).
 */
public final class IncarnationStateMachine {
    private IncarnationStateMachine() {}

    public static Transition<IncarnationState, IncarnationCommand> decide(
            IncarnationState state, IncarnationInput input) {
        if (input instanceof IncarnationInput.Leave) {
            return leave(state);
        }
        return switch (state) {
            case IncarnationState.Leaving s -> whenLeaving(s, input);
            case IncarnationState.FinalCleanup s -> whenInFinalCleanup(s, input);
            case IncarnationState.Left s -> whenLeft(s, input);
            case Reattaching s -> whenReattaching(s, input);
            case Joining s -> whenJoining(s, input);
            case Serving s -> whenServing(s, input);
            case CleaningUp s -> whenCleaningUp(s, input);
        };
    }

    /**
     * Returns whether to forward a command to the VM's replica. While the server is joining or
     * serving, it accepts stop commands for any incarnation, and other commands only for the
     * current incarnation. While the server is leaving, it starts nothing, but a guest that is
     * shutting down may still give up a disk copy.
     */
    public static boolean acceptsCommand(IncarnationState state, VmAction.ReplicaCommand command) {
        boolean isStop = command instanceof VmAction.StopReplica;
        return switch (state) {
            case Serving(var lastIncarnation) ->
                    isStop || command.replicaId().incarnation().equals(lastIncarnation);
            case Joining(var lastIncarnation, var cleanedUp) ->
                    isStop
                            || (!cleanedUp
                                    && command.replicaId().incarnation().equals(lastIncarnation));
            case IncarnationState.Leaving(var lastIncarnation) ->
                    isStop
                            || (protectsGuest(command)
                                    && command.replicaId().incarnation().equals(lastIncarnation));
            case Reattaching _,
                    CleaningUp _,
                    IncarnationState.FinalCleanup _,
                    IncarnationState.Left _ ->
                    false;
        };
    }

    /** These start no process, and the final cleanup ends whatever they act on (safety rule 26). */
    private static boolean protectsGuest(VmAction.ReplicaCommand command) {
        return command instanceof VmAction.GoSolo
                || command instanceof VmAction.BorrowDisks
                || command instanceof VmAction.CheckRunning;
    }

    /**
     * Begins the shutdown. The server signs off (announces its departure to the cluster) only after
     * its last VM has stopped.
     */
    private static Transition<IncarnationState, IncarnationCommand> leave(IncarnationState state) {
        return switch (state) {
            case Serving(var lastIncarnation) ->
                    Transition.of(
                            new IncarnationState.Leaving(lastIncarnation),
                            new IncarnationCommand.ShutDownGuests());
            case Joining(var lastIncarnation, var cleanedUp) when cleanedUp ->
                    signOff(lastIncarnation);
            case Reattaching(var lastIncarnation, _, _) -> startFinalCleanup(lastIncarnation);
            case Joining(var lastIncarnation, _) -> startFinalCleanup(lastIncarnation);
            case CleaningUp(_, var upTo, var inProgress) ->
                    Transition.of(new IncarnationState.FinalCleanup(upTo, inProgress));
            case IncarnationState.Leaving _,
                    IncarnationState.FinalCleanup _,
                    IncarnationState.Left _ ->
                    Transition.of(state);
        };
    }

    private static Transition<IncarnationState, IncarnationCommand> startFinalCleanup(
            Incarnation lastIncarnation) {
        return Transition.of(
                new IncarnationState.FinalCleanup(lastIncarnation, true),
                SetLeaseRenewal.STOP,
                new KillAllReplicas(lastIncarnation));
    }

    private static Transition<IncarnationState, IncarnationCommand> signOff(
            Incarnation lastIncarnation) {
        return Transition.of(
                new IncarnationState.Left(lastIncarnation),
                new IncarnationCommand.SignOff(lastIncarnation));
    }

    /** The server keeps its lease while its guests shut down, which can take a while. */
    private static Transition<IncarnationState, IncarnationCommand> whenLeaving(
            IncarnationState.Leaving state, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.GuestsShutDown() -> startFinalCleanup(state.lastIncarnation());
            case IncarnationInput.CleanUp(var upTo, var fenced)
                    when fenced && !state.lastIncarnation().isAfter(upTo) ->
                    startFinalCleanup(upTo);
            case IncarnationInput.LeaseRefused(var incarnation)
                    when incarnation.equals(state.lastIncarnation()) ->
                    startFinalCleanup(state.lastIncarnation());
            default -> Transition.of(state);
        };
    }

    private static Transition<IncarnationState, IncarnationCommand> whenInFinalCleanup(
            IncarnationState.FinalCleanup state, IncarnationInput input) {
        return switch (input) {
            // This server was never admitted, so do not persist the cleanup. The next start must
            // clean up again, to check whether the server's disks belong to another cluster.
            case IncarnationInput.CleanupCompleted()
                    when state.lastIncarnation().equals(Incarnation.NONE) ->
                    signOff(state.lastIncarnation());
            case IncarnationInput.CleanupCompleted() -> {
                var transition = signOff(state.lastIncarnation());
                yield Transition.of(
                        transition.state(),
                        new Persist(state.lastIncarnation(), true),
                        transition.commands().getFirst());
            }
            case IncarnationInput.CleanupFailed() ->
                    Transition.of(
                            new IncarnationState.FinalCleanup(state.lastIncarnation(), false));
            case IncarnationInput.Tick() when !state.inProgress() ->
                    startFinalCleanup(state.lastIncarnation());
            default -> Transition.of(state);
        };
    }

    /** Resends the sign-off until the process exits, because messages can be lost. */
    private static Transition<IncarnationState, IncarnationCommand> whenLeft(
            IncarnationState.Left state, IncarnationInput input) {
        return input instanceof IncarnationInput.Tick
                ? signOff(state.lastIncarnation())
                : Transition.of(state);
    }

    /**
     * Waits until the restarted node process has reconnected to its running replicas. Other inputs
     * can be ignored, because their senders retry.
     */
    private static Transition<IncarnationState, IncarnationCommand> whenReattaching(
            Reattaching state, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Reattached()
                    when state.lastIncarnation().equals(Incarnation.NONE) ->
                    requestAdmission(state.lastIncarnation(), false);
            case IncarnationInput.Reattached() ->
                    state.rebooted() && !state.cleanedUp()
                            ? startCleanup(state.lastIncarnation(), state.lastIncarnation())
                            : requestAdmission(state.lastIncarnation(), state.cleanedUp());
            case IncarnationInput.Tick() -> Transition.of(state, new Reattach());
            case IncarnationInput.Admitted _,
                    IncarnationInput.CleanUp _,
                    IncarnationInput.CleanupCompleted _,
                    IncarnationInput.CleanupFailed _,
                    IncarnationInput.LeaseRefused _,
                    IncarnationInput.Leave _,
                    IncarnationInput.GuestsShutDown _ ->
                    Transition.of(state);
        };
    }

    private static Transition<IncarnationState, IncarnationCommand> whenJoining(
            Joining state, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Tick() ->
                    requestAdmission(state.lastIncarnation(), state.cleanedUp());
            // A late admission must not revive an incarnation that was reported as cleaned up.
            case IncarnationInput.Admitted(var incarnation)
                    when state.lastIncarnation().isAfter(incarnation)
                            || (state.cleanedUp() && state.lastIncarnation().equals(incarnation)) ->
                    Transition.of(state);
            // A new incarnation requires that all earlier replicas have been killed.
            case IncarnationInput.Admitted(var incarnation)
                    when !state.cleanedUp() && !state.lastIncarnation().equals(incarnation) ->
                    startCleanup(state.lastIncarnation(), incarnation);
            case IncarnationInput.Admitted(var incarnation) ->
                    Transition.of(
                            new Serving(incarnation),
                            new Persist(incarnation, false),
                            new SetLeaseRenewal(incarnation));
            case IncarnationInput.CleanUp(var upTo, _)
                    when state.lastIncarnation().isAfter(upTo) && !upTo.equals(Incarnation.NONE) ->
                    Transition.of(state);
            case IncarnationInput.CleanUp(var upTo, _)
                    when state.cleanedUp() && state.lastIncarnation().equals(upTo) ->
                    Transition.of(state);
            case IncarnationInput.CleanUp(var upTo, _) ->
                    startCleanup(state.lastIncarnation(), upTo);
            case IncarnationInput.LeaseRefused(var incarnation) ->
                    incarnation.equals(state.lastIncarnation())
                            ? requestAdmission(state.lastIncarnation(), state.cleanedUp())
                            : Transition.of(state);
            case IncarnationInput.Reattached _,
                    IncarnationInput.CleanupCompleted _,
                    IncarnationInput.Leave _,
                    IncarnationInput.GuestsShutDown _,
                    IncarnationInput.CleanupFailed _ ->
                    Transition.of(state);
        };
    }

    private static Transition<IncarnationState, IncarnationCommand> whenServing(
            Serving state, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Tick() ->
                    Transition.of(state, new Join(state.lastIncarnation(), false));
            case IncarnationInput.Admitted(var incarnation)
                    when incarnation.equals(state.lastIncarnation()) ->
                    Transition.of(state, new SetLeaseRenewal(incarnation));
            case IncarnationInput.Admitted(var incarnation)
                    when incarnation.isAfter(state.lastIncarnation()) ->
                    startCleanup(state.lastIncarnation(), incarnation);
            case IncarnationInput.Admitted _ -> Transition.of(state);
            case IncarnationInput.CleanUp(var upTo, var fenced)
                    when state.lastIncarnation().isAfter(upTo)
                            || (state.lastIncarnation().equals(upTo) && !fenced) ->
                    Transition.of(state);
            case IncarnationInput.CleanUp(var upTo, _) ->
                    startCleanup(state.lastIncarnation(), upTo);
            case IncarnationInput.LeaseRefused(var incarnation) ->
                    incarnation.equals(state.lastIncarnation())
                            ? requestAdmission(state.lastIncarnation(), false)
                            : Transition.of(state);
            case IncarnationInput.Reattached _,
                    IncarnationInput.CleanupCompleted _,
                    IncarnationInput.Leave _,
                    IncarnationInput.GuestsShutDown _,
                    IncarnationInput.CleanupFailed _ ->
                    Transition.of(state);
        };
    }

    /** Reports nothing and accepts no commands until all replicas have been killed. */
    private static Transition<IncarnationState, IncarnationCommand> whenCleaningUp(
            CleaningUp state, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.CleanupCompleted() ->
                    Transition.of(
                            new Joining(state.upTo(), true),
                            new Persist(state.upTo(), true),
                            new Join(state.upTo(), true));
            case IncarnationInput.CleanupFailed() ->
                    Transition.of(new CleaningUp(state.lastIncarnation(), state.upTo(), false));
            case IncarnationInput.Tick() when !state.inProgress() ->
                    startCleanup(state.lastIncarnation(), state.upTo());
            case IncarnationInput.Tick _,
                    IncarnationInput.Reattached _,
                    IncarnationInput.Leave _,
                    IncarnationInput.GuestsShutDown _,
                    IncarnationInput.Admitted _,
                    IncarnationInput.CleanUp _,
                    IncarnationInput.LeaseRefused _ ->
                    Transition.of(state);
        };
    }

    private static Transition<IncarnationState, IncarnationCommand> requestAdmission(
            Incarnation lastIncarnation, boolean cleanedUp) {
        return Transition.of(
                new Joining(lastIncarnation, cleanedUp), new Join(lastIncarnation, cleanedUp));
    }

    /** Kills the replicas of all incarnations up to and including {@code upTo}. */
    private static Transition<IncarnationState, IncarnationCommand> startCleanup(
            Incarnation lastIncarnation, Incarnation upTo) {
        return Transition.of(
                new CleaningUp(lastIncarnation, upTo, true),
                SetLeaseRenewal.STOP,
                // NONE means that the cluster has no record of this server.
                new KillAllReplicas(upTo, upTo.equals(Incarnation.NONE)));
    }
}
