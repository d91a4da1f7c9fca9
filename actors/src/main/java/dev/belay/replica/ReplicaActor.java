package dev.belay.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand;
import dev.belay.decision.replica.ReplicaContext;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import dev.belay.decision.replica.ReplicaStateMachine;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Failures;
import dev.belay.os.TimeMark;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.jspecify.annotations.Nullable;

/**
 * Manages a VM's replica (its process on this server) by feeding inputs to {@link
 * ReplicaStateMachine} and executing the resulting commands. The only persistent state is the epoch
 * floor: the highest instance number that has been used on this server. It prevents old instances
 * from starting again. All other state is rebuilt from the running processes. This actor performs
 * disk I/O and therefore runs on a blocking dispatcher.
 */
public final class ReplicaActor extends AbstractBehavior<ReplicaInput> {
    private final Replicas replicas;
    private final PairOperations pairOperations;
    private final EpochFloorStore epochFloorStore;
    private final ActorRef<PairHeartbeats.Message> heartbeats;
    private final BooleanSupplier hasValidLease;
    private final Consumer<VmInput> sendToEntity;
    private ReplicaState state;

    /**
     * Creates the actor's behavior.
     *
     * @param hasValidLease reports whether the server currently has permission to run VMs; must be
     *     thread-safe
     * @param sendToEntity sends an input to the VM's entity, which is the cluster-wide actor that
     *     manages the VM
     */
    public static Behavior<ReplicaInput> create(
            VmName vm,
            Epoch epochFloor,
            Replicas replicas,
            PairOperations pairOperations,
            EpochFloorStore epochFloorStore,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier hasValidLease,
            Consumer<VmInput> sendToEntity) {
        return Behaviors.setup(context ->
                new ReplicaActor(
                        context,
                        ReplicaState.of(vm, epochFloor),
                        replicas,
                        pairOperations,
                        epochFloorStore,
                        heartbeats,
                        hasValidLease,
                        sendToEntity));
    }

    private ReplicaActor(
            ActorContext<ReplicaInput> context,
            ReplicaState state,
            Replicas replicas,
            PairOperations pairOperations,
            EpochFloorStore epochFloorStore,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier hasValidLease,
            Consumer<VmInput> sendToEntity) {
        super(context);
        context.setLoggerName(ReplicaActor.class);
        this.state = state;
        this.replicas = replicas;
        this.pairOperations = pairOperations;
        this.epochFloorStore = epochFloorStore;
        this.heartbeats = heartbeats;
        this.hasValidLease = hasValidLease;
        this.sendToEntity = sendToEntity;
    }

