package dev.belay.decision.replica;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaState.Borrowing;
import dev.belay.decision.replica.ReplicaState.MigratingToLender;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import java.util.Optional;

/**
 * State transitions for a replica (a VM's process on one server) whose local disks have become
 * outdated. The guest first borrows its mirror's disks, that is, uses them over the network. It
 * then migrates to the mirror's server (the lender). Neither step can be undone: the local disks
 * stay outdated, and a migrated guest never resumes here.
 */
final class ReplicaBorrowing {
    private ReplicaBorrowing() {}

    static Transition<ReplicaState, ReplicaCommand> borrow(
            ReplicaState state, Running running, RunRight mirror) {
        return switch (running.role()) {
            case Primary(var secondary) when secondary.equals(mirror) ->
                    startBorrowing(state, running, mirror, 1);
            // The node process has restarted, so the sync may have completed although the role is
            // still Syncing.
            case Syncing(var secondary, var inProgress)
                    when secondary.equals(mirror) && !inProgress ->
                    startBorrowing(state, running, mirror, 1);
            case Borrowing(var lender, var attempts, var inProgress)
                    when lender.equals(mirror) && attempts > 0 && !inProgress ->
                    attempts < ReplicaPairing.MAX_ROLE_CHANGE_ATTEMPTS
                            ? startBorrowing(state, running, mirror, attempts + 1)
                            : ReplicaPairing.killReplica(state, running);
            case MigratingToLender(var lender, var isSent) when lender.equals(mirror) ->
                    isSent
                            ? onGuestSent(state, running, lender)
                            // Borrow makes the hypervisor abort the migration and report the abort.
                            : Transition.of(
                                    state, new ReplicaCommand.Borrow(running.runRight(), mirror));
            default -> Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> startBorrowing(
            ReplicaState state, Running running, RunRight mirror, int attempts) {
        return Transition.of(
                state.withPhase(running.with(new Borrowing(mirror, attempts, true))),
                new ReplicaCommand.Borrow(running.runRight(), mirror));
    }

    /**
     * Completes the switch to the mirror's disks. This clears the recorded problem, because the
     * local disks are no longer used.
     */
    static Transition<ReplicaState, ReplicaCommand> onDisksBorrowed(
            ReplicaState state, Running running, RunRight mirror) {
        return isSwitchingToMirror(running, mirror)
                ? Transition.of(
                        state.withPhase(
                                running.with(new Borrowing(mirror, 0, false))
                                        .with(Optional.empty())))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onBorrowFailed(
            ReplicaState state, Running running, RunRight mirror) {
        return isSwitchingToMirror(running, mirror)
                        && running.role() instanceof Borrowing(_, var attempts, _)
                ? Transition.of(
                        state.withPhase(running.with(new Borrowing(mirror, attempts, false))))
                : Transition.of(state);
    }

    private static boolean isSwitchingToMirror(Running running, RunRight mirror) {
        return running.role() instanceof Borrowing(var lender, _, var inProgress)
                && lender.equals(mirror)
                && inProgress;
    }

    // ---- Migration to the lender

    static Transition<ReplicaState, ReplicaCommand> migrateToLender(
            ReplicaState state, Running running, VmAction.StartSync command) {
        var lender = command.secondary();
        return switch (running.role()) {
            case Borrowing(var mirror, var attempts, _)
                    when mirror.equals(lender) && attempts == 0 ->
                    Transition.of(
                            state.withPhase(running.with(new MigratingToLender(lender, false))),
                            new ReplicaCommand.Sync(running.runRight(), lender, command.address()));
            // The guest must finish switching to the mirror's disks before it can migrate.
            case Borrowing(var mirror, var attempts, _)
                    when mirror.equals(lender) && attempts > 0 ->
                    borrow(state, running, lender);
            case MigratingToLender(var target, var isSent) when target.equals(lender) && isSent ->
                    onGuestSent(state, running, lender);
            default -> Transition.of(state);
        };
    }

    static Transition<ReplicaState, ReplicaCommand> onGuestSent(
            ReplicaState state, Running running, RunRight lender) {
        return Transition.of(
                state.withPhase(running.with(new MigratingToLender(lender, true))),
                new ReplicaCommand.NotifyEntity(new VmInput.GuestSent(running.runRight(), lender)));
    }

    /**
     * Returns to borrowing after a failed migration, or kills the replica if the guest cannot
     * resume.
     */
    static Transition<ReplicaState, ReplicaCommand> onMigrationFailed(
            ReplicaState state, Running running, ReplicaInput.SyncFailed failure) {
        return failure.rolledBack()
                ? Transition.of(
                        state.withPhase(running.with(new Borrowing(failure.secondary(), 0, false))),
                        new ReplicaCommand.NotifyEntity(
                                new VmInput.SyncFailed(
                                        running.runRight(), failure.secondary(), failure.reason())))
                : ReplicaPairing.killReplica(state, running);
    }

    /**
     * Reports that the local replica, as the lender, failed to prepare for the incoming guest. It
     * keeps serving the disks.
     */
    static Transition<ReplicaState, ReplicaCommand> onLenderPrepareFailed(
            ReplicaState state, Running running, ReplicaInput.StartFailed failure) {
        return running.role() instanceof Secondary(var primary, var address)
                        && address.map(PairAddress::isMirror).orElse(true)
                ? Transition.of(
                        state,
                        new ReplicaCommand.NotifyEntity(
                                new VmInput.SyncFailed(
                                        primary, running.runRight(), failure.reason())))
                : Transition.of(state);
    }
}
