package dev.belay.decision.replica;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand.AwaitSync;
import dev.belay.decision.replica.ReplicaCommand.GoSolo;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaCommand.PersistEpochFloor;
import dev.belay.decision.replica.ReplicaCommand.Prepare;
import dev.belay.decision.replica.ReplicaCommand.Sync;
import dev.belay.decision.replica.ReplicaCommand.Terminate;
import dev.belay.decision.replica.ReplicaState.Alone;
import dev.belay.decision.replica.ReplicaState.BorrowingDisks;
import dev.belay.decision.replica.ReplicaState.GoingSolo;
import dev.belay.decision.replica.ReplicaState.MigratingToDiskLender;
import dev.belay.decision.replica.ReplicaState.PairRole;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Stopping;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.model.ReplicaId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * State transitions for pairing a running replica with a peer on another server, and for leaving
 * the pair. The VM's entity (its event-sourced actor) sends the commands and queries the replica's
 * state. To go solo is to continue without the peer, which is then called the loser. {@link
 * ReplicaDiskBorrowing} handles a replica that runs on its peer's disks.
 *
 * <pre>
 *  Alone --sync--> Syncing --SyncCompleted--> Primary     Secondary
 *   ^ ^               |                          |            |
 *   | +- SyncFailed --+ (if rolled back)       GoSolo       GoSolo
 *   |                                            v            |
 *   +--------------- WentSolo --------------- GoingSolo <-----+
 * </pre>
 *
 * <p>A replica syncs each secondary at most once, even across node restarts, so that a delayed
 * command never restarts an abandoned sync. To enforce this, the server persists an epoch floor:
 * the highest epoch that it has used. A sync starts only if the secondary's epoch is above the
 * floor, and then raises the floor to that epoch.
 *
 * <p>A replica leaves its peer only if the command refers to that peer or to a newer peer.
 */
public final class ReplicaPairing {
    /**
     * After this many attempts to go solo or borrow disks, the replica is killed and the VM
     * restarts.
     */
    static final int MAX_ROLE_CHANGE_ATTEMPTS = 5;

    private ReplicaPairing() {}

    // ---- Secondary side

    static Transition<ReplicaState, ReplicaCommand> onRepeatedPrepare(
            ReplicaState state, Running running, Prepare command) {
        if (!(running.role() instanceof Secondary(var primary, var address))
                || !primary.equals(command.primary())
                || ReplicaConversion.isReceivingGuest(state)) {
            return Transition.of(state);
        }
        // The stored address is valid only for the same purpose, such as mirroring or migration.
        // Otherwise, prepare the secondary again.
        return Transition.of(
                state,
                address.filter(preparedAddress -> preparedAddress.purpose() == command.purpose())
                        .<ReplicaCommand>map(preparedAddress ->
                                new NotifyEntity(
                                        new VmInput.SecondaryReady(
                                                running.replicaId(), preparedAddress)))
                        .orElse(command));
    }

    /**
     * Stores and reports the secondary's address after the hypervisor has handled a repeated
     * prepare command.
     */
    static Transition<ReplicaState, ReplicaCommand> onPrepared(
            ReplicaState state, Running running, ReplicaInput.SecondaryPrepared prepared) {
        return running.role() instanceof Secondary(var primary, _)
                        && primary.equals(prepared.primary())
                ? Transition.of(
                        state.withPhase(
                                running.withRole(
                                        new Secondary(primary, Optional.of(prepared.address())))),
                        new NotifyEntity(
                                new VmInput.SecondaryReady(
                                        running.replicaId(), prepared.address())))
                : Transition.of(state);
    }

