package dev.belay.vm;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.Decision;
import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.entity.StateMachineEntity;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.WireNames;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * The event-sourced actor that runs {@link VmStateMachine} for one VM, and thereby decides where
 * and when the VM runs. The node that hosts this entity is called the VM's coordinator.
 */
public final class VmEntity
        extends StateMachineEntity<VmEntity.Message, VmInput, VmEvent, VmState, VmAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "vm");

    public static final Reply<VmState> SHUTDOWN_STEP_NOT_DUE =
            new Reply.Refused<>(
                    Decision.Reason.CONFLICT, "The cluster shutdown is in another phase", true);

    /** How often unacknowledged actions are resent and the cluster view is rechecked. */
    private static final Duration TICK_INTERVAL = Duration.ofSeconds(1);

    public sealed interface Message {}

    /** A user's request; the sender waits for the outcome. */
    public record Request(VmInput.Request input, ActorRef<Reply<VmState>> replyTo)
            implements Message {}

    public record AuditedRequest(@WireName("by") AuditRecord audit, Request request)
            implements Message {}

    /**
     * A stop or start for the cluster shutdown that began at the given time. It is refused unless
     * this node sees that shutdown in the matching phase, so a late stop cannot follow the start.
     */
    public record ShutdownStep(Instant beganAt, AuditRecord audit, Request request)
            implements Message {}

    /** An input that needs no reply. It comes from a server or from a server's entity. */
    public record DeliverInput(VmInput input) implements Message {}

    public record GetState(ActorRef<CurrentState> replyTo) implements Message {}

    /**
     * Makes cluster sharding start the entity if it is not running. The message has no other
     * effect.
     */
    public record Activate() implements Message {}

    /** An input that the entity has scheduled for itself. */
    record TimerFired(VmInput input) implements Message {}

    public record CurrentState(VmState state) {}

    /**
     * A user's request to switch a lockstep VM over to its secondary. Nothing is persisted until
     * the final step, the handover. If this entity stops before then, the requester gets no reply
     * and has to check the VM's state.
     */
    private record PendingSwitchover(VmState.Lockstep pair, ActorRef<Reply<VmState>> replyTo) {
        boolean hasPairEnded(VmState state) {
            return !(state instanceof VmState.Lockstep lockstep
                    && lockstep.primary().equals(pair.primary())
                    && lockstep.secondary().equals(pair.secondary()));
        }

        /** Returns success if the former secondary was chosen to continue alone ("go solo"). */
        Reply<VmState> outcome(VmState state) {
            return state instanceof VmState.GoingSolo solo && solo.winner().equals(pair.secondary())
                    ? new Reply.Done<>(state)
                    : refusal("the two servers are no longer in lockstep");
        }

        Reply<VmState> refusal(String reason) {
            return new Reply.Refused<>(
                    Decision.Reason.CONFLICT,
                    "VM '%s' was not switched over to server %s: %s"
                            .formatted(pair.secondary().vm(), pair.secondary().server(), reason));
        }
    }

    /**
     * Creates the entity's behavior.
     *
     * @param shard passivates the entity while it is idle; the next message restarts it
     */
    public static Behavior<Message> create(
            VmName name,
            VmEntityEnvironment environment,
            ActorRef<ClusterSharding.ShardCommand> shard) {
        return supervised(entityContext -> new VmEntity(entityContext, name, environment, shard));
    }

    private final ActorContext<Message> context;
    private final TimerScheduler<Message> timers;
    private final VmName name;
    private final VmEntityEnvironment environment;
    private final ActorRef<ClusterSharding.ShardCommand> shard;
    private final List<PendingSwitchover> pendingSwitchovers = new ArrayList<>();

    /**
     * The audit record of the pending switchover. It is kept here until the handover persists an
     * event.
     */
    private Optional<AuditRecord> switchoverAudit = Optional.empty();

    private List<Failover.Step> unreportedFailoverSteps = List.of();

    /**
     * Not part of the state, because only a report uses it. A replay from a snapshot can lose it.
     */
    private Optional<String> borrowingReason = Optional.empty();

    private boolean receivedMessageSinceLastTick = true;

    /**
     * The state and view at the last tick, if that tick had no effect. Later ticks skip the state
     * machine while both are unchanged.
     */
    private Optional<TickConditions> lastNoOpTick = Optional.empty();

    /**
     * The conditions at a tick. Comparing by identity is enough, because a state or view remains
     * the same instance until it changes.
     */
    private record TickConditions(VmState state, ClusterView view) {
        boolean isUnchanged(VmState currentState, ClusterView currentView) {
            return state == currentState && view == currentView;
        }
    }

    private VmEntity(
            EntityContext<Message> entityContext,
            VmName name,
            VmEntityEnvironment environment,
            ActorRef<ClusterSharding.ShardCommand> shard) {
        super(entityContext, "vm", name.value());
        this.context = entityContext.context();
        this.timers = entityContext.timers();
        this.name = name;
        this.environment = environment;
        this.shard = shard;
    }

    @Override
    public VmState emptyState() {
        return VmEventHandler.INITIAL_STATE;
    }

    @Override
    protected VmState apply(VmState state, VmEvent event) {
        if (event instanceof VmEvent.LocalDisksOutdated outdated) {
            borrowingReason = Optional.of(outdated.reason());
        }
        return VmEventHandler.apply(state, event);
    }

    @Override
    protected List<VmAction> pendingActions(VmState state) {
        return VmPendingActions.pendingActions(state, environment::view);
    }

    @Override
    protected Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        var view = environment.view();
        var decisionContext =
                new VmDecisionContext(
                        Instant.now(),
                        environment.self().value(),
                        view,
                        unreportedFailoverSteps,
                        environment.supports(ClusterFeature.MIRROR_CONVERSION),
                        environment.supports(ClusterFeature.PASSED_CHECKS),
                        environment.supports(ClusterFeature.HOTPLUG),
                        borrowingReason);
        var decision = VmStateMachine.decide(state, decisionContext, input);
        if (input instanceof VmInput.Tick) {
            lastNoOpTick =
                    isNoOp(decision)
                            ? Optional.of(new TickConditions(state, view))
                            : Optional.empty();
        }
        return decision;
    }

    private static boolean isNoOp(Decision<VmEvent, VmAction> decision) {
        return !(decision instanceof Decision.Accepted<VmEvent, VmAction>(var events, var actions))
                || (events.isEmpty() && actions.isEmpty());
    }

    /**
     * Records a failover step when the failover's final command is sent. The step is added to the
     * failover report when the server replies.
     */
    @Override
    protected void onDispatched(List<VmAction> actions, Duration elapsed) {
        for (var action : actions) {
            if (action instanceof VmAction.ReplicaCommand command
                    && (command instanceof VmAction.GoSolo
                            || command instanceof VmAction.StartReplica)) {
                unreportedFailoverSteps =
                        List.of(
                                new Failover.Step(
                                        Instant.now(),
                                        environment.self().value(),
                                        "committed the decision and notified "
                                                + command.replicaId().server(),
                                        Math.round(elapsed.toNanos() / 1e6)));
            }
        }
    }

    @Override
    protected void onRecovered(VmState state) {
        environment.setCoordinatedLocally(name, true);
        timers.startTimerWithFixedDelay(new TimerFired(new VmInput.Tick()), TICK_INTERVAL);
    }

    @Override
    protected void onStop() {
        environment.setCoordinatedLocally(name, false);
    }

    @Override
    protected Effect<Object, VmState> onMessage(VmState state, Message message) {
        if (message instanceof TimerFired(VmInput.Tick tick)) {
            return onTick(state, tick);
        }
        receivedMessageSinceLastTick = true;
        return switch (message) {
            case Request(VmInput.Switchover input, var replyTo)
                    when state instanceof VmState.Lockstep pair ->
                    process(
                            state,
                            input,
                            reply -> {
                                if (reply instanceof Reply.Done<VmState>(var newState)) {
                                    pendingSwitchovers.add(new PendingSwitchover(pair, replyTo));
                                    onPersisted(newState);
                                } else {
                                    replyTo.tell(reply);
                                }
                            });
            case Request(var input, var replyTo) -> process(state, input, replyTo::tell);
            case AuditedRequest(var audit, var request) -> {
                if (request.input() instanceof VmInput.Switchover) {
                    switchoverAudit = Optional.of(audit);
                }
                yield runWithAudit(Optional.of(audit), () -> onMessage(state, request));
            }
            case ShutdownStep(var beganAt, var audit, var request) ->
                    environment.clusterShutdown().permits(beganAt, request.input())
                            ? onMessage(
                                    state,
                                    new AuditedRequest(
                                            audit,
                                            new Request(
                                                    new VmInput.KeepHardware(request.input()),
                                                    request.replyTo())))
                            : Effect()
                                    .none()
                                    .thenRun(() -> request.replyTo().tell(SHUTDOWN_STEP_NOT_DUE));
            case DeliverInput(VmInput.SwitchoverReady input) -> onHandOverReady(state, input);
            case TimerFired(VmInput.SwitchoverReady input) -> onHandOverReady(state, input);
            case DeliverInput(var input) -> process(state, input);
            case TimerFired(var input) -> process(state, input);
            case Activate() -> Effect().none();
            case GetState(var replyTo) ->
                    Effect().none().thenRun(() -> replyTo.tell(new CurrentState(state)));
        };
    }

    /**
     * Resends unacknowledged actions, and reruns the state machine if the state or the cluster view
     * has changed.
     */
    private Effect<Object, VmState> onTick(VmState state, VmInput.Tick tick) {
        restartIfBehind(environment.lastSequenceNr(persistenceId().id()));
        boolean receivedNoMessages = !receivedMessageSinceLastTick;
        receivedMessageSinceLastTick = false;
        if (VmPendingActions.isIdle(state)) {
            if (receivedNoMessages) {
                shard.tell(new ClusterSharding.Passivate<>(context.getSelf()));
            }
            return Effect().none();
        }
        dispatchPendingActions(state);
        return lastNoOpTick
                        .filter(conditions -> conditions.isUnchanged(state, environment.view()))
                        .isPresent()
                ? Effect().none()
                : process(state, tick);
    }

    /**
     * Refuses the pending switchover if a user requested this handover and it does not take place.
     */
    private Effect<Object, VmState> onHandOverReady(VmState state, VmInput.SwitchoverReady input) {
        var audit = switchoverAudit.filter(_ -> input.userRequested());
        if (input.userRequested()) {
            switchoverAudit = Optional.empty();
        }
        return runWithAudit(
                audit,
                () ->
                        process(
                                state,
                                input,
                                _ ->
                                        completeSwitchovers(
                                                switchover ->
                                                        input.userRequested()
                                                                && switchover
                                                                        .pair()
                                                                        .primary()
                                                                        .equals(input.primary()),
                                                switchover ->
                                                        switchover.refusal(
                                                                "that server is no longer reachable"))));
    }

    @Override
    protected void onPersisted(VmState state) {
        completeSwitchovers(
                switchover -> switchover.hasPairEnded(state),
                switchover -> switchover.outcome(state));
    }

    private void completeSwitchovers(
            Predicate<PendingSwitchover> filter,
            Function<PendingSwitchover, Reply<VmState>> replyFactory) {
        pendingSwitchovers.removeIf(switchover -> {
            var matches = filter.test(switchover);
            if (matches) {
                switchover.replyTo().tell(replyFactory.apply(switchover));
            }
            return matches;
        });
    }

    @Override
    protected void dispatch(VmAction action) {
        switch (action) {
            case VmAction.ScheduleBackOffEnd(var delay, var epoch) ->
                    scheduleOnce(action, delay, new TimerFired(new VmInput.BackOffElapsed(epoch)));
            case VmAction.ScheduleDeadlineExtensionExpiry(var peer) ->
                    scheduleOnce(
                            action,
                            LeaseTerms.maxRunTimeAfterPeerExit(
                                    environment.longestLeaseExpiryWait()),
                            new TimerFired(new VmInput.DeadlineExtensionExpired(peer)));
            case VmAction.ScheduleFailureCountReset(var delay, var epoch) ->
                    scheduleOnce(action, delay, new TimerFired(new VmInput.Stabilized(epoch)));
            case VmAction.ScheduleSyncTimeout(var timeout, var secondary) ->
                    scheduleOnce(
                            action, timeout, new TimerFired(new VmInput.SyncTimedOut(secondary)));
            case VmAction.ScheduleHandOver(
                            var timeout,
                            var primary,
                            var secondary,
                            var userRequested) ->
                    scheduleOnce(
                            action,
                            timeout,
                            new TimerFired(
                                    new VmInput.SwitchoverReady(
                                            primary, secondary, userRequested)));
            case VmAction.SchedulePriorityTimeout(var timeout, var epoch) ->
                    scheduleOnce(
                            action,
                            timeout,
                            new TimerFired(new VmInput.PriorityWaitElapsed(epoch)));
            case VmAction.Reserve _,
                    VmAction.Release _,
                    VmAction.CheckIncarnation _,
                    VmAction.ReplicaCommand _ ->
                    environment.dispatch(name, action);
        }
    }

    @Override
    protected boolean isRoutine(VmInput input) {
        return input instanceof VmInput.Tick;
    }

    /** Omits failover reports, which are long, and specifications, which may contain passwords. */
    @Override
    protected String summarize(Object value) {
        return switch (value) {
            case VmState state -> VmExplanation.stateName(state);
            case VmInput.Create _,
                    VmInput.CreateWithDisks _,
                    VmInput.ChangeSpec _,
                    VmInput.ChangeOrDefer _,
                    VmInput.Rename _,
                    VmInput.HandOverDisks _,
                    VmInput.Site _,
                    VmInput.CompleteRename _,
                    VmInput.Revert _,
                    VmInput.UndoRevert _,
                    VmInput.StartFromOutdatedCopy _,
                    VmEvent.ChangeDeferred _,
                    VmAction.PlugDevices _,
                    VmEvent.VmRenamed _,
                    VmEvent.RenameCompleted _,
                    VmEvent.RebootRequested _,
                    VmEvent.RevertRequested _,
                    VmEvent.VmCreated _,
                    VmEvent.SpecChanged _,
                    VmEvent.FailoverAdvanced _,
                    VmEvent.FailoverEnded _ ->
                    WireNames.of(value.getClass());
            default -> value.toString();
        };
    }
}
