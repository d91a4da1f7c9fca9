package dev.belay.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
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
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.FutureFailures;
import dev.belay.os.TimeMark;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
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
 * ReplicaStateMachine} and executing the resulting commands. This actor performs disk I/O and
 * therefore runs on a blocking dispatcher.
 *
 * <p>Each new replica of a VM gets a higher epoch. The only persistent state is the epoch floor,
 * the highest epoch that the VM has used on this server. The floor prevents outdated replicas from
 * starting again. All other state is rebuilt from the running processes.
 */
public final class ReplicaActor extends AbstractBehavior<ReplicaInput> {
    private final Replicas replicas;
    private final PairOperations pairOperations;
    private final EpochFloorStore epochFloorStore;
    private final ActorRef<PairHeartbeats.Message> heartbeats;
    private final BooleanSupplier hasValidLease;
    private final Consumer<VmInput> sendToVmEntity;
    private ReplicaState state;

    /**
     * Creates the actor's behavior.
     *
     * @param hasValidLease must be thread-safe
     * @param sendToVmEntity sends an input to the VM's entity, the cluster-wide actor that manages
     *     the VM
     */
    public static Behavior<ReplicaInput> create(
            VmName vm,
            Epoch epochFloor,
            Replicas replicas,
            PairOperations pairOperations,
            EpochFloorStore epochFloorStore,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier hasValidLease,
            Consumer<VmInput> sendToVmEntity) {
        return Behaviors.setup(context ->
                new ReplicaActor(
                        context,
                        ReplicaState.of(vm, epochFloor),
                        replicas,
                        pairOperations,
                        epochFloorStore,
                        heartbeats,
                        hasValidLease,
                        sendToVmEntity));
    }

    private ReplicaActor(
            ActorContext<ReplicaInput> context,
            ReplicaState state,
            Replicas replicas,
            PairOperations pairOperations,
            EpochFloorStore epochFloorStore,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier hasValidLease,
            Consumer<VmInput> sendToVmEntity) {
        super(context);
        context.setLoggerName(ReplicaActor.class);
        this.state = state;
        this.replicas = replicas;
        this.pairOperations = pairOperations;
        this.epochFloorStore = epochFloorStore;
        this.heartbeats = heartbeats;
        this.hasValidLease = hasValidLease;
        this.sendToVmEntity = sendToVmEntity;
    }

