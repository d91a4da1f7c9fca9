package dev.belay.decision.replica;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaState.Alone;
import dev.belay.decision.replica.ReplicaState.GoingSolo;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Stopping;
import java.util.Optional;
import java.util.function.Function;

/**
 * Lets a guest that is shutting down still leave its mirror or its own disks. A shutdown can take
 * many minutes, and a guest whose writes fail or hang cannot finish it.
 */
final class ReplicaShutdown {
    private ReplicaShutdown() {}

    /** Returns the phase in which the hypervisor carries out the command. */
    static Stopping begin(ReplicaState state, VmAction.StopReplica command) {
        var guest =
                !command.kill()
                                && state.phase() instanceof Running running
                                && running.replicaId().equals(command.replicaId())
                                && !(running.role() instanceof Alone)
                                && !(running.role() instanceof Secondary)
                        ? Optional.of(running)
                        : Optional.<Running>empty();
        return new Stopping(command.replicaId(), command.kill(), true, guest);
    }

    /** Handles an input about the disk copies as if the guest were not shutting down. */
    static Transition<ReplicaState, ReplicaCommand> decide(
            ReplicaState state,
            ReplicaInput input,
            Function<ReplicaState, Transition<ReplicaState, ReplicaCommand>> handler) {
        if (!(state.phase() instanceof Stopping stopping)
                || stopping.pairedGuest().isEmpty()
                || !stopping.replicaId().equals(input.replicaId())) {
            return handler.apply(state);
        }
        var guest = stopping.pairedGuest().get();
        if (input instanceof ReplicaInput.CommandReceived(VmAction.CheckRunning _)) {
            return new Transition<>(
                    state,
                    pendingReport(guest).<ReplicaCommand>map(NotifyEntity::new).stream().toList());
        }
        if (!concernsDiskCopies(input)) {
            return handler.apply(state);
        }
        var transition = handler.apply(state.withPhase(guest));
        return transition.state().phase() instanceof Running next
                ? new Transition<>(
                        transition
                                .state()
                                .withPhase(
                                        new Stopping(
                                                next.replicaId(), false, true, Optional.of(next))),
                        transition.commands())
                : transition;
    }

    /** The entity repeats the command to continue alone only in reply to a report. */
    private static Optional<VmInput> pendingReport(Running guest) {
        return guest.role() instanceof GoingSolo solo && !solo.inProgress()
                ? Optional.of(
                        new VmInput.PeerLost(
                                guest.replicaId(), solo.loser(), "the guest has not left it yet"))
                : guest.problem();
    }

    private static boolean concernsDiskCopies(ReplicaInput input) {
        return switch (input) {
            case ReplicaInput.CommandReceived(var command) ->
                    command instanceof VmAction.GoSolo || command instanceof VmAction.BorrowDisks;
            case ReplicaInput.ProblemDetected _,
                    ReplicaInput.WentSolo _,
                    ReplicaInput.GoSoloFailed _,
                    ReplicaInput.DisksBorrowed _,
                    ReplicaInput.DiskBorrowingFailed _ ->
                    true;
            default -> false;
        };
    }
}
