package dev.belay.server;

import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.server.IncarnationCommand;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.server.IncarnationStateMachine;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.StartQueue;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.replica.EpochFloorStore;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairHeartbeats;
import dev.belay.replica.ReplicaActor;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaInputs;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.StopMode;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The root actor of a node that runs VMs. Decisions are made elsewhere, by cluster-wide actors
 * called entities. There is one entity for each VM and one for each server. This actor forwards the
 * commands of each VM's entity to that VM's local replica actor.
 *
 * <p>This actor also runs {@link IncarnationStateMachine}, which manages the server's lease and
 * incarnation. The incarnation is a number that grows when the server rejoins the cluster after a
 * reboot or after killing all its VMs (safety rule 1).
 *
 * <p>After a crash of the node process, this actor keeps the incarnation and reattaches to the
 * running VMs. If the server has been fenced, this actor kills all VMs, reports the cleanup, and
 * requests the next incarnation.
 */
public final class ServerNode extends AbstractBehavior<ServerNode.Message> {
    /**
     * This actor's name as a child of the guardian. Other nodes use the name to address the actor
     * by path.
     */
    public static final String ACTOR_NAME = "server";

    private static final Duration TICK_INTERVAL = Duration.ofSeconds(1);

    public sealed interface Message {}

    /** A command from a VM's entity. */
    public record ForwardToReplica(@WireName("order") VmAction.ReplicaCommand command)
            implements Message {}

    /** Sent by this server's entity when it has admitted the server to the cluster. */
    public record Admitted(@WireName("admitted") ServerState.Server admission) implements Message {}

    /** Commands this server to kill all replicas of incarnation {@code upTo} or earlier. */
    public record CleanUp(Incarnation upTo, boolean fenced) implements Message {}

    /** Sent by this server's entity when it rejects the request to join. */
    public record AdmissionRefused(@WireName("why") String reason) implements Message {}

    /** An API query about this server, which is passed to {@link ServerQueryHandler}. */
    public non-sealed interface Query extends Message {
        void handle(ServerQueryHandler.QueryContext context);
    }

    /** A message from another server for this server's {@link PairHeartbeats}. */
    public non-sealed interface HeartbeatEnvelope extends Message {
        PairHeartbeats.Message content();
    }

    /**
     * Requests each waiting VM's position in the start queue. This message is local to the node.
     */
    record GetQueuePositions(ActorRef<QueuePositions> replyTo) implements Message {}

    record QueuePositions(Map<VmName, Integer> byVm) {}

    /** Sent during machine shutdown, after all VMs that can migrate have been evacuated. */
    public record Leave() implements Message {}

    /** All attempts to stop the guests have finished, successfully or not. */
    record GuestsShutDown() implements Message {}

    record Tick() implements Message {}

    /** A VM start has succeeded or failed. */
    record StartFinished(ReplicaId replicaId) implements Message {}

    record ReattachFinished(List<ReplicaStatus> statuses, Optional<Throwable> failure)
            implements Message {}

    record CleanupFinished(Optional<Throwable> failure) implements Message {}

    record ReplicaEventReceived(ReplicaInput input) implements Message {}

    record LeaseRefused(Incarnation incarnation) implements Message {}

    /**
     * The collaborators and settings of the actor.
     *
     * @param initialReattach the result of {@link dev.belay.replica.Replicas#reattach} at process
     *     startup
     * @param sendJoin sends a join request to this server's entity
     * @param sendSignOff notifies this server's entity that the incarnation has ended because of a
     *     shutdown
     * @param heartbeatsFactory creates the heartbeat actor, given the listener for lost peers
     * @param healthBehavior the behavior of the actor that monitors the server's components
     * @param memoryMiB the memory available to guests
     * @param shuttingDown whether the machine is already shutting down, in which case this process
     *     accepts no VMs
     */
    public record Dependencies(
            Hypervisor hypervisor,
            CompletionStage<List<ReplicaStatus>> initialReattach,
            LeaseRenewer leaseRenewer,
            IncarnationFile incarnationFile,
            EpochFloorStore epochFloorStore,
            String bootId,
            int memoryMiB,
            int maxConcurrentStarts,
            LeaseTerms leaseTerms,
            Consumer<ServerInput.Join> sendJoin,
            Consumer<Incarnation> sendSignOff,
            BiConsumer<VmName, VmInput> sendToVmEntity,
            Function<Consumer<ReplicaEvent>, Behavior<PairHeartbeats.Message>> heartbeatsFactory,
            Behavior<ServerHealth.Message> healthBehavior,
            boolean shuttingDown) {}

    private final Dependencies dependencies;
    private final Supplier<Duration> clock;
    private final Map<VmName, ActorRef<ReplicaInput>> replicaActors = new HashMap<>();

