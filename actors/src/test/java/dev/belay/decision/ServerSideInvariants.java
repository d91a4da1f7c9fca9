package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.replica.ReplicaCommand;
import dev.belay.decision.replica.ReplicaContext;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaPairing;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.replica.ReplicaState.Absent;
import dev.belay.decision.replica.ReplicaState.CleaningUp;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Starting;
import dev.belay.decision.replica.ReplicaState.Stopping;
import dev.belay.decision.replica.ReplicaState.Terminated;
import dev.belay.decision.server.IncarnationCommand;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Invariants that hold for every transition of the two state machines that run on a server.
 *
 * <p>{@link ReplicaState} tracks one VM's process. Each start has a new, higher epoch. The epoch
 * floor is the highest epoch used so far, and only epochs above it may start.
 *
 * <p>{@link IncarnationState} tracks the server's incarnation, a number that increases after a
 * reboot or fencing. An incarnation is cleaned up once all its VMs have been killed.
 */
public final class ServerSideInvariants {
    private ServerSideInvariants() {}

    public static void checkReplicaTransition(
            ReplicaState before,
            ReplicaContext context,
            ReplicaInput input,
            Transition<ReplicaState, ReplicaCommand> transition) {
        var description = "%s on %s -> %s".formatted(input, before, transition);
        var after = transition.state();
        assertThat(before.epochFloor().isAfter(after.epochFloor()))
                .as("epoch floor decreased: " + description)
                .isFalse();
        var persistedEpochFloor = before.epochFloor();
        for (var command : transition.commands()) {
            switch (command) {
                case ReplicaCommand.PersistEpochFloor(var epochFloor) ->
                        persistedEpochFloor = epochFloor;
                case ReplicaCommand.Launch(var replicaId, _, _) -> {
                    assertThat(receivedAction(input))
                            .as(description)
                            .isInstanceOf(VmAction.StartReplica.class);
                    assertThat(replicaId.epoch().isAfter(before.epochFloor()))
                            .as("epoch started twice: " + description)
                            .isTrue();
                    assertThat(persistedEpochFloor)
                            .as("epoch started before it was persisted: " + description)
                            .isEqualTo(replicaId.epoch());
                }
                case ReplicaCommand.Prepare(var replicaId, _, _, _, _) -> {
                    assertThat(receivedAction(input))
                            .as(description)
                            .isInstanceOf(VmAction.PrepareSecondary.class);
                    assertThat(
                                    before.phase() instanceof Running
                                            || (persistedEpochFloor.equals(replicaId.epoch())
                                                    && replicaId
                                                            .epoch()
                                                            .isAfter(before.epochFloor())))
                            .as("epoch started twice or before it was persisted: " + description)
                            .isTrue();
                }
                case ReplicaCommand.AwaitSync(var replicaId, var primary, _) -> {
                    assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                    assertThat(receivedAction(input))
                            .as(description)
                            .isEqualTo(new VmAction.AwaitSync(replicaId, primary));
                }
                case ReplicaCommand.Sync(var replicaId, var secondary, _) -> {
                    assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                    // A sync may start a second time in only two cases. Either the first attempt is
                    // no longer in progress (as after a node restart), or the guest runs on its
                    // mirror's disks and retries the migration to that mirror.
                    boolean isRetry =
                            before.phase() instanceof Running running
                                    && (running.role()
                                                    .equals(
                                                            new ReplicaState.Syncing(
                                                                    secondary, false))
                                            || running.role()
                                                    .equals(
                                                            new ReplicaState.BorrowingDisks(
                                                                    secondary, 0, false)));
                    assertThat(isRetry || secondary.epoch().isAfter(before.epochFloor()))
                            .as("sync started twice: " + description)
                            .isTrue();
                    assertThat(isRetry || persistedEpochFloor.equals(secondary.epoch()))
                            .as("sync started before its epoch was persisted: " + description)
                            .isTrue();
                }
                case ReplicaCommand.Convert(var step) ->
                        assertThat(activeReplicaId(before))
                                .as(description)
                                .contains(step.replicaId());
                case ReplicaCommand.BorrowDisks(var replicaId, var mirror) -> {
                    assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                    assertThat(before.phase())
                            .as("borrowed disks from a server that is not the peer: " + description)
                            .isInstanceOfSatisfying(
                                    Running.class,
                                    running ->
                                            assertThat(ReplicaPairing.peerOf(running.role()))
                                                    .contains(mirror));
                }
                case ReplicaCommand.ReconnectNics _ -> {}
                case ReplicaCommand.InsertIsos(var replicaId, _) ->
                        assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                case ReplicaCommand.ExemptFromLease(var replicaId, _) ->
                        assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                case ReplicaCommand.CheckJob(var job) ->
                        assertThat(receivedAction(input))
                                .as(description)
                                .isEqualTo(new VmAction.CheckDiskJob(job));
                case ReplicaCommand.CancelCopy _ ->
                        assertThat(receivedAction(input))
                                .as(description)
                                .isInstanceOf(VmAction.StopReplica.class);
                case ReplicaCommand.HoldCheckpoints(var replicaId) ->
                        assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                case ReplicaCommand.GrowDisks(var replicaId, _) ->
                        assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                case ReplicaCommand.PlugDevices(var request) ->
                        assertThat(activeReplicaId(before))
                                .as(description)
                                .contains(request.replicaId());
                case ReplicaCommand.RecordLockstep(var replicaId, var peer) -> {
                    assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                    assertThat(before.activePair().filter(pair -> pair.peer().equals(peer)))
                            .as(
                                    "lockstep recorded with a replica that is not the peer: "
                                            + description)
                            .isPresent();
                }
                case ReplicaCommand.GoSolo(var replicaId, var loser) -> {
                    assertThat(activeReplicaId(before)).as(description).contains(replicaId);
                    assertThat(before.phase())
                            .as("split from a replica that is not the peer: " + description)
                            .isInstanceOfSatisfying(
                                    Running.class,
                                    running ->
                                            assertThat(
                                                            running.role()
                                                                            instanceof
                                                                            ReplicaState.GoingSolo
                                                                    || ReplicaPairing.peerOf(
                                                                                    running.role())
                                                                            .filter(loser::equals)
                                                                            .isPresent())
                                                    .isTrue());
                }
                case ReplicaCommand.Terminate(var replicaId, _) ->
                        assertThat(
                                        replicaId.epoch().isAfter(persistedEpochFloor)
                                                && !(before.phase() instanceof Running)
                                                && !(input instanceof ReplicaInput.Discovered))
                                .as("terminated before the epoch was persisted: " + description)
                                .isFalse();
                case ReplicaCommand.NotifyEntity(var report) ->
                        checkReport(before, context, input, after, report, persistedEpochFloor);
            }
        }
        assertThat(persistedEpochFloor)
                .as("persisted epoch floor differs from the state: " + description)
                .isEqualTo(after.epochFloor());
    }

