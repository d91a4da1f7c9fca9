package dev.belay.server;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Lets this server be cut off for a drill, and sees to it that only one is at a time. Whoever wants
 * a drill first has the server get ready, then asks all others whether they are free. So of two who
 * want one at the same moment, at least one hears of the other.
 *
 * <p>The cut is all that differs from an ordinary day. What follows from it, leases, leashes and
 * the journal decide, as for any server that falls silent.
 */
public final class DrillActor extends AbstractBehavior<DrillActor.Message> {
    /** Child of the guardian, so that any node can address it without a registry. */
    public static final String ACTOR_NAME = "drills";

    /** Several times as long as a failover with a boot takes. */
    public static final Duration LENGTH = Duration.ofSeconds(60);

    /** A server that is ready, and is not cut off by then, is free again. */
    private static final Duration READY = Duration.ofSeconds(10);

    /** The kernel counts the time of a cut itself, and is done with it by then. */
    private static final Duration SETTLED = LENGTH.plusSeconds(1);

    public sealed interface Message {}

    /** May this server be cut off? If so, it takes no other drill for a moment. */
    public record GetReady(ActorRef<Consent> replyTo) implements Message {}

    /** Is there no drill of this server, nor one that is about to begin? */
    public record AskFree(ActorRef<Consent> replyTo) implements Message {}

    /** Now. There is no answer, as nobody would hear it. */
    public record CutOff() implements Message {}

    /**
     * @param refusal why not; empty: yes
     */
    public record Consent(Optional<String> refusal) {}

    private record Checked(GetReady asked, Optional<String> obstacle) implements Message {}

    private record Tidy() implements Message {}

    private final TimerScheduler<Message> timers;
    private final Isolation isolation;

    /** Until when this server is kept for a drill. */
    private TimeMark busyUntil = TimeMark.now();

    private boolean isReady;

    public static Behavior<Message> create(Isolation isolation) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new DrillActor(context, timers, isolation)));
    }

    private DrillActor(
            ActorContext<Message> context, TimerScheduler<Message> timers, Isolation isolation) {
        super(context);
        context.setLoggerName(DrillActor.class);
        this.timers = timers;
        this.isolation = isolation;
        // An earlier process may have ended while it was cut off.
        tidyLater();
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case GetReady(var replyTo) when isBusy() -> replyTo.tell(busy());
            case GetReady asked -> {
                isReady = false;
                keepFor(READY);
                getContext()
                        .pipeToSelf(
                                isolation.obstacle(),
                                (obstacle, failure) ->
                                        new Checked(
                                                asked,
                                                obstacle == null
                                                        ? Optional.of(String.valueOf(failure))
                                                        : obstacle));
            }
            case Checked(var asked, var obstacle) -> {
                isReady = obstacle.isEmpty();
                if (!isReady) {
                    keepFor(Duration.ZERO);
                }
                asked.replyTo().tell(new Consent(obstacle));
            }
            case AskFree(var replyTo) ->
                    replyTo.tell(isBusy() ? busy() : new Consent(Optional.empty()));
            case CutOff() when isReady && isBusy() -> cutOff();
            case CutOff() ->
                    getContext()
                            .getLog()
                            .warn("drill: isolation request arrived too late and was ignored");
            case Tidy() -> tidy();
        }
        return this;
    }

    private void cutOff() {
        getContext()
                .getLog()
                .warn(
                        "drill: isolating this server from all other nodes for {} s",
                        LENGTH.toSeconds());
        isReady = false;
        keepFor(LENGTH);
        tidyLater();
        var log = getContext().getLog();
        isolation
                .cutOff(LENGTH)
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        log.error("drill: could not isolate this server", failure);
                    }
                });
    }

    /** A later call takes the place of an earlier one, which would end a new drill too early. */
    private void tidyLater() {
        timers.startSingleTimer(new Tidy(), SETTLED);
    }

    /** What is left drops nothing any more. */
    private void tidy() {
        var log = getContext().getLog();
        isolation
                .tidy()
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        log.info(
                                "drill: could not remove expired packet filter rules: {}",
                                failure.toString());
                    }
                });
    }

    private boolean isBusy() {
        return !busyUntil.hasPassed();
    }

    private void keepFor(Duration time) {
        busyUntil = TimeMark.after(time);
    }

    private static Consent busy() {
        return new Consent(
                Optional.of(
                        "Another drill is in progress or about to start. Try again in a minute"));
    }
}