    @Override
    public Receive<ReplicaInput> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onInput).build();
    }

    private Behavior<ReplicaInput> onInput(ReplicaInput input) {
        var transition = ReplicaStateMachine.decide(state, buildReplicaContext(input), input);
        try {
            if (input instanceof ReplicaInput.CommandReceived(var command)) {
                recordCoordinatorContact(command);
            }
            transition.commands().forEach(this::execute);
            updateHeartbeats(state, transition.state().activePair());
            state = transition.state();
        } catch (RuntimeException e) {
            getContext().getLog().error("{} failed; waiting for it to be resent", input, e);
        }
        return this;
    }

    private void recordCoordinatorContact(VmAction.ReplicaCommand command) {
        switch (command) {
            case VmAction.CheckRunning(var replicaId, _) ->
                    pairOperations.onCoordinatorContact(replicaId);
            case VmAction.CheckRunningAsOnlyCopy(var replicaId, _, _) ->
                    pairOperations.onCoordinatorContact(replicaId);
            default -> {}
        }
    }

    /**
     * Queries the hypervisor only if the input asks for the replica's status, because checking for
     * guest problems may read a file.
     */
    private ReplicaContext buildReplicaContext(ReplicaInput input) {
        var replicaId = input.replicaId();
        boolean isStatusQuery =
                input instanceof ReplicaInput.CommandReceived(var action)
                        && action instanceof VmAction.ReplicaQuery;
        return new ReplicaContext(
                hasValidLease.getAsBoolean(),
                isStatusQuery
                        && replicas.runningReplicas().stream()
                                .anyMatch(status -> status.replicaId().equals(replicaId)),
                isStatusQuery ? replicas.guestProblem(replicaId) : Optional.empty());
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
            case ReplicaCommand.Launch(var replicaId, var spec, var diskHistory) ->
                    launch(replicaId, spec, diskHistory);
            case ReplicaCommand.Prepare prepare -> prepareSecondary(prepare);
            case ReplicaCommand.AwaitSync(var replicaId, var primary, var needsHeartbeat) ->
                    awaitSync(
                            replicaId,
                            primary,
                            needsHeartbeat,
                            new ReplicaInput.SecondaryInSync(replicaId, primary));
            case ReplicaCommand.Sync(var replicaId, var secondary, var address) ->
                    sync(replicaId, secondary, address);
            case ReplicaCommand.Convert(var step) -> convert(step);
            case ReplicaCommand.GoSolo(var replicaId, var loser) -> goSolo(replicaId, loser);
            case ReplicaCommand.BorrowDisks(var replicaId, var mirror) ->
                    borrowDisks(replicaId, mirror);
            case ReplicaCommand.CheckJob(var job) -> {
                if (!replicas.isDiskJobRunning(job)) {
                    sendToVmEntity.accept(new VmInput.DiskJobFinished(job));
                }
            }
            case ReplicaCommand.ExemptFromLease(var replicaId, var lastEndedPeer) ->
                    replicas.exemptFromLease(replicaId, lastEndedPeer);
            case ReplicaCommand.CancelCopy(var replicaId) -> replicas.cancelDiskCopy(replicaId);
            case ReplicaCommand.InsertIsos(var replicaId, var drives) ->
                    replicas.insertIsos(replicaId, drives);
            case ReplicaCommand.ReconnectNics(var replicaId, var nics) ->
                    replicas.reconnectNics(replicaId, nics);
            case ReplicaCommand.GrowDisks(var replicaId, var disks) ->
                    replicas.growDisks(replicaId, disks)
                            .thenRun(() ->
                                    sendToVmEntity.accept(
                                            new VmInput.DisksGrown(replicaId, disks)));
            case ReplicaCommand.HoldCheckpoints(var replicaId) ->
                    pairOperations.holdCheckpoints(
                            replicaId,
                            () -> sendToVmEntity.accept(new VmInput.CheckpointsHeld(replicaId)));
            case ReplicaCommand.PlugDevices(var request) ->
                    replicas.plugDevices(request).thenAccept(sendToVmEntity);
            case ReplicaCommand.RecordLockstep(var replicaId, var peer) ->
                    pairOperations.onLockstepCommitted(replicaId, peer);
            case ReplicaCommand.Terminate(var replicaId, var kill) -> terminate(replicaId, kill);
            case ReplicaCommand.NotifyEntity(var input) -> sendToVmEntity.accept(input);
        }
    }

    private void launch(ReplicaId replicaId, VmSpec spec, DiskHistory diskHistory) {
        var startedAt = TimeMark.now();
        getContext()
                .pipeToSelf(
                        replicas.start(replicaId, spec, diskHistory),
                        (status, failure) ->
                                status == null
                                        ? onStartFailed(replicaId, failure)
                                        : toStartOutcome(status, startedAt.elapsed().toMillis()));
    }

    private void prepareSecondary(ReplicaCommand.Prepare command) {
        var replicaId = command.replicaId();
        var primary = command.primary();
        getContext()
                .pipeToSelf(
                        pairOperations.prepareSecondary(
                                replicaId,
                                primary,
                                command.purpose(),
                                command.spec(),
                                command.diskHistory()),
                        (address, failure) ->
                                address == null
                                        ? onStartFailed(replicaId, failure)
                                        : new ReplicaInput.SecondaryPrepared(
                                                replicaId, primary, address));
    }

    /**
     * Reports that the secondary is in sync, once the hypervisor confirms the sync and heartbeats
     * flow in both directions. If the report did not wait for heartbeats, a late first heartbeat
     * could split the new pair. Nothing is reported if the sync never completes.
     */
    private void awaitSync(
            ReplicaId replicaId, ReplicaId primary, boolean needsHeartbeat, ReplicaInput report) {
        var self = getContext().getSelf();
        Runnable reportInSync = () -> self.tell(report);
        pairOperations
                .awaitSync(replicaId, primary)
                .thenRun(
                        needsHeartbeat
                                ? () ->
                                        heartbeats.tell(
                                                new PairHeartbeats.RunWhenConnected(
                                                        replicaId, primary, reportInSync))
                                : reportInSync);
    }

    private void convert(VmAction.ConversionCommand step) {
        var id = step.conversion();
        switch (step) {
            case VmAction.PrepareConversion prepare ->
                    reportWhenDone(
                            step,
                            pairOperations
                                    .prepareConversion(prepare)
                                    .thenApply(address ->
                                            new VmInput.ConversionPrepared(id, address)));
            case VmAction.StartConversion start ->
                    reportWhenDone(
                            step,
                            pairOperations
                                    .convert(
                                            start,
                                            progressListener(start.replicaId(), start.peer()))
                                    .thenApply(_ -> new VmInput.ConversionCompleted(id)));
            case VmAction.ConfirmConversion(var replicaId, var primary, _) ->
                    awaitSync(
                            replicaId,
                            primary,
                            true,
                            new ReplicaInput.ConversionStepEnded(
                                    step, new VmInput.ConversionConfirmed(id)));
        }
    }

    private void reportWhenDone(
            VmAction.ConversionCommand step, CompletionStage<VmInput.ConversionReport> work) {
        var reportedWork =
                work.exceptionallyCompose(failure ->
                        unwrap(failure) instanceof UnreportedFailureException
                                ? new CompletableFuture<>()
                                : CompletableFuture.failedFuture(failure));
        getContext()
                .pipeToSelf(
                        reportedWork,
                        (report, failure) ->
                                new ReplicaInput.ConversionStepEnded(
                                        step,
                                        report != null
                                                ? report
                                                : new VmInput.ConversionFailed(
                                                        step.conversion(),
                                                        step.replicaId(),
                                                        logAndDescribeFailure(
                                                                step.replicaId(),
                                                                "converted",
                                                                failure),
                                                        kindOf(failure))));
    }

    private BiConsumer<SyncStage, Integer> progressListener(
            ReplicaId replicaId, ReplicaId secondary) {
        var self = getContext().getSelf();
        return (stage, percent) ->
                self.tell(new ReplicaInput.SyncProgressed(replicaId, secondary, stage, percent));
    }

    private static RefusalReason.Kind kindOf(@Nullable Throwable failure) {
        return unwrap(failure) instanceof BusyGuestException
                ? RefusalReason.Kind.BUSY_GUEST
                : RefusalReason.Kind.OTHER;
    }

    private void sync(ReplicaId replicaId, ReplicaId secondary, PairAddress address) {
        getContext()
                .pipeToSelf(
                        pairOperations.sync(
                                replicaId,
                                secondary,
                                address,
                                progressListener(replicaId, secondary)),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.SyncFailed(
                                                replicaId,
                                                secondary,
                                                logAndDescribeFailure(replicaId, "synced", failure),
                                                wasSyncRolledBack(failure),
                                                kindOf(failure))
                                        : new ReplicaInput.SyncCompleted(
                                                replicaId, secondary, timings));
    }

    /** Splits the pair, so that this replica continues without its peer, the {@code loser}. */
    private void goSolo(ReplicaId replicaId, ReplicaId loser) {
        getContext()
                .pipeToSelf(
                        pairOperations.goSolo(replicaId, loser),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.GoSoloFailed(
                                                replicaId,
                                                loser,
                                                logAndDescribeFailure(
                                                        replicaId,
                                                        "detached from its peer",
                                                        failure))
                                        : new ReplicaInput.WentSolo(replicaId, loser, timings));
    }

    /** Switches the VM to the mirror's copy of its disks. */
    private void borrowDisks(ReplicaId replicaId, ReplicaId mirror) {
        getContext()
                .pipeToSelf(
                        pairOperations.borrowDisks(replicaId, mirror),
                        (_, failure) ->
                                failure == null
                                        ? new ReplicaInput.DisksBorrowed(replicaId, mirror)
                                        : new ReplicaInput.DiskBorrowingFailed(
                                                replicaId,
                                                mirror,
                                                logAndDescribeFailure(
                                                        replicaId,
                                                        "switched to its mirror",
                                                        failure)));
    }

    private static boolean wasSyncRolledBack(@Nullable Throwable failure) {
        return !(unwrap(failure) instanceof HypervisorException hypervisorError)
                || hypervisorError.isRolledBack();
    }

    private String logAndDescribeFailure(
            ReplicaId replicaId, String operation, @Nullable Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().warn("{} could not be {}", replicaId, operation, cause);
        return FutureFailures.describe(cause);
    }

    private static ReplicaInput toStartOutcome(ReplicaStatus status, long elapsedMillis) {
        return status.running()
                ? new ReplicaInput.Started(status.replicaId(), elapsedMillis, status.detail())
                : new ReplicaInput.StartedAndExited(status.replicaId(), status.detail());
    }

    private ReplicaInput onStartFailed(ReplicaId replicaId, @Nullable Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().warn("{} could not be started", replicaId, cause);
        return new ReplicaInput.StartFailed(
                replicaId,
                FutureFailures.describe(cause),
                !(cause instanceof HypervisorException hypervisorError)
                        || hypervisorError.isRetryableElsewhere(),
                cause instanceof HypervisorException startError && startError.guestNeverRan());
    }

    private void terminate(ReplicaId replicaId, boolean kill) {
        getContext()
                .pipeToSelf(
                        replicas.stop(
                                replicaId.vm(),
                                replicaId.epoch(),
                                kill ? StopMode.KILL : StopMode.SHUTDOWN),
                        (killReason, failure) ->
                                failure == null
                                        ? new ReplicaInput.StopCompleted(replicaId, killReason)
                                        : onStopFailed(replicaId, failure));
    }

    private ReplicaInput onStopFailed(ReplicaId replicaId, Throwable failure) {
        var cause = unwrap(failure);
        getContext().getLog().error("{} could not be stopped; retrying", replicaId, cause);
        return new ReplicaInput.StopFailed(replicaId, String.valueOf(cause));
    }

    private static @Nullable Throwable unwrap(@Nullable Throwable failure) {
        return failure == null ? null : FutureFailures.unwrap(failure);
    }
}
