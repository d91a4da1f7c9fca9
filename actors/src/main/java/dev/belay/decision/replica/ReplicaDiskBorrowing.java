package dev.belay.decision.replica;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaState.BorrowingDisks;
import dev.belay.decision.replica.ReplicaState.MigratingToDiskLender;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import java.util.Optional;

/**
 * State transitions for a replica (a VM's process on one server) whose local disks are outdated.
 * The guest first borrows its mirror's disks, that is, uses them over the network. It then migrates
 * to the mirror, which is now called the disk lender. Neither step can be undone: the local disks
 * stay outdated, and a migrated guest never resumes here.
 */
final class ReplicaDiskBorrowing {
    private ReplicaDiskBorrowing() {}

    /**
     * Starts or retries the switch to the mirror's disks. In the {@code BorrowingDisks} role, an
     * attempt count of zero means that the switch is complete.
     */
    static Transition<ReplicaState, ReplicaCommand> borrowDisks(
            ReplicaState state, Running running, ReplicaId mirror) {
        return switch (running.role()) {
            case Primary(var secondary) when secondary.equals(mirror) ->
                    startBorrowingDisks(state, running, mirror, 1);
            // After a node restart, the role is Syncing even if the sync has completed.
            case Syncing(var secondary, var inProgress)
                    when secondary.equals(mirror) && !inProgress ->
                    startBorrowingDisks(state, running, mirror, 1);
            case BorrowingDisks(var diskLender, var attempts, var inProgress)
                    when diskLender.equals(mirror) && attempts > 0 && !inProgress ->
                    attempts < ReplicaPairing.MAX_ROLE_CHANGE_ATTEMPTS
                            ? startBorrowingDisks(state, running, mirror, attempts + 1)
                            : ReplicaPairing.killReplica(state, running);
            case MigratingToDiskLender(var diskLender, var hasGuestMigrated)
                    when diskLender.equals(mirror) ->
                    hasGuestMigrated
                            ? onGuestMigrated(state, running, diskLender)
                            // During a migration, BorrowDisks makes the hypervisor abort the
                            // migration and report that it failed.
                            : Transition.of(
                                    state,
                                    new ReplicaCommand.BorrowDisks(running.replicaId(), mirror));
            default -> Transition.of(state);
        };
    }

    private static Transition<ReplicaState, ReplicaCommand> startBorrowingDisks(
            ReplicaState state, Running running, ReplicaId mirror, int attempts) {
        return Transition.of(
                state.withPhase(running.withRole(new BorrowingDisks(mirror, attempts, true))),
                new ReplicaCommand.BorrowDisks(running.replicaId(), mirror));
    }

    /**
     * Completes the switch to the mirror's disks. The local disks are then no longer used, so any
     * problem recorded for this replica is cleared.
     */
    static Transition<ReplicaState, ReplicaCommand> onDisksBorrowed(
            ReplicaState state, Running running, ReplicaId mirror) {
        return isSwitchingToMirror(running, mirror)
                ? Transition.of(
                        state.withPhase(
                                running.withRole(new BorrowingDisks(mirror, 0, false))
                                        .withProblem(Optional.empty())))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onDiskBorrowingFailed(
            ReplicaState state, Running running, ReplicaId mirror) {
        return isSwitchingToMirror(running, mirror)
                        && running.role() instanceof BorrowingDisks(_, var attempts, _)
                ? Transition.of(
                        state.withPhase(
                                running.withRole(new BorrowingDisks(mirror, attempts, false))))
                : Transition.of(state);
    }

    private static boolean isSwitchingToMirror(Running running, ReplicaId mirror) {
        return running.role() instanceof BorrowingDisks(var diskLender, _, var inProgress)
                && diskLender.equals(mirror)
                && inProgress;
    }

    // ---- Migration to the disk lender

    static Transition<ReplicaState, ReplicaCommand> migrateToDiskLender(
            ReplicaState state, Running running, VmAction.StartSync command) {
        var diskLender = command.secondary();
        return switch (running.role()) {
            case BorrowingDisks(var mirror, var attempts, _)
                    when mirror.equals(diskLender) && attempts == 0 ->
                    Transition.of(
                            state.withPhase(
                                    running.withRole(new MigratingToDiskLender(diskLender, false))),
                            new ReplicaCommand.Sync(
                                    running.replicaId(), diskLender, command.address()));
            // The guest must finish switching to the mirror's disks before it can migrate.
            case BorrowingDisks(var mirror, var attempts, _)
                    when mirror.equals(diskLender) && attempts > 0 ->
                    borrowDisks(state, running, diskLender);
            case MigratingToDiskLender(var target, var hasGuestMigrated)
                    when target.equals(diskLender) && hasGuestMigrated ->
                    onGuestMigrated(state, running, diskLender);
            default -> Transition.of(state);
        };
    }

    static Transition<ReplicaState, ReplicaCommand> onGuestMigrated(
            ReplicaState state, Running running, ReplicaId diskLender) {
        return Transition.of(
                state.withPhase(running.withRole(new MigratingToDiskLender(diskLender, true))),
                new ReplicaCommand.NotifyEntity(
                        new VmInput.GuestMemorySent(running.replicaId(), diskLender)));
    }

    /**
     * Continues on the borrowed disks after a failed migration, or kills the replica if the guest
     * cannot resume.
     */
    static Transition<ReplicaState, ReplicaCommand> onMigrationFailed(
            ReplicaState state, Running running, ReplicaInput.SyncFailed failure) {
        return failure.rolledBack()
                ? Transition.of(
                        state.withPhase(
                                running.withRole(
                                        new BorrowingDisks(failure.secondary(), 0, false))),
                        new ReplicaCommand.NotifyEntity(
                                new VmInput.SyncFailed(
                                        running.replicaId(),
                                        failure.secondary(),
                                        failure.reason())))
                : ReplicaPairing.killReplica(state, running);
    }

    /**
     * Reports that this replica, the disk lender, could not prepare for the incoming guest. It
     * keeps serving the disks.
     */
    static Transition<ReplicaState, ReplicaCommand> onDiskLenderPrepareFailed(
            ReplicaState state, Running running, ReplicaInput.StartFailed failure) {
        return running.role() instanceof Secondary(var primary, var address)
                        && address.map(PairAddress::isMirror).orElse(true)
                ? Transition.of(
                        state,
                        new ReplicaCommand.NotifyEntity(
                                new VmInput.SyncFailed(
                                        primary, running.replicaId(), failure.reason())))
                : Transition.of(state);
    }
}
