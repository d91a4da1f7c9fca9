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
 * Isolates this server from the other nodes for a drill, which is a deliberate test of failover.
 * The cluster then reacts as it would to any unresponsive server.
 *
 * <p>Only one server may be isolated at a time. The node that starts a drill first reserves the
 * target server, and then checks that no other server is reserved. If two nodes start drills
 * concurrently, the node that checks last finds the other node's reservation.
 */
public final class DrillActor extends AbstractBehavior<DrillActor.Message> {
    /** Other nodes use this name to address the actor by path. */
    public static final String ACTOR_NAME = "drills";

    /** Leaves ample time for the VMs to fail over and boot. */
    public static final Duration ISOLATION_DURATION = Duration.ofSeconds(60);

    /** A reservation expires if the isolation does not start within this time. */
    private static final Duration RESERVATION_TIMEOUT = Duration.ofSeconds(10);

    /** By this time, the packet filter rules that isolate the server have expired in the kernel. */
    private static final Duration CLEANUP_DELAY = ISOLATION_DURATION.plusSeconds(1);

    public sealed interface Message {}

    /** Checks whether this server can be isolated and, if so, briefly reserves it for the drill. */
    public record Prepare(ActorRef<DrillReply> replyTo) implements Message {}

    /** Checks that no drill is running or about to start on this server. */
    public record CheckIdle(ActorRef<DrillReply> replyTo) implements Message {}

    /** Starts the isolation. There is no reply, because an isolated server cannot send any. */
    public record Isolate() implements Message {}

    /**
     * The reply to a drill request.
     *
     * @param refusal the reason for refusing, or empty if the drill may proceed
     */
    public record DrillReply(Optional<String> refusal) {}

    private record PrerequisitesChecked(Prepare request, Optional<String> problem)
            implements Message {}

    private record CleanUp() implements Message {}

    private final TimerScheduler<Message> timers;
    private final NetworkIsolation isolation;

    private TimeMark reservedUntil = TimeMark.now();

    private boolean prerequisitesMet;

    public static Behavior<Message> create(NetworkIsolation isolation) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new DrillActor(context, timers, isolation)));
    }

    private DrillActor(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            NetworkIsolation isolation) {
        super(context);
        context.setLoggerName(DrillActor.class);
        this.timers = timers;
        this.isolation = isolation;
        // An earlier node process may have exited during a drill and left packet filter rules
        // behind.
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
                prerequisitesMet = false;
                reserveFor(RESERVATION_TIMEOUT);
                getContext()
                        .pipeToSelf(
                                isolation.findMissingPrerequisite(),
                                (problem, failure) ->
                                        new PrerequisitesChecked(
                                                request,
                                                problem == null
                                                        ? Optional.of(String.valueOf(failure))
                                                        : problem));
            }
            case PrerequisitesChecked(var request, var problem) -> {
                prerequisitesMet = problem.isEmpty();
                if (!prerequisitesMet) {
                    reserveFor(Duration.ZERO);
                }
                request.replyTo().tell(new DrillReply(problem));
            }
            case CheckIdle(var replyTo) ->
                    replyTo.tell(isReserved() ? busyRefusal() : new DrillReply(Optional.empty()));
            case Isolate() when prerequisitesMet && isReserved() -> isolate();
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
        prerequisitesMet = false;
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

    /** Replaces any pending cleanup timer, which would otherwise end a new drill too early. */
    private void scheduleCleanup() {
        timers.startSingleTimer(new CleanUp(), CLEANUP_DELAY);
    }

    /**
     * Removes the expired packet filter rules. A failure is harmless because expired rules drop no
     * packets.
     */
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

    private static DrillReply busyRefusal() {
        return new DrillReply(
                Optional.of(
                        "Another drill is in progress or about to start. Try again in a minute"));
    }
}
