package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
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
 * Event-sourced shell around a pure decision core: persists the core's events, then dispatches its
 * actions. It contains no rules of its own. Only the cluster log survives a crash; in-flight
 * actions are derived from the state and resent. If a write fails or is rejected, the entity stops
 * and replays.
 *
 * @param <M> actor messages
 * @param <I> core inputs
 * @param <E> core events
 * @param <S> core state
 * @param <A> core actions
 */
public abstract class DecidingEntity<M, I, E, S, A> extends EventSourcedBehavior<M, Object, S> {
    private static final int SNAPSHOT_EVERY = 200;

    private final ActorContext<M> context;
    private final TimerScheduler<M> timers;
    private final String name;

    /** Who made the request being processed; empty for internal input. */
    private Optional<Asked> asked = Optional.empty();

    /**
     * @param kind the entity type, which is the first part of the persistence ID
     */
    protected DecidingEntity(Shell<M> shell, String kind, String id) {
        super(PersistenceId.of(kind, id), again());
        this.context = shell.context();
        this.timers = shell.timers();
        this.name = kind + " " + id;
    }

    /** The actor facilities that an entity needs. */
    public record Shell<M>(ActorContext<M> context, TimerScheduler<M> timers) {}

    /** Wraps the entity so that it restarts with backoff on failure. */
    protected static <M> Behavior<M> supervised(Function<Shell<M>, Behavior<M>> entity) {
        return Behaviors.<M>supervise(
                        Behaviors.setup(context ->
                                Behaviors.withTimers(
                                        timers -> entity.apply(new Shell<>(context, timers)))))
                .onFailure(again());
    }

    private static org.apache.pekko.actor.typed.BackoffSupervisorStrategy again() {
        return SupervisorStrategy.restartWithBackoff(
                Duration.ofMillis(100), Duration.ofSeconds(2), 0.2);
    }

    // ---- hooks for subclasses

    protected abstract Decision<E, A> decide(S state, I input);

    protected abstract S apply(S state, E event);

    protected abstract List<A> pending(S state);

    protected abstract void carryOut(A action);

    protected abstract Effect<Object, S> onMessage(S state, M message);

    /** Called after replay, before any message is handled. */
    protected void recovered(S state) {}

    /** Called with each new state once it is persisted. */
    protected void stored(S state) {}

    /** Formats a value for logging, omitting long parts that are available elsewhere. */
    protected String brief(Object value) {
        return value.toString();
    }

    /**
     * Called after events are persisted and their actions dispatched.
     *
     * @param took the time since processing of the input began
     */
    protected void sent(List<A> actions, Duration took) {}

    /** Called when this instance stops. Its successor replays the cluster log, on any node. */
    protected void stopping() {}

