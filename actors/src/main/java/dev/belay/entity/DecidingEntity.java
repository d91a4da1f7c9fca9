package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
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
 * Runs a pure core: stores the events that it decides, then hands its actions out. No rule lives
 * here. What survives a crash is the journal; whatever was on its way is sent again from the state.
 * A write that fails or is refused stops the entity, and it replays.
 *
 * @param <M> messages
 * @param <I> inputs of the core
 * @param <E> its events
 * @param <S> its states
 * @param <A> its actions
 */
public abstract class DecidingEntity<M, I, E, S, A> extends EventSourcedBehavior<M, Object, S> {
    private static final int SNAPSHOT_EVERY = 200;

    private final ActorContext<M> context;
    private final TimerScheduler<M> timers;
    private final String name;

    /** Who made the request that is taken up now; empty: nobody did. */
    private Optional<Asked> asked = Optional.empty();

    /**
     * @param kind of entity, and the first part of its persistence id
     */
    protected DecidingEntity(Shell<M> shell, String kind, String id) {
        super(PersistenceId.of(kind, id), again());
        this.context = shell.context();
        this.timers = shell.timers();
        this.name = kind + " " + id;
    }

    /** What an entity gets from where it runs. */
    public record Shell<M>(ActorContext<M> context, TimerScheduler<M> timers) {}

    /** The entity, restarted with pauses whenever it fails. */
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

    // ---- what the core and its surroundings say

    protected abstract Decision<E, A> decide(S state, I input);

    protected abstract S apply(S state, E event);

    protected abstract List<A> pending(S state);

    protected abstract void carryOut(A action);

    protected abstract Effect<Object, S> onMessage(S state, M message);

    /** Called when the entity has replayed its history, before anything else happens. */
    protected void recovered(S state) {}

    /** Called with each new state, as soon as it is stored. */
    protected void stored(S state) {}

    /**
     * A value as it stands in the log, for people: without parts that are long and stand elsewhere.
     */
    protected String brief(Object value) {
        return value.toString();
    }

    /**
     * Called when actions were handed out whose events are stored.
     *
     * @param took how long it took since their input was taken up
     */
    protected void sent(List<A> actions, Duration took) {}

    /** Called when this instance ends: another one begins from the journal, here or elsewhere. */
    protected void stopping() {}

    /** Whether this input is so frequent that the log leaves it out when nothing comes of it. */
    protected boolean isRoutine(I input) {
        return false;
    }

    // ---- the same for all

    @Override
    public final CommandHandler<M, Object, S> commandHandler() {
        return this::onMessage;
    }

    @Override
    public final EventHandler<S, Object> eventHandler() {
        return (state, event) -> event instanceof Asked ? state : apply(state, own(event));
    }

    @SuppressWarnings("unchecked") // An entity stores nothing else.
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
     * Replays if another instance of this entity has stored something, as this one is out of date
     * then. Mostly its next write would be refused, and it would replay for that; but one that
     * waits for nothing would never write, and never know.
     *
     * @param newest event of this entity that the node has read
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
     * Takes up a request, and stores who made it in one go with the events that come of it.
     *
     * @param somebody empty: Belay itself made it
     * @param request is taken up before this returns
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
        long heard = System.nanoTime();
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
     * Takes up several inputs, and stores all that they bring about in one go. Otherwise the last
     * of many that come at once would wait for a write of each of the others.
     */
    protected final Effect<Object, S> runAll(S state, List<I> inputs) {
        long heard = System.nanoTime();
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
     * @param heard when the input was taken up, on System.nanoTime
     * @param last runs after all else, even if that fails
     */
    private Effect<Object, S> store(
            List<E> events, List<A> actions, long heard, Consumer<S> then, Runnable last) {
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
                sent(actions, Duration.ofNanos(System.nanoTime() - heard));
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
     * Called when all is under way, as somebody may wait for that. The journal logs events that it
     * could not store.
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
     * Sends {@code message} to itself after {@code delay}. Repeats of the same action while its
     * timer runs do not set the timer back. The timer is monotonic, and gone with the process.
     */
    protected final void once(A action, Duration delay, M message) {
        if (!timers.isTimerActive(action)) {
            timers.startSingleTimer(action, message, delay);
        }
    }
}
