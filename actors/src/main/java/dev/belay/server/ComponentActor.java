package dev.belay.server;

import dev.belay.decision.Component;
import dev.belay.decision.server.ComponentLife;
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

/**
 * Has one sensor look again and again, and tells how its parts are: first when it is known, then
 * when that changes. The sensor has a thread of its own, which may hang for as long as a part does.
 */
final class ComponentActor extends AbstractBehavior<ComponentActor.Message> {
    sealed interface Message {}

    private record Look() implements Message {}

    private record Seen(List<Component> components) implements Message {}

    private record Failed(Throwable why) implements Message {}

    private final Sensor sensor;
    private final Consumer<List<Component>> listener;
    private final ExecutorService thread;
    private ComponentLife life;
    private boolean told;
    private boolean looking;
    private boolean failing;

    /** Looks in a row without an answer. */
    private int unanswered;

    static Behavior<Message> create(
            Sensor sensor, Duration coolDown, Consumer<List<Component>> listener) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> {
                    timers.startTimerWithFixedDelay(new Look(), sensor.pause());
                    context.getSelf().tell(new Look());
                    return new ComponentActor(context, sensor, coolDown, listener);
                }));
    }

    private ComponentActor(
            ActorContext<Message> context,
            Sensor sensor,
            Duration coolDown,
            Consumer<List<Component>> listener) {
        super(context);
        context.setLoggerName(ComponentActor.class);
        this.sensor = sensor;
        this.life = ComponentLife.trusting(coolDown.dividedBy(sensor.pause())).seen(sensor.known());
        this.listener = listener;
        this.thread =
                Executors.newSingleThreadExecutor(
                        Thread.ofPlatform().daemon().name("sensor-" + sensor.name()).factory());
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onMessage(Look.class, _ -> look())
                .onMessage(Seen.class, seen -> seen(seen.components()))
                .onMessage(Failed.class, failed -> failed(failed.why()))
                .onSignal(PostStop.class, _ -> stopped())
                .build();
    }

    private Behavior<Message> look() {
        if (looking) {
            return unanswered();
        }
        looking = true;
        getContext()
                .pipeToSelf(
                        CompletableFuture.supplyAsync(sensor::look, thread),
                        (components, failure) ->
                                components == null ? new Failed(failure) : new Seen(components));
        return this;
    }

    private Behavior<Message> seen(List<Component> components) {
        looking = false;
        unanswered = 0;
        failing = false;
        return become(life.seen(components));
    }

    /** That hangs nobody, but nothing was seen. */
    private Behavior<Message> failed(Throwable why) {
        looking = false;
        unanswered = 0;
        if (!failing) {
            failing = true;
            getContext().getLog().warn("sensor {} failed", sensor.name(), why);
        }
        return unseen(1);
    }

    private Behavior<Message> unanswered() {
        unanswered++;
        return unseen(unanswered);
    }

    /** Of parts that nobody has seen yet there is nothing to tell, not even that there are none. */
    private Behavior<Message> unseen(int looks) {
        return !told && life.told().isEmpty() ? this : become(life.unanswered(looks));
    }

    private Behavior<Message> become(ComponentLife next) {
        var before = life.told();
        life = next;
        if (!told || !before.equals(life.told())) {
            told = true;
            listener.accept(life.told());
        }
        return this;
    }

    private Behavior<Message> stopped() {
        thread.shutdownNow();
        return this;
    }
}
