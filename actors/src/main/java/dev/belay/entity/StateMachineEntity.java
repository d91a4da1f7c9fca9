package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.AuditRecord;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.BackoffSupervisorStrategy;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.PreRestart;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.RecoveryCompleted;
import org.apache.pekko.persistence.typed.javadsl.CommandHandler;
import org.apache.pekko.persistence.typed.javadsl.Effect;
import org.apache.pekko.persistence.typed.javadsl.EffectFactories;
import org.apache.pekko.persistence.typed.javadsl.EventHandler;
import org.apache.pekko.persistence.typed.javadsl.EventSourcedBehavior;
import org.apache.pekko.persistence.typed.javadsl.RetentionCriteria;
import org.apache.pekko.persistence.typed.javadsl.SignalHandler;

/**
 * Base class for an entity: an event-sourced actor that runs a pure state machine. The state
 * machine makes all decisions. The entity persists the resulting events and then dispatches the
 * resulting actions (side effects).
 *
 * <p>Actions are not persisted. After a crash, the entity derives the pending actions from its
 * recovered state and resends them. If a write fails or is rejected, the entity restarts and
 * replays its events.
 *
 * @param <M> the actor's message type
 * @param <I> the state machine's input type
 * @param <E> the event type
 * @param <S> the state type
 * @param <A> the action type
 */
public abstract class StateMachineEntity<M, I, E, S, A> extends EventSourcedBehavior<M, Object, S> {
    private static final int EVENTS_PER_SNAPSHOT = 200;

    private final ActorContext<M> context;
    private final TimerScheduler<M> timers;
    private final String name;

    /** The audit record of the request being processed, or empty for internal input. */
    private Optional<AuditRecord> currentAudit = Optional.empty();

    protected StateMachineEntity(EntityContext<M> entityContext, String entityType, String id) {
        super(PersistenceId.of(entityType, id), backoffStrategy());
        this.context = entityContext.context();
        this.timers = entityContext.timers();
        this.name = entityType + " " + id;
    }

    public record EntityContext<M>(ActorContext<M> context, TimerScheduler<M> timers) {}

    protected static <M> Behavior<M> supervised(Function<EntityContext<M>, Behavior<M>> factory) {
        return Behaviors.<M>supervise(
                        Behaviors.setup(context ->
                                Behaviors.withTimers(timers ->
                                        factory.apply(new EntityContext<>(context, timers)))))
                .onFailure(backoffStrategy());
    }

    private static BackoffSupervisorStrategy backoffStrategy() {
        return SupervisorStrategy.restartWithBackoff(
                Duration.ofMillis(100), Duration.ofSeconds(2), 0.2);
    }

    // ---- hooks for subclasses

    protected abstract Decision<E, A> decide(S state, I input);

    protected abstract S apply(S state, E event);

    protected abstract List<A> pendingActions(S state);

    protected abstract void dispatch(A action);

    protected abstract Effect<Object, S> onMessage(S state, M message);

    /** Called after replay, before any message is handled. */
    protected void onRecovered(S state) {}

    /** Called with the recovered state, and with each new state once it is persisted. */
    protected void onPersisted(S state) {}

    /** Formats a value for logging, omitting long parts that are available elsewhere. */
    protected String summarize(Object value) {
        return value.toString();
    }

    /**
     * Called after events are persisted and their actions dispatched.
     *
     * @param elapsed the time since processing of the input began
     */
    protected void onDispatched(List<A> actions, Duration elapsed) {}

    /**
     * Called when this instance stops. The next instance may start on any node, and recovers its
     * state from the journal.
     */
    protected void onStop() {}

    /** Returns whether the input is too frequent to log each time the state machine ignores it. */
    protected boolean isRoutine(I input) {
        return false;
    }

    // ---- shared behavior

    @Override
    public final CommandHandler<M, Object, S> commandHandler() {
        return this::onMessage;
    }

    @Override
    public final EventHandler<S, Object> eventHandler() {
        return (state, event) ->
                event instanceof AuditRecord ? state : apply(state, castEvent(event));
    }

    @SuppressWarnings(
            "unchecked") // Apart from AuditRecord, the entity persists only events of type E.
    private E castEvent(Object event) {
        return (E) event;
    }

    @Override
    public final RetentionCriteria retentionCriteria() {
        return RetentionCriteria.snapshotEvery(EVENTS_PER_SNAPSHOT, 2);
    }

    @Override
    public final SignalHandler<S> signalHandler() {
        return newSignalHandlerBuilder()
                .onSignal(
                        RecoveryCompleted.class,
                        (state, _) -> {
                            context.getLog().info("{} recovered -> {}", name, summarize(state));
                            onPersisted(state);
                            onRecovered(state);
                            dispatchPendingActions(state);
                        })
                .onSignal(PostStop.class, (_, _) -> onStop())
                .onSignal(PreRestart.class, (_, _) -> onStop())
                .build();
    }

    /**
     * Throws if another instance of this entity has persisted newer events. The exception makes
     * this instance restart and replay those events. Without this check, a stale instance would
     * restart only when its next write is rejected, and an idle instance would stay stale forever.
     *
     * @param latestSequenceNr the highest sequence number that this node has read from the journal
     *     for this entity
     */
    protected final void restartIfBehind(long latestSequenceNr) {
        long localSequenceNr = lastSequenceNumber(context);
        if (latestSequenceNr > localSequenceNr) {
            throw new IllegalStateException(
                    "Entity %s is out of date and will replay: the cluster log has %d events, this instance has %d"
                            .formatted(persistenceId().id(), latestSequenceNr, localSequenceNr));
        }
    }

