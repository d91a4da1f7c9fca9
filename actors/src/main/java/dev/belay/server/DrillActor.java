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
    public static final Duration ISOLATION_DURATION = Duration.ofSeconds(60);

    /** A server that is ready, and is not cut off by then, is free again. */
    private static final Duration RESERVATION_TIMEOUT = Duration.ofSeconds(10);

    /** The kernel counts the time of a cut itself, and is done with it by then. */
    private static final Duration CLEANUP_DELAY = ISOLATION_DURATION.plusSeconds(1);

    public sealed interface Message {}

    /** May this server be cut off? If so, it takes no other drill for a moment. */
    public record Prepare(ActorRef<Consent> replyTo) implements Message {}

    /** Is there no drill of this server, nor one that is about to begin? */
    public record CheckIdle(ActorRef<Consent> replyTo) implements Message {}

    /** Now. There is no answer, as nobody would hear it. */
    public record Isolate() implements Message {}

    /**
     * @param refusal why not; empty: yes
     */
    public record Consent(Optional<String> refusal) {}

    private record PrerequisitesChecked(Prepare request, Optional<String> problem) implements Message {}

    private record CleanUp() implements Message {}

    private final TimerScheduler<Message> timers;
    private final NetworkIsolation isolation;

    /** Until when this server is kept for a drill. */
    private TimeMark reservedUntil = TimeMark.now();

    private boolean prepared;

    public static Behavior<Message> create(NetworkIsolation isolation) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new DrillActor(context, timers, isolation)));
    }

    private DrillActor(
            ActorContext<Message> context, TimerScheduler<Message> timers, NetworkIsolation isolation) {
        super(context);
        context.setLoggerName(DrillActor.class);
        this.timers = timers;
        this.isolation = isolation;
        // An earlier process may have ended while it was cut off.
        scheduleCleanup();
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Prepare(var replyTo) when isReserved() -> replyTo.tell(busyRefusal());
            case Prepare request -> {
                prepared = false;
                reserveFor(RESERVATION_TIMEOUT);
                getContext()
                        .pipeToSelf(
                                isolation.checkPrerequisites(),
                                (problem, failure) ->
                                        new PrerequisitesChecked(
                                                request,
                                                problem == null
                                                        ? Optional.of(String.valueOf(failure))
                                                        : problem));
            }
            case PrerequisitesChecked(var request, var problem) -> {
                prepared = problem.isEmpty();
                if (!prepared) {
                    reserveFor(Duration.ZERO);
                }
                request.replyTo().tell(new Consent(problem));
            }
            case CheckIdle(var replyTo) ->
                    replyTo.tell(isReserved() ? busyRefusal() : new Consent(Optional.empty()));
            case Isolate() when prepared && isReserved() -> isolate();
            case Isolate() ->
                    getContext()
                            .getLog()
                            .warn("drill: isolation request arrived too late and was ignored");
            case CleanUp() -> cleanUp();
        }
        return this;
    }

    private void isolate() {
        getContext()
                .getLog()
                .warn(
                        "drill: isolating this server from all other nodes for {} s",
                        ISOLATION_DURATION.toSeconds());
        prepared = false;
        reserveFor(ISOLATION_DURATION);
        scheduleCleanup();
        var log = getContext().getLog();
        isolation
                .isolate(ISOLATION_DURATION)
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        log.error("drill: could not isolate this server", failure);
                    }
                });
    }

    /** A later call takes the place of an earlier one, which would end a new drill too early. */
    private void scheduleCleanup() {
        timers.startSingleTimer(new CleanUp(), CLEANUP_DELAY);
    }

    /** What is left drops nothing any more. */
    private void cleanUp() {
        var log = getContext().getLog();
        isolation
                .cleanUp()
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        log.info(
                                "drill: could not remove expired packet filter rules: {}",
                                failure.toString());
                    }
                });
    }

    private boolean isReserved() {
        return !reservedUntil.hasPassed();
    }

    private void reserveFor(Duration duration) {
        reservedUntil = TimeMark.after(duration);
    }

    private static Consent busyRefusal() {
        return new Consent(
                Optional.of(
                        "Another drill is in progress or about to start. Try again in a minute"));
    }
}
