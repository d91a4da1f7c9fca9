package dev.belay.server;

import dev.belay.decision.Component;
import dev.belay.decision.server.ComponentStateMachine;
import dev.belay.os.Threads;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Polls a {@link Sensor} that monitors server components, such as disks or uplinks. The actor
 * reports their state initially and on every change. The sensor runs on a dedicated thread, because
 * it may block for as long as a component hangs.
 */
final class ComponentActor extends AbstractBehavior<ComponentActor.Message> {
    sealed interface Message {}

    private record Poll() implements Message {}

    private record Changed() implements Message {}

    private record PollSucceeded(List<Component> components) implements Message {}

    private record PollFailed(Throwable cause) implements Message {}

    private static final Duration RESTING_INTERVAL = Duration.ofSeconds(5);

    private final TimerScheduler<Message> timers;
    private final boolean reportsChanges;
    private final Sensor sensor;
    private final Consumer<List<Component>> listener;
    private final ExecutorService executor;
    private ComponentStateMachine stateMachine;
    private boolean hasReported;
    private boolean isResting;
    private boolean hasUnreadChange;
    private boolean pollInProgress;
    private boolean lastPollFailed;

    /** The number of poll intervals for which the current poll has been hanging. */
    private int missedPolls;

    static Behavior<Message> create(
            Sensor sensor, Duration maxRecoveryTime, Consumer<List<Component>> listener) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> {
                    timers.startTimerWithFixedDelay(new Poll(), sensor.pollInterval());
                    context.getSelf().tell(new Poll());
                    return new ComponentActor(context, timers, sensor, maxRecoveryTime, listener);
                }));
    }

    private ComponentActor(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            Sensor sensor,
            Duration maxRecoveryTime,
            Consumer<List<Component>> listener) {
        super(context);
        context.setLoggerName(ComponentActor.class);
        this.sensor = sensor;
        this.timers = timers;
        var self = context.getSelf();
        this.reportsChanges = sensor.notifyOnChange(() -> self.tell(new Changed()));
        this.stateMachine =
                ComponentStateMachine.of(sensor.pollInterval(), maxRecoveryTime)
                        .onReadings(sensor.knownComponents());
        this.listener = listener;
        this.executor =
                Executors.newSingleThreadExecutor(
                        Threads.daemon("sensor-" + sensor.name()).factory());
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onMessage(Poll.class, _ -> poll())
                .onMessage(Changed.class, _ -> onChanged())
                .onMessage(PollSucceeded.class, result -> onPollSucceeded(result.components()))
                .onMessage(PollFailed.class, failure -> onPollFailed(failure.cause()))
                .onSignal(PostStop.class, _ -> onStop())
                .build();
    }

    private Behavior<Message> onChanged() {
        hasUnreadChange = true;
        adjustInterval();
        return this;
    }

    private void adjustInterval() {
        boolean canRest = reportsChanges && !hasUnreadChange && stateMachine.isSettled();
        if (canRest != isResting) {
            isResting = canRest;
            var interval = canRest ? RESTING_INTERVAL : sensor.pollInterval();
            timers.startTimerWithFixedDelay(new Poll(), interval.dividedBy(2), interval);
        }
    }

    private Behavior<Message> poll() {
        if (pollInProgress) {
            return onPollOverdue();
        }
        pollInProgress = true;
        hasUnreadChange = false;
        getContext()
                .pipeToSelf(
                        CompletableFuture.supplyAsync(sensor::poll, executor),
                        (components, failure) ->
                                components == null
                                        ? new PollFailed(failure)
                                        : new PollSucceeded(components));
        return this;
    }

    private Behavior<Message> onPollSucceeded(List<Component> components) {
        pollInProgress = false;
        missedPolls = 0;
        lastPollFailed = false;
        return transitionTo(stateMachine.onReadings(components));
    }

    /**
     * Treats an exception as a single missed poll, even if earlier polls also threw. Missed polls
     * add up only while a poll hangs.
     */
    private Behavior<Message> onPollFailed(Throwable cause) {
        pollInProgress = false;
        missedPolls = 0;
        if (!lastPollFailed) {
            lastPollFailed = true;
            getContext().getLog().warn("sensor {} failed", sensor.name(), cause);
        }
        return onMissedPolls(1);
    }

    private Behavior<Message> onPollOverdue() {
        missedPolls++;
        return onMissedPolls(missedPolls);
    }

    /**
     * Withholds the first report while no component is known, because an empty list would mean that
     * no components exist.
     */
    private Behavior<Message> onMissedPolls(int count) {
        return !hasReported && stateMachine.reportedComponents().isEmpty()
                ? this
                : transitionTo(stateMachine.onSensorTimeout(count));
    }

    private Behavior<Message> transitionTo(ComponentStateMachine next) {
        var previousComponents = stateMachine.reportedComponents();
        stateMachine = next;
        adjustInterval();
        if (!hasReported || !previousComponents.equals(stateMachine.reportedComponents())) {
            hasReported = true;
            listener.accept(stateMachine.reportedComponents());
        }
        return this;
    }

    private Behavior<Message> onStop() {
        executor.shutdownNow();
        return this;
    }
}