    protected final void dispatchPendingActions(S state) {
        pendingActions(state).forEach(this::dispatch);
    }

    /**
     * Runs a request handler synchronously, and persists the audit record atomically with the
     * resulting events.
     *
     * @param audit identifies the requester; empty for Belay's internal requests
     */
    protected final Effect<Object, S> runWithAudit(
            Optional<AuditRecord> audit, Supplier<Effect<Object, S>> handler) {
        currentAudit = audit;
        try {
            return handler.get();
        } finally {
            currentAudit = Optional.empty();
        }
    }

    protected final Effect<Object, S> process(S state, I input) {
        return process(state, input, _ -> {});
    }

    protected final Effect<Object, S> process(S state, I input, Consumer<Reply<S>> replyHandler) {
        var startedAt = TimeMark.now();
        return switch (decide(state, input)) {
            case Decision.Accepted<E, A>(var events, var actions) ->
                    persistAndDispatch(
                            events,
                            actions,
                            startedAt,
                            newState -> replyHandler.accept(new Reply.Done<>(newState)),
                            () -> logAccepted(state, input, events));
            case Decision.Ignored<E, A>(var explanation) -> {
                logIgnored(state, input, explanation);
                yield Effect()
                        .none()
                        .thenRun((S unchangedState) ->
                                replyHandler.accept(new Reply.Done<>(unchangedState)));
            }
            case Decision.Rejected<E, A>(var reason, var message) -> {
                logRejected(input, message);
                yield Effect()
                        .none()
                        .thenRun(() -> replyHandler.accept(new Reply.Refused<>(reason, message)));
            }
        };
    }

    /**
     * Processes several inputs and persists all their events in one write. Otherwise the last input
     * of a burst would wait for one write per earlier input.
     */
    protected final Effect<Object, S> processAll(S state, List<I> inputs) {
        var startedAt = TimeMark.now();
        var currentState = state;
        var events = new ArrayList<E>();
        var actions = new ArrayList<A>();
        var logTasks = new ArrayList<Runnable>();
        for (var input : inputs) {
            var previousState = currentState;
            switch (decide(previousState, input)) {
                case Decision.Accepted<E, A>(var newEvents, var newActions) -> {
                    for (var event : newEvents) {
                        currentState = apply(currentState, event);
                    }
                    events.addAll(newEvents);
                    actions.addAll(newActions);
                    logTasks.add(() -> logAccepted(previousState, input, newEvents));
                }
                case Decision.Ignored<E, A>(var explanation) ->
                        logIgnored(previousState, input, explanation);
                case Decision.Rejected<E, A>(_, var message) -> logRejected(input, message);
            }
        }
        return persistAndDispatch(
                events, actions, startedAt, _ -> {}, () -> logTasks.forEach(Runnable::run));
    }

    /**
     * Persists the events and then dispatches the actions.
     *
     * @param logDecision runs as the final step after a successful write, even if a dispatch or
     *     callback throws
     */
    private Effect<Object, S> persistAndDispatch(
            List<E> events,
            List<A> actions,
            TimeMark startedAt,
            Consumer<S> onSuccess,
            Runnable logDecision) {
        EffectFactories<Object, S> effects = Effect();
        var eventsToPersist = new ArrayList<Object>(events);
        if (!events.isEmpty()) {
            currentAudit.ifPresent(eventsToPersist::addFirst);
        }
        var effect = eventsToPersist.isEmpty() ? effects.none() : effects.persist(eventsToPersist);
        return effect.thenRun((S newState) -> {
            try {
                onPersisted(newState);
                actions.forEach(this::dispatch);
                onDispatched(actions, startedAt.elapsed());
                onSuccess.accept(newState);
            } finally {
                logDecision.run();
            }
        });
    }

    private void logIgnored(S state, I input, String explanation) {
        if (!isRoutine(input)) {
            context.getLog().debug("{}: {} on {} -> ignored: {}", name, input, state, explanation);
        }
    }

    private void logRejected(I input, String message) {
        context.getLog().info("{}: {} -> rejected: {}", name, summarize(input), message);
    }

    /**
     * Runs after the actions are dispatched, so that logging does not delay them. If the write
     * fails, this method is not called, and the journal logs the events instead.
     */
    private void logAccepted(S previousState, I input, List<E> events) {
        if (!events.isEmpty()) {
            context.getLog()
                    .info(
                            "{}: {} in {} -> {}",
                            name,
                            summarize(input),
                            summarize(previousState),
                            events.stream().map(this::summarize).toList());
        }
    }

    /**
     * Sends {@code message} to this entity after {@code delay}. The action is the timer's key, and
     * a second call with the same action does not reset a running timer. The timer uses a monotonic
     * clock and does not survive a restart.
     */
    protected final void scheduleOnce(A action, Duration delay, M message) {
        if (!timers.isTimerActive(action)) {
            timers.startSingleTimer(action, message, delay);
        }
    }
}