    /** Replica events that arrived before reattachment finished. */
    private final List<ReplicaInput> stashedInputs = new ArrayList<>();

    private final ActorRef<PairHeartbeats.Message> heartbeats;

    private final ActorRef<ServerHealth.Message> healthActor;

    private final ActorRef<Query> queryHandler;

    private final JoinThrottle joinThrottle = new JoinThrottle();
    private boolean reattaching = true;

    /**
     * While this flag is set, guest exits are not reported as failures. The VM entities are instead
     * notified that the server has shut down.
     */
    private volatile boolean shuttingDown;

    private String lastRefusalReason = "";
    private StartQueue startQueue;
    private IncarnationState state;

    public static Behavior<Message> create(Dependencies dependencies) {
        return create(dependencies, () -> Duration.ofNanos(System.nanoTime()));
    }

    /**
     * Creates the actor's behavior.
     *
     * @param clock a monotonic clock for timing VM starts
     */
    static Behavior<Message> create(Dependencies dependencies, Supplier<Duration> clock) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(
                        timers -> new ServerNode(context, timers, dependencies, clock)));
    }

    private ServerNode(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            Dependencies dependencies,
            Supplier<Duration> clock) {
        super(context);
        this.clock = clock;
        context.setLoggerName(ServerNode.class);
        this.dependencies = dependencies;
        this.startQueue = StartQueue.withConcurrencyLimit(dependencies.maxConcurrentStarts());
        var savedEntry = dependencies.incarnationFile().read();
        this.state =
                new IncarnationState.Reattaching(
                        savedEntry.map(IncarnationFile.Entry::incarnation).orElse(Incarnation.NONE),
                        savedEntry.map(IncarnationFile.Entry::cleanedUp).orElse(false),
                        savedEntry
                                .filter(entry -> !entry.bootId().equals(dependencies.bootId()))
                                .isPresent());
        var self = context.getSelf();
        Consumer<ReplicaEvent> listener =
                event -> self.tell(new ReplicaEventReceived(ReplicaInputs.fromEvent(event)));
        dependencies.hypervisor().replicas().setListener(listener);
        dependencies
                .leaseRenewer()
                .setFencedListener(incarnation -> self.tell(new LeaseRefused(incarnation)));
        this.heartbeats =
                context.spawn(
                        dependencies.heartbeatsFactory().apply(listener),
                        PairHeartbeats.ACTOR_NAME);
        this.healthActor = context.spawn(dependencies.healthBehavior(), "health");
        this.queryHandler =
                context.spawn(
                        ServerQueryHandler.create(dependencies.hypervisor().inspector(), self),
                        "desk");
        if (dependencies.shuttingDown()) {
            self.tell(new Leave());
        }
        pipeReattachResult(dependencies.initialReattach());
        timers.startTimerWithFixedDelay(new Tick(), TICK_INTERVAL);
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case ForwardToReplica(VmAction.StartReplica start) ->
                    updateStartQueue(startQueue.enqueue(start, now()));
            case ForwardToReplica(VmAction.StopReplica stop) -> {
                updateStartQueue(startQueue.cancel(stop.replicaId(), now()));
                forward(stop);
            }
            case ForwardToReplica(var command) -> forward(command);
            case StartFinished(var replicaId) ->
                    updateStartQueue(startQueue.finish(replicaId, now()));
            case Query query -> queryHandler.tell(query);
            case HeartbeatEnvelope envelope -> heartbeats.tell(envelope.content());
            case GetQueuePositions(var replyTo) ->
                    replyTo.tell(new QueuePositions(startQueue.positions()));
            case Admitted(var admission) -> onAdmitted(admission);
            case CleanUp(var upTo, var fenced) ->
                    applyIncarnationInput(new IncarnationInput.CleanUp(upTo, fenced));
            case AdmissionRefused(var reason) -> onAdmissionRefused(reason);
            case Tick() -> {
                applyIncarnationInput(new IncarnationInput.Tick());
                updateStartQueue(startQueue.dispatch(now()));
                healthActor.tell(new ServerHealth.Tick());
            }
            case Leave() -> applyIncarnationInput(new IncarnationInput.Leave());
            case GuestsShutDown() -> applyIncarnationInput(new IncarnationInput.GuestsShutDown());
            case ReattachFinished result -> onReattachFinished(result);
            case CleanupFinished(var failure) -> onCleanupFinished(failure);
            case ReplicaEventReceived(var input) -> onReplicaEvent(input);
            case LeaseRefused(var incarnation) ->
                    applyIncarnationInput(new IncarnationInput.LeaseRefused(incarnation));
        }
        return this;
    }

    private Duration now() {
        return clock.get();
    }

    private void updateStartQueue(Transition<StartQueue, VmAction.StartReplica> queueTransition) {
        startQueue = queueTransition.state();
        queueTransition.commands().forEach(this::forward);
    }

    private void forward(VmAction.ReplicaCommand command) {
        if (IncarnationStateMachine.acceptsCommand(state, command)) {
            sendToReplica(new ReplicaInput.CommandReceived(command));
        }
    }

    /**
     * Runs the incarnation state machine and executes its commands. If a command fails, this method
     * leaves the state unchanged and returns false.
     */
    private boolean applyIncarnationInput(IncarnationInput input) {
        var transition = IncarnationStateMachine.decide(state, input);
        try {
            transition.commands().forEach(this::execute);
        } catch (RuntimeException e) {
            getContext().getLog().error("{} failed; retrying", input, e);
            return false;
        }
        if (!transition.state().equals(state)) {
            getContext().getLog().info("{} on {} -> {}", input, state, transition.state());
            healthActor.tell(
                    new ServerHealth.IncarnationChanged(servingIncarnation(transition.state())));
        }
        state = transition.state();
        return true;
    }

    private static Optional<Incarnation> servingIncarnation(IncarnationState state) {
        return state instanceof IncarnationState.Serving(var incarnation)
                ? Optional.of(incarnation)
                : Optional.empty();
    }

    private void execute(IncarnationCommand command) {
        switch (command) {
            case IncarnationCommand.Persist(var incarnation, var cleanedUp) ->
                    dependencies
                            .incarnationFile()
                            .write(
                                    new IncarnationFile.Entry(
                                            dependencies.bootId(), incarnation, cleanedUp));
            case IncarnationCommand.SetLeaseRenewal(var incarnation) ->
                    dependencies.leaseRenewer().setIncarnation(incarnation);
            case IncarnationCommand.Join(var heldIncarnation, var cleanedUp) ->
                    sendJoin(
                            new ServerInput.Join(
                                    dependencies.bootId(),
                                    dependencies.memoryMiB(),
                                    heldIncarnation,
                                    cleanedUp,
                                    dependencies.leaseTerms(),
                                    dependencies.hypervisor().inspector().qemuInfo()));
            case IncarnationCommand.Reattach() -> {
                if (!reattaching) {
                    pipeReattachResult(dependencies.hypervisor().replicas().reattach());
                }
            }
            case IncarnationCommand.KillAllReplicas killAll -> killAllReplicas(killAll);
            case IncarnationCommand.ShutDownGuests() -> shutDownGuests();
            case IncarnationCommand.SignOff(var incarnation) ->
                    dependencies.sendSignOff().accept(incarnation);
        }
    }

    private void sendJoin(ServerInput.Join join) {
        boolean isLeaseRenewed =
                dependencies.leaseRenewer().remainingMillis()
                        > dependencies.leaseTerms().duration().toMillis() / 2;
        if (joinThrottle.shouldSend(join, isLeaseRenewed)) {
            dependencies.sendJoin().accept(join);
        }
    }

    /**
     * Shuts down all guests concurrently, and kills those that do not power off in time. A guest
     * that cannot be stopped here is killed by the subsequent cleanup.
     */
    private void shutDownGuests() {
        shuttingDown = true;
        startQueue = StartQueue.withConcurrencyLimit(dependencies.maxConcurrentStarts());
        var stops =
                dependencies.hypervisor().replicas().runningReplicas().stream()
                        .map(status ->
                                dependencies
                                        .hypervisor()
                                        .replicas()
                                        .stop(
                                                status.replicaId().vm(),
                                                status.replicaId().epoch(),
                                                StopMode.SERVER_SHUTDOWN)
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        getContext().pipeToSelf(CompletableFuture.allOf(stops), (_, _) -> new GuestsShutDown());
    }

    /**
     * Accepts an admission only if its boot ID and lease terms match those of this process. Any
     * other admission is meant for an earlier boot, an earlier process with other lease terms, or
     * another machine with the same server name.
     */
    private void onAdmitted(ServerState.Server admission) {
        if (admission.isReusableBy(dependencies.bootId(), dependencies.leaseTerms())) {
            joinThrottle.onAdmitted();
            applyIncarnationInput(new IncarnationInput.Admitted(admission.incarnation()));
        } else {
            getContext()
                    .getLog()
                    .info(
                            "ignoring incarnation {}, which was assigned to another process",
                            admission);
        }
    }

    /** Admission is requested every second, so logging an unchanged reason would flood the log. */
    private void onAdmissionRefused(String reason) {
        if (!reason.equals(lastRefusalReason)) {
            lastRefusalReason = reason;
            getContext().getLog().error("this server was not admitted: {}", reason);
        }
    }

    private void pipeReattachResult(CompletionStage<List<ReplicaStatus>> pendingStatuses) {
        reattaching = true;
        getContext()
                .pipeToSelf(
                        pendingStatuses,
                        (statuses, failure) ->
                                new ReattachFinished(
                                        statuses == null ? List.of() : statuses,
                                        Optional.ofNullable(failure)));
    }

    private void onReattachFinished(ReattachFinished result) {
        reattaching = false;
        if (result.failure().isPresent()) {
            getContext()
                    .getLog()
                    .error(
                            "could not scan for running VM instances; retrying",
                            result.failure().get());
            return;
        }
        for (var status : result.statuses()) {
            getContext()
                    .getLog()
                    .info(
                            "found {} {}: {}",
                            status.replicaId(),
                            status.running() ? "running" : "ended",
                            status.detail());
            sendToReplica(ReplicaInputs.fromStatus(status));
        }
        stashedInputs.forEach(this::sendToReplica);
        stashedInputs.clear();
        applyIncarnationInput(new IncarnationInput.Reattached());
    }

    private void onReplicaEvent(ReplicaInput input) {
        if (state instanceof IncarnationState.Reattaching) {
            stashedInputs.add(input);
        } else {
            sendToReplica(input);
        }
    }

    private void killAllReplicas(IncarnationCommand.KillAllReplicas command) {
        getContext()
                .getLog()
                .warn(
                        "killing all instances from incarnation {} or earlier before rejoining",
                        command.upTo());
        replicaActors.values().forEach(getContext()::stop);
        replicaActors.clear();
        startQueue = StartQueue.withConcurrencyLimit(dependencies.maxConcurrentStarts());
        heartbeats.tell(new PairHeartbeats.StopMonitoringAll());
        var replicas = dependencies.hypervisor().replicas();
        var termination = replicas.killAll();
        getContext()
                .pipeToSelf(
                        command.isNewToCluster()
                                ? termination.thenCompose(
                                        _ -> replicas.archivePreviousClusterDisks())
                                : termination,
                        (_, failure) -> new CleanupFinished(Optional.ofNullable(failure)));
    }

    private void onCleanupFinished(Optional<Throwable> failure) {
        failure.ifPresent(cause ->
                getContext()
                        .getLog()
                        .error("could not kill all instances on this server; retrying", cause));
        if (failure.isPresent()
                || !applyIncarnationInput(new IncarnationInput.CleanupCompleted())) {
            applyIncarnationInput(new IncarnationInput.CleanupFailed());
        }
    }

    private void sendToReplica(ReplicaInput input) {
        replicaActors.computeIfAbsent(input.replicaId().vm(), this::spawnReplicaActor).tell(input);
    }

    /**
     * Reads the VM's epoch floor; only replicas with a higher epoch may start here. If the file is
     * unreadable, this method returns the maximum epoch, so that the VM can be stopped but not
     * started.
     */
    private Epoch readEpochFloor(VmName vm) {
        try {
            return dependencies.epochFloorStore().read(vm);
        } catch (UncheckedIOException e) {
            getContext()
                    .getLog()
                    .error("{} can no longer start on this server: {}", vm, e.getMessage(), e);
            return new Epoch(Long.MAX_VALUE);
        }
    }

    private static Optional<ReplicaId> replicaIdIfStartFinished(VmInput input) {
        return switch (input) {
            case VmInput.ReplicaStarted(var replicaId, _, _) -> Optional.of(replicaId);
            case VmInput.ReplicaStartFailed failed -> Optional.of(failed.replicaId());
            case VmInput.ReplicaGone(var replicaId, _, _) -> Optional.of(replicaId);
            default -> Optional.empty();
        };
    }

    /**
     * When a lockstep guest powers off, QEMU pauses instead of exiting, so this case needs a
     * separate input type.
     */
    private static boolean isGuestExit(VmInput input) {
        return input instanceof VmInput.ReplicaGone
                || input instanceof VmInput.LockstepGuestPoweredOff;
    }

    private ActorRef<ReplicaInput> spawnReplicaActor(VmName vm) {
        var self = getContext().getSelf();
        return getContext()
                .spawn(
                        ReplicaActor.create(
                                vm,
                                readEpochFloor(vm),
                                dependencies.hypervisor().replicas(),
                                dependencies.hypervisor().pairs(),
                                dependencies.epochFloorStore(),
                                heartbeats,
                                dependencies.leaseRenewer()::hasValidLease,
                                input -> {
                                    replicaIdIfStartFinished(input)
                                            .map(StartFinished::new)
                                            .ifPresent(self::tell);
                                    if (!shuttingDown || !isGuestExit(input)) {
                                        dependencies.sendToVmEntity().accept(vm, input);
                                    }
                                }),
                        "replica-" + vm + "-" + System.nanoTime(),
                        DispatcherSelector.blocking());
    }
}