    private static void checkReport(
            ReplicaState before,
            ReplicaContext context,
            ReplicaInput input,
            ReplicaState after,
            VmInput report,
            Epoch persistedEpochFloor) {
        var description = "%s on %s -> %s reports %s".formatted(input, before, after, report);
        if (report instanceof VmInput.SyncConfirmed(var primary, var secondary)) {
            assertThat(input)
                    .as("lockstep confirmed before the sync completed: " + description)
                    .isEqualTo(new ReplicaInput.SecondaryInSync(secondary, primary));
        }
        var terminatedReplica =
                switch (report) {
                    case VmInput.ReplicaGone terminated -> Optional.of(terminated.replicaId());
                    case VmInput.ReplicaStartFailed failed -> Optional.of(failed.replicaId());
                    default -> Optional.<ReplicaId>empty();
                };
        if (terminatedReplica.isEmpty()) {
            return;
        }
        var replicaId = terminatedReplica.get();
        assertThat(replicaId.epoch().isAfter(persistedEpochFloor))
                .as("reported as terminated but could start again: " + description)
                .isFalse();
        assertThat(activeReplicaId(after))
                .as("reported as terminated but may still run: " + description)
                .isNotEqualTo(Optional.of(replicaId));
        if (report instanceof VmInput.ReplicaStartFailed) {
            boolean nothingRunning =
                    before.phase() instanceof Terminated
                            || input instanceof ReplicaInput.StopCompleted
                            || (before.phase() instanceof Absent
                                    && isStart(receivedAction(input))
                                    && !context.hasValidLease());
            assertThat(nothingRunning)
                    .as("start failure reported before cleanup: " + description)
                    .isTrue();
        }
    }

    private static @Nullable VmAction receivedAction(ReplicaInput input) {
        return input instanceof ReplicaInput.CommandReceived(var action) ? action : null;
    }

    private static boolean isStart(@Nullable VmAction action) {
        return action instanceof VmAction.StartReplica
                || action instanceof VmAction.PrepareSecondary;
    }