    @Override
    public Receive<ReplicaInput> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onInput).build();
    }

    private Behavior<ReplicaInput> onInput(ReplicaInput input) {
        var transition = ReplicaStateMachine.decide(state, buildContext(input), input);
        try {
            if (input
                    instanceof
                    ReplicaInput.CommandReceived(VmAction.CheckRunning(var runRight, var level))) {
                pairOperations.setProtectionLevel(runRight, level);
            }
            transition.commands().forEach(this::execute);
            updateHeartbeats(state, transition.state().activePair());
            state = transition.state();
        } catch (RuntimeException e) {
            getContext().getLog().error("{} failed; waiting for it to be resent", input, e);
        }
        return this;
    }

    /**
     * Builds the state machine's context. The hypervisor is inspected only if the input is a query,
     * because the check for guest problems may read a file.
     */
    private ReplicaContext buildContext(ReplicaInput input) {
        var runRight = input.runRight();
        boolean isQuery =
                input instanceof ReplicaInput.CommandReceived(var action)
                        && action instanceof VmAction.ReplicaQuery;
        return new ReplicaContext(
                hasValidLease.getAsBoolean(),
                isQuery
                        && replicas.runningReplicas().stream()
                                .anyMatch(status -> status.runRight().equals(runRight)),
                isQuery ? replicas.guestProblem(runRight) : Optional.empty());
    }

    /**
     * Starts or stops heartbeat monitoring when the active pair (this replica and its peer on
     * another server) changes. A pair is not monitored during its initial sync, because the
     * hypervisor already reports a failed sync.
     */
    private void updateHeartbeats(ReplicaState previousState, Optional<ActivePair> newPair) {
        var oldPair = previousState.activePair();
        if (!oldPair.equals(newPair)) {
            oldPair.filter(previous ->
                            newPair.filter(current -> current.local().equals(previous.local()))
                                    .isEmpty())
                    .ifPresent(previous ->
                            heartbeats.tell(new PairHeartbeats.StopMonitoring(previous.local())));
            newPair.ifPresent(current ->
                    heartbeats.tell(
                            new PairHeartbeats.StartMonitoring(
                                    current,
                                    previousState.isRunning(current.local())
                                            || pairOperations.isInRestartGracePeriod(
                                                    current.local()))));
        }
    }

    private void execute(ReplicaCommand command) {
        switch (command) {
            case ReplicaCommand.PersistEpochFloor(var epochFloor) ->
                    epochFloorStore.write(state.vm(), epochFloor);
            case ReplicaCommand.Launch(var runRight, var spec, var diskHistory) ->
                    launch(runRight, spec, diskHistory);
            case ReplicaCommand.Prepare prepare -> prepareSecondary(prepare);
            case ReplicaCommand.AwaitSync(var runRight, var primary) ->
                    awaitSync(runRight, primary);
            case ReplicaCommand.Sync(var runRight, var secondary, var address) ->
                    sync(runRight, secondary, address);
            case ReplicaCommand.GoSolo(var runRight, var loser) -> goSolo(runRight, loser);
            case ReplicaCommand.Borrow(var runRight, var mirror) -> borrowDisks(runRight, mirror);
            case ReplicaCommand.CheckJob(var job) -> {
                if (!replicas.isJobRunning(job)) {
                    sendToEntity.accept(new VmInput.DiskJobFinished(job));
                }
            }
            case ReplicaCommand.CancelCopy(var runRight) -> replicas.cancelCopy(runRight);
            case ReplicaCommand.InsertIsos(var runRight, var drives) ->
                    replicas.insertIsos(runRight, drives);
            case ReplicaCommand.GrowDisks(var runRight, var disks) ->
                    replicas.growDisks(runRight, disks)
                            .thenRun(() ->
                                    sendToEntity.accept(new VmInput.DisksGrown(runRight, disks)));
            case ReplicaCommand.TakeCheckpoint(var runRight, var secondary, var userRequested) ->
                    pairOperations
                            .forceCheckpoint(runRight, secondary)
                            .whenComplete((_, _) ->
                                    sendToEntity.accept(
                                            new VmInput.HandOver(
                                                    runRight, secondary, userRequested)));
            case ReplicaCommand.RecordLockstep(var runRight, var peer) ->
                    pairOperations.onLockstepCommitted(runRight, peer);
            case ReplicaCommand.Terminate(var runRight, var kill) -> terminate(runRight, kill);
            case ReplicaCommand.NotifyEntity(var input) -> sendToEntity.accept(input);
        }
    }

    private void launch(RunRight runRight, VmSpec spec, DiskHistory diskHistory) {
        var startedAt = TimeMark.now();
        getContext()
                .pipeToSelf(
                        replicas.start(runRight, spec, diskHistory),
                        (status, failure) ->
                                status == null
                                        ? onStartFailed(runRight, failure)
                                        : startResult(status, startedAt.elapsed().toMillis()));
    }

    private void prepareSecondary(ReplicaCommand.Prepare command) {
        var runRight = command.runRight();
        var primary = command.primary();
        getContext()
                .pipeToSelf(
                        pairOperations.prepareSecondary(
                                runRight,
                                primary,
                                command.purpose(),
                                command.spec(),
                                command.diskHistory()),
                        (address, failure) ->
                                address == null
                                        ? onStartFailed(runRight, failure)
                                        : new ReplicaInput.SecondaryPrepared(
                                                runRight, primary, address));
    }

    /**
     * Reports that the secondary is in sync, once the hypervisor confirms this and heartbeats flow
     * in both directions. With an earlier report, the first heartbeat could time out and split the
     * new pair. Nothing is reported if the sync never completes.
     */
    private void awaitSync(RunRight runRight, RunRight primary) {
        var self = getContext().getSelf();
        Runnable reportInSync =
                () -> self.tell(new ReplicaInput.SecondaryInSync(runRight, primary));
        pairOperations
                .awaitLockstep(runRight, primary)
                .thenRun(() ->
                        heartbeats.tell(
                                new PairHeartbeats.RunWhenConnected(
                                        runRight, primary, reportInSync)));
    }

    private void sync(RunRight runRight, RunRight secondary, PairAddress address) {
        var self = getContext().getSelf();
        getContext()
                .pipeToSelf(
                        pairOperations.sync(
                                runRight,
                                secondary,
                                address,
                                (stage, percent) ->
                                        self.tell(
                                                new ReplicaInput.SyncProgressed(
                                                        runRight, secondary, stage, percent))),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.SyncFailed(
                                                runRight,
                                                secondary,
                                                logFailure(runRight, "synced", failure),
                                                isRolledBack(failure))
                                        : new ReplicaInput.SyncCompleted(
                                                runRight, secondary, timings));
    }

    private void goSolo(RunRight runRight, RunRight loser) {
        getContext()
                .pipeToSelf(
                        pairOperations.goSolo(runRight, loser),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.GoSoloFailed(
                                                runRight,
                                                loser,
                                                logFailure(
                                                        runRight,
                                                        "detached from its partner",
                                                        failure))
                                        : new ReplicaInput.WentSolo(runRight, loser, timings));
    }

    private void borrowDisks(RunRight runRight, RunRight mirror) {
        getContext()
                .pipeToSelf(
                        pairOperations.borrowDisks(runRight, mirror),
                        (_, failure) ->
                                failure == null
                                        ? new ReplicaInput.DisksBorrowed(runRight, mirror)
                                        : new ReplicaInput.BorrowFailed(
                                                runRight,
                                                mirror,
                                                logFailure(
                                                        runRight,
                                                        "switched to its mirror",
                                                        failure)));
    }

    private static boolean isRolledBack(@Nullable Throwable failure) {
        return !(unwrap(failure) instanceof HypervisorException hypervisorError)
                || hypervisorError.isRolledBack();
    }

    private String logFailure(RunRight runRight, String operation, @Nullable Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().warn("{} could not be {}", runRight, operation, cause);
        return String.valueOf(cause == null ? null : cause.getMessage());
    }

    private static ReplicaInput startResult(ReplicaStatus status, long elapsedMillis) {
        return status.running()
                ? new ReplicaInput.Started(status.runRight(), elapsedMillis, status.detail())
                : new ReplicaInput.StartedAndExited(status.runRight(), status.detail());
    }

    private ReplicaInput onStartFailed(RunRight runRight, @Nullable Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().warn("{} could not be started", runRight, cause);
        return new ReplicaInput.StartFailed(
                runRight,
                String.valueOf(cause == null ? null : cause.getMessage()),
                !(cause instanceof HypervisorException hypervisorError)
                        || hypervisorError.isRetryableElsewhere(),
                cause instanceof HypervisorException startError && startError.guestNeverRan());
    }

    private void terminate(RunRight runRight, boolean kill) {
        getContext()
                .pipeToSelf(
                        replicas.stop(
                                runRight.vm(),
                                runRight.epoch(),
                                kill ? StopMode.KILL : StopMode.SHUTDOWN),
                        (killReason, failure) ->
                                failure == null
                                        ? new ReplicaInput.StopCompleted(runRight, killReason)
                                        : onStopFailed(runRight, failure));
    }

    private ReplicaInput onStopFailed(RunRight runRight, Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().error("{} could not be stopped; retrying", runRight, cause);
        return new ReplicaInput.StopFailed(runRight, String.valueOf(cause));
    }

    private static @Nullable Throwable unwrap(@Nullable Throwable failure) {
        return failure == null ? null : Failures.unwrap(failure);
    }
}