    /**
     * Asks the hypervisor to wait for the sync. A repeated command is forwarded too, because the
     * node process may have restarted since the sync began.
     */
    static Transition<ReplicaState, ReplicaCommand> awaitSync(
            ReplicaState state, Running running, VmAction.AwaitSync command) {
        return isSecondaryOf(running, command.primary())
                ? Transition.of(state, new AwaitSync(running.replicaId(), command.primary(), true))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onSecondaryInSync(
            ReplicaState state, Running running, ReplicaInput.SecondaryInSync event) {
        return isSecondaryOf(running, event.primary())
                ? Transition.of(
                        state,
                        new NotifyEntity(
                                new VmInput.SyncConfirmed(event.primary(), running.replicaId())))
                : Transition.of(state);
    }

    private static boolean isSecondaryOf(Running running, ReplicaId primary) {
        return running.role() instanceof Secondary s && s.primary().equals(primary);
    }

    // ---- Primary side

    static Transition<ReplicaState, ReplicaCommand> sync(
            ReplicaState state, Running running, VmAction.StartSync command) {
        var secondary = command.secondary();
        return switch (running.role()) {
            case Alone _ when !secondary.epoch().isAfter(state.epochFloor()) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new VmInput.SyncFailed(
                                            running.replicaId(),
                                            secondary,
                                            "this sync attempt has already ended")));
            case Alone _ -> {
                var next = state.withEpochFloorAtLeast(secondary.epoch());
                yield Transition.of(
                        next.withPhase(running.withRole(new Syncing(secondary, true))),
                        new PersistEpochFloor(next.epochFloor()),
                        new Sync(running.replicaId(), secondary, command.address()));
            }
            case Syncing s when s.secondary().equals(secondary) ->
                    s.inProgress()
                            ? Transition.of(state)
                            : Transition.of(
                                    state.withPhase(running.withRole(new Syncing(secondary, true))),
                                    new Sync(running.replicaId(), secondary, command.address()));
            case Primary s when s.secondary().equals(secondary) ->
                    Transition.of(
                            state,
                            new NotifyEntity(
                                    new VmInput.SyncCompleted(
                                            running.replicaId(), secondary, List.of())));
            // A command to sync a newer secondary implies that the entity has abandoned the current
            // secondary.
            case Syncing s when secondary.epoch().isAfter(s.secondary().epoch()) ->
                    startGoingSolo(state, running, s.secondary(), 1);
            case Primary s when secondary.epoch().isAfter(s.secondary().epoch()) ->
                    startGoingSolo(state, running, s.secondary(), 1);
            case BorrowingDisks _, MigratingToDiskLender _ ->
                    ReplicaDiskBorrowing.migrateToDiskLender(state, running, command);
            case Syncing _, Primary _, Secondary _, GoingSolo _ -> Transition.of(state);
        };
    }

    static Transition<ReplicaState, ReplicaCommand> onSyncProgressed(
            ReplicaState state, Running running, ReplicaInput.SyncProgressed progress) {
        return isSyncingTo(running, progress.secondary()) || ReplicaConversion.isInProgress(state)
                ? Transition.of(
                        state,
                        new NotifyEntity(
                                new VmInput.SyncAdvanced(
                                        running.replicaId(),
                                        progress.secondary(),
                                        progress.stage(),
                                        progress.percent())))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onSyncCompleted(
            ReplicaState state, Running running, ReplicaInput.SyncCompleted event) {
        if (running.role() instanceof MigratingToDiskLender(var diskLender, _)
                && diskLender.equals(event.secondary())) {
            return ReplicaDiskBorrowing.onGuestMigrated(state, running, diskLender);
        }
        return isSyncingTo(running, event.secondary())
                ? Transition.of(
                        state.withPhase(running.withRole(new Primary(event.secondary()))),
                        new NotifyEntity(
                                new VmInput.SyncCompleted(
                                        running.replicaId(), event.secondary(), event.timings())))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onSyncFailed(
            ReplicaState state, Running running, ReplicaInput.SyncFailed failure) {
        var secondary = failure.secondary();
        if (running.role() instanceof MigratingToDiskLender(var diskLender, var hasGuestMigrated)
                && diskLender.equals(secondary)) {
            return hasGuestMigrated
                    ? Transition.of(state)
                    : ReplicaDiskBorrowing.onMigrationFailed(state, running, failure);
        }
        if (!isSyncingTo(running, secondary)) {
            return Transition.of(state);
        }
        if (!failure.rolledBack()) {
            // This failure is reported again each time the entity queries the replica, until the
            // entity sends GoSolo.
            return onProblem(
                    state,
                    running.withRole(new Syncing(secondary, false)),
                    new VmInput.PeerLost(running.replicaId(), secondary, failure.reason()));
        }
        return Transition.of(
                state.withPhase(withoutPeer(running)),
                new NotifyEntity(
                        new VmInput.SyncFailed(
                                running.replicaId(), secondary, failure.reason(), failure.kind())));
    }

    private static boolean isSyncingTo(Running running, ReplicaId secondary) {
        return (running.role() instanceof Syncing s && s.secondary().equals(secondary))
                || running.role().equals(new MigratingToDiskLender(secondary, false));
    }

    // ---- Leaving the pair

    static Transition<ReplicaState, ReplicaCommand> goSolo(
            ReplicaState state, Running running, VmAction.GoSolo command) {
        var loser = command.loser();
        var transition =
                switch (running.role()) {
                    case Alone _ -> reportWentSolo(state, running, loser);
                    case Syncing s -> leavePeer(state, running, s.secondary(), loser);
                    case Primary s -> leavePeer(state, running, s.secondary(), loser);
                    case Secondary s when s.primary().equals(loser) ->
                            startGoingSolo(state, running, loser, 1);
                    case Secondary _, BorrowingDisks _, MigratingToDiskLender _ ->
                            Transition.<ReplicaState, ReplicaCommand>of(state);
                    case GoingSolo s when s.inProgress() ->
                            Transition.<ReplicaState, ReplicaCommand>of(state);
                    case GoingSolo s when s.attempts() >= MAX_ROLE_CHANGE_ATTEMPTS ->
                            killReplica(state, running);
                    case GoingSolo s -> startGoingSolo(state, running, s.loser(), s.attempts() + 1);
                };
        return raiseEpochFloor(state, loser, transition);
    }

    /** Leaves the peer, unless this is a delayed command that refers to an earlier peer. */
    private static Transition<ReplicaState, ReplicaCommand> leavePeer(
            ReplicaState state, Running running, ReplicaId peer, ReplicaId loser) {
        return peer.epoch().isAfter(loser.epoch())
                ? reportWentSolo(state, running, loser)
                : startGoingSolo(state, running, peer, 1);
    }

    private static Transition<ReplicaState, ReplicaCommand> reportWentSolo(
            ReplicaState state, Running running, ReplicaId loser) {
        return Transition.of(
                state,
                new NotifyEntity(new VmInput.SoloStarted(running.replicaId(), loser, List.of())));
    }

    private static Transition<ReplicaState, ReplicaCommand> startGoingSolo(
            ReplicaState state, Running running, ReplicaId loser, int attempts) {
        return Transition.of(
                state.withPhase(running.withRole(new GoingSolo(loser, attempts, true))),
                new GoSolo(running.replicaId(), loser));
    }

    static Transition<ReplicaState, ReplicaCommand> killReplica(
            ReplicaState state, Running running) {
        return Transition.of(
                state.withPhase(new Stopping(running.replicaId(), true, true)),
                new Terminate(running.replicaId(), true));
    }

    /**
     * Raises the epoch floor to the loser's epoch, so that a delayed command cannot start a sync
     * with the loser.
     */
    private static Transition<ReplicaState, ReplicaCommand> raiseEpochFloor(
            ReplicaState oldState,
            ReplicaId loser,
            Transition<ReplicaState, ReplicaCommand> transition) {
        if (!loser.epoch().isAfter(oldState.epochFloor())) {
            return transition;
        }
        var commands = new ArrayList<ReplicaCommand>();
        commands.add(new PersistEpochFloor(loser.epoch()));
        commands.addAll(transition.commands());
        return new Transition<>(transition.state().withEpochFloorAtLeast(loser.epoch()), commands);
    }

    static Transition<ReplicaState, ReplicaCommand> onWentSolo(
            ReplicaState state, Running running, ReplicaInput.WentSolo event) {
        return isGoingSoloWithout(running, event.loser())
                ? Transition.of(
                        state.withPhase(withoutPeer(running)),
                        new NotifyEntity(
                                new VmInput.SoloStarted(
                                        running.replicaId(), event.loser(), event.timings())))
                : Transition.of(state);
    }

    static Transition<ReplicaState, ReplicaCommand> onGoSoloFailed(
            ReplicaState state, Running running, ReplicaInput.GoSoloFailed failure) {
        return running.role() instanceof GoingSolo(var loser, var attempts, _)
                        && loser.equals(failure.loser())
                ? Transition.of(
                        state.withPhase(running.withRole(new GoingSolo(loser, attempts, false))))
                : Transition.of(state);
    }

    private static boolean isGoingSoloWithout(Running running, ReplicaId loser) {
        return running.role() instanceof GoingSolo s && s.loser().equals(loser);
    }

    private static Running withoutPeer(Running running) {
        return running.withRole(new Alone())
                .withProblem(running.problem().filter(report -> !isPairProblem(report)));
    }

    // ---- Problems

    /**
     * Reports a problem and stores it for later queries. A problem with the pair never replaces a
     * stored problem with the guest.
     */
    static Transition<ReplicaState, ReplicaCommand> onProblem(
            ReplicaState state, Running running, VmInput report) {
        if (report instanceof VmInput.DiskStalled || report instanceof VmInput.GuestDelayed) {
            // Do not store this problem, because it may be over before the entity's
            // next query.
            return Transition.of(state, new NotifyEntity(report));
        }
        if (!isPairProblem(report)) {
            return Transition.of(
                    state.withPhase(running.withProblem(Optional.of(report))),
                    new NotifyEntity(report));
        }
        if (peerOf(running.role()).isEmpty()) {
            return Transition.of(state);
        }
        boolean hasNoGuestProblem =
                running.problem().filter(existing -> !isPairProblem(existing)).isEmpty();
        return Transition.of(
                state.withPhase(
                        hasNoGuestProblem ? running.withProblem(Optional.of(report)) : running),
                new NotifyEntity(report));
    }

    static boolean isPairProblem(VmInput report) {
        return report instanceof VmInput.PairNotification;
    }

    public static Optional<ReplicaId> peerOf(PairRole role) {
        return switch (role) {
            case Alone _, GoingSolo _ -> Optional.empty();
            case Syncing s -> Optional.of(s.secondary());
            case Primary s -> Optional.of(s.secondary());
            case Secondary s -> Optional.of(s.primary());
            case BorrowingDisks s -> Optional.of(s.mirror());
            case MigratingToDiskLender s -> Optional.of(s.diskLender());
        };
    }
}