    /** Whether this input is too frequent to log when it is ignored. */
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
        return (state, event) -> event instanceof Asked ? state : apply(state, own(event));
    }

    @SuppressWarnings("unchecked") // An entity persists no other event type.
    private E own(Object event) {
        return (E) event;
    }

    @Override
    public final RetentionCriteria retentionCriteria() {
        return RetentionCriteria.snapshotEvery(SNAPSHOT_EVERY, 2);
    }

    @Override
    public final SignalHandler<S> signalHandler() {
        return newSignalHandlerBuilder()
                .onSignal(
                        RecoveryCompleted.class,
                        (state, _) -> {
                            context.getLog().info("{} recovered -> {}", name, brief(state));
                            stored(state);
                            recovered(state);
                            carryOutPending(state);
                        })
                .onSignal(PostStop.class, (_, _) -> stopping())
                .onSignal(PreRestart.class, (_, _) -> stopping())
                .build();
    }

    /**
     * Replays if another instance of this entity has persisted events, leaving this one stale.
     * Normally a rejected write triggers the replay, but an idle entity never writes and would
     * never notice.
     *
     * @param newest the sequence number of this entity's latest event that the node has read
     */
    protected final void replayIfBehind(long newest) {
        long own = lastSequenceNumber(context);
        if (newest > own) {
            throw new IllegalStateException(
                    "Entity %s is out of date and will replay: the cluster log has %d events, this instance has %d"
                            .formatted(persistenceId().id(), newest, own));
        }
    }

    protected final void carryOutPending(S state) {
        pending(state).forEach(this::carryOut);
    }

    /**
     * Processes a request and persists its author atomically with the resulting events.
     *
     * @param somebody the author; empty for Belay's own requests
     * @param request evaluated before this method returns
     */
    protected final Effect<Object, S> onBehalfOf(
            Optional<Asked> somebody, Supplier<Effect<Object, S>> request) {
        asked = somebody;
        try {
            return request.get();
        } finally {
            asked = Optional.empty();
        }
    }

    protected final Effect<Object, S> run(S state, I input) {
        return run(state, input, _ -> {});
    }

    protected final Effect<Object, S> run(S state, I input, Consumer<Reply<S>> answer) {
        var heard = TimeMark.now();
        return switch (decide(state, input)) {
            case Decision.Accepted<E, A>(var events, var actions) ->
                    store(
                            events,
                            actions,
                            heard,
                            after -> answer.accept(new Reply.Done<>(after)),
                            () -> log(state, input, events));
            case Decision.Ignored<E, A>(var why) -> {
                ignored(state, input, why);
                yield Effect().none().thenRun((S same) -> answer.accept(new Reply.Done<>(same)));
            }
            case Decision.Rejected<E, A>(var reason, var message) -> {
                rejected(input, message);
                yield Effect()
                        .none()
                        .thenRun(() -> answer.accept(new Reply.Refused<>(reason, message)));
            }
        };
    }

    /**
     * Processes several inputs and persists all their events in one write. Otherwise the last input
     * of a burst would wait for one write per earlier input.
     */
    protected final Effect<Object, S> runAll(S state, List<I> inputs) {
        var heard = TimeMark.now();
        var now = state;
        var events = new ArrayList<E>();
        var actions = new ArrayList<A>();
        var logging = new ArrayList<Runnable>();
        for (var input : inputs) {
            var before = now;
            switch (decide(before, input)) {
                case Decision.Accepted<E, A>(var more, var orders) -> {
                    for (var event : more) {
                        now = apply(now, event);
                    }
                    events.addAll(more);
                    actions.addAll(orders);
                    logging.add(() -> log(before, input, more));
                }
                case Decision.Ignored<E, A>(var why) -> ignored(before, input, why);
                case Decision.Rejected<E, A>(_, var message) -> rejected(input, message);
            }
        }
        return store(events, actions, heard, _ -> {}, () -> logging.forEach(Runnable::run));
    }

    /**
     * @param heard when processing of the input began
     * @param last runs after everything else, even on failure
     */
    private Effect<Object, S> store(
            List<E> events, List<A> actions, TimeMark heard, Consumer<S> then, Runnable last) {
        EffectFactories<Object, S> effects = Effect();
        var all = new ArrayList<Object>(events);
        if (!events.isEmpty()) {
            asked.ifPresent(all::addFirst);
        }
        var effect = all.isEmpty() ? effects.none() : effects.persist(all);
        return effect.thenRun((S after) -> {
            try {
                stored(after);
                actions.forEach(this::carryOut);
                sent(actions, heard.elapsed());
                then.accept(after);
            } finally {
                last.run();
            }
        });
    }

    private void ignored(S state, I input, String why) {
        if (!isRoutine(input)) {
            context.getLog().debug("{}: {} on {} -> ignored: {}", name, input, state, why);
        }
    }

    private void rejected(I input, String message) {
        context.getLog().info("{}: {} -> rejected: {}", name, brief(input), message);
    }

    /**
     * Runs after the actions are dispatched, so that logging does not delay them. The journal
     * itself logs events that it could not persist.
     */
    private void log(S before, I input, List<E> events) {
        if (!events.isEmpty()) {
            context.getLog()
                    .info(
                            "{}: {} in {} -> {}",
                            name,
                            brief(input),
                            brief(before),
                            events.stream().map(this::brief).toList());
        }
    }

    /**
     * Sends {@code message} to this entity after {@code delay}. Repeating the action does not reset
     * a running timer. The timer is monotonic and does not survive a restart.
     */
    protected final void once(A action, Duration delay, M message) {
        if (!timers.isTimerActive(action)) {
            timers.startSingleTimer(action, message, delay);
        }
    }
}