    private static Optional<ReplicaId> activeReplicaId(ReplicaState state) {
        return switch (state.phase()) {
            case Absent _, Terminated _ -> Optional.empty();
            case Starting s -> Optional.of(s.replicaId());
            case Running s -> Optional.of(s.replicaId());
            case Stopping s -> Optional.of(s.replicaId());
            case CleaningUp s -> Optional.of(s.replicaId());
        };
    }

    public static void checkIncarnationTransition(
            IncarnationState before,
            IncarnationInput input,
            Transition<IncarnationState, IncarnationCommand> transition) {
        var description = "%s on %s -> %s".formatted(input, before, transition);
        Optional<IncarnationCommand.Persist> lastPersist = Optional.empty();
        for (var command : transition.commands()) {
            switch (command) {
                case IncarnationCommand.Persist persist -> lastPersist = Optional.of(persist);
                case IncarnationCommand.SetLeaseRenewal(var incarnation) -> {
                    assertThat(
                                    !incarnation.equals(Incarnation.NONE)
                                            && isCleanedUp(before, incarnation))
                            .as("lease held for an incarnation that was cleaned up: " + description)
                            .isFalse();
                    boolean isServing =
                            transition.state() instanceof IncarnationState.Serving s
                                    && s.lastIncarnation().equals(incarnation);
                    assertThat(isServing || incarnation.equals(Incarnation.NONE))
                            .as(description)
                            .isTrue();
                }
                case IncarnationCommand.Join(var incarnation, var cleanedUp) -> {
                    boolean isPersisted =
                            lastPersist
                                    .filter(write ->
                                            write.cleanedUp()
                                                    && write.incarnation().equals(incarnation))
                                    .isPresent();
                    assertThat(!cleanedUp || isPersisted || isCleanedUp(before, incarnation))
                            .as("cleanup reported before it was persisted: " + description)
                            .isTrue();
                }
                case IncarnationCommand.SignOff(var incarnation) -> {
                    boolean isPersisted =
                            lastPersist
                                    .filter(write ->
                                            write.cleanedUp()
                                                    && write.incarnation().equals(incarnation))
                                    .isPresent();
                    assertThat(isPersisted || isCleanedUp(before, incarnation))
                            .as(
                                    "shutdown announced before the cleanup was persisted: "
                                            + description)
                            .isTrue();
                }
                case IncarnationCommand.ShutDownGuests _,
                        IncarnationCommand.Reattach _,
                        IncarnationCommand.KillAllReplicas _ -> {}
            }
        }
        if (transition.state() instanceof IncarnationState.Serving serving
                && !(before instanceof IncarnationState.Serving)) {
            assertThat(lastPersist)
                    .as("serving before the incarnation was persisted: " + description)
                    .contains(new IncarnationCommand.Persist(serving.lastIncarnation(), false));
        }
        if (isCleanedUp(transition.state(), transition.state().lastIncarnation())
                && !isCleanedUp(before, transition.state().lastIncarnation())) {
            assertThat(input).as(description).isInstanceOf(IncarnationInput.CleanupCompleted.class);
        }
    }

    /**
     * Checks that a server accepts a command only for its current incarnation, and only while that
     * incarnation may run VMs. Stop commands are exempt.
     */
    public static void checkCommandAcceptance(
            IncarnationState state, VmAction.ReplicaCommand action, boolean accepted) {
        if (accepted && !(action instanceof VmAction.StopReplica)) {
            var description = "%s on %s".formatted(action, state);
            assertThat(action.replicaId().incarnation())
                    .as(description)
                    .isEqualTo(state.lastIncarnation());
            assertThat(isCleanedUp(state, state.lastIncarnation())).as(description).isFalse();
            if (state instanceof IncarnationState.Leaving) {
                assertThat(action)
                        .as(description)
                        .isInstanceOfAny(
                                VmAction.GoSolo.class,
                                VmAction.BorrowDisks.class,
                                VmAction.CheckRunning.class);
            } else {
                assertThat(state)
                        .as(description)
                        .isInstanceOfAny(
                                IncarnationState.Joining.class, IncarnationState.Serving.class);
            }
        }
    }

    private static boolean isCleanedUp(IncarnationState state, Incarnation incarnation) {
        return switch (state) {
            case IncarnationState.Reattaching(var current, var cleanedUp, _) ->
                    cleanedUp && current.equals(incarnation);
            case IncarnationState.Joining(var current, var cleanedUp) ->
                    cleanedUp && current.equals(incarnation);
            case IncarnationState.Left(var current) -> current.equals(incarnation);
            case IncarnationState.Serving _,
                    IncarnationState.CleaningUp _,
                    IncarnationState.Leaving _,
                    IncarnationState.FinalCleanup _ ->
                    false;
        };
    }
}
