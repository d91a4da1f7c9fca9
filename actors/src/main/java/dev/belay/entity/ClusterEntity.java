package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.cluster.ClusterAction;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.Disarming;
import dev.belay.model.LeaseTerms;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * Runs {@link ClusterLife}, once in the cluster, on any voter. A monotonic timer counts the time of
 * a disarming. When the entity moves, the new node goes on with what it has counted itself since it
 * heard of the disarming. Only if no process is left that has counted does it go by its wall clock,
 * within the bounds of {@code Disarming.left}.
 */
public final class ClusterEntity
        extends DecidingEntity<
                ClusterEntity.Message, ClusterInput, ClusterEvent, ClusterState, ClusterAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "cluster");

    /** There is one cluster. */
    public static final String ID = "cluster";

    public sealed interface Message permits Request, Signed, Offer, Told, SingletonEntity.Request {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ClusterInput.Request input, ActorRef<Reply<ClusterState>> replyTo)
            implements Message {}

    /** The same, with who made it. */
    public record Signed(Asked by, Request request) implements Message {}

    /** From a server's entity: with these terms its node asks to be admitted. */
    public record Offer(LeaseTerms terms, boolean change, ActorRef<Agreed> replyTo)
            implements Message {}

    /** The cluster's terms. */
    public record Agreed(LeaseTerms terms) {}

    /** An input that this entity sends to itself when a time is over. */
    record Told(ClusterInput input) implements Message {}

    /** A process that has just started hears within this time what the others have counted. */
    private static final Duration UNTIL_TOLD = Duration.ofSeconds(10);

    private static final Duration MOMENT = Duration.ofSeconds(1);

    private final LongFunction<Optional<Duration>> counted;

    /**
     * @param counted what is left of the disarming of this number, as this node has counted; empty:
     *     it does not know
     */
    public static Behavior<Message> create(String id, LongFunction<Optional<Duration>> counted) {
        return supervised(shell -> new ClusterEntity(shell, id, counted));
    }

    private ClusterEntity(
            Shell<Message> shell, String id, LongFunction<Optional<Duration>> counted) {
        super(shell, "cluster", id);
        this.counted = counted;
    }

    @Override
    public ClusterState emptyState() {
        return ClusterState.NEW;
    }

    @Override
    protected ClusterState apply(ClusterState state, ClusterEvent event) {
        return ClusterLife.apply(state, event);
    }

    @Override
    protected List<ClusterAction> pending(ClusterState state) {
        return ClusterLife.pending(state);
    }

    @Override
    protected Decision<ClusterEvent, ClusterAction> decide(ClusterState state, ClusterInput input) {
        return ClusterLife.decide(state, Instant.now(), input);
    }

    @Override
    protected Effect<Object, ClusterState> onMessage(ClusterState state, Message message) {
        return switch (message) {
            case Request(var input, var replyTo) -> run(state, input, replyTo::tell);
            case Signed(var by, var request) ->
                    onBehalfOf(Optional.of(by), () -> onMessage(state, request));
            case Offer(var terms, var change, var replyTo) ->
                    run(
                            state,
                            new ClusterInput.OfferTerms(terms, change),
                            reply -> {
                                if (reply instanceof Reply.Done<ClusterState>(var after)) {
                                    after.terms().map(Agreed::new).ifPresent(replyTo::tell);
                                }
                            });
            case Told(ClusterInput.TimeOver(var number))
                    when state instanceof ClusterState.Disarmed now
                            && now.number() == number
                            && counted.apply(number)
                                    .filter(left -> left.compareTo(MOMENT) > 0)
                                    .isPresent() -> {
                // This node has heard meanwhile that more time is left, and waits for the rest.
                carryOutPending(state);
                yield Effect().none();
            }
            case Told(var input) -> run(state, input);
            case SingletonEntity.Request<?, ?> _ -> Effect().unhandled();
        };
    }

    @Override
    protected void carryOut(ClusterAction action) {
        switch (action) {
            case ClusterAction.AwaitEnd(var number, var disarming) ->
                    once(
                            action,
                            counted.apply(number).orElseGet(() -> left(disarming)),
                            new Told(new ClusterInput.TimeOver(number)));
        }
    }

    /**
     * What is left by this node's wall clock, but always enough to hear from nodes that have
     * counted.
     */
    private static Duration left(Disarming disarming) {
        var left = disarming.left(Instant.now());
        var least = disarming.length().compareTo(UNTIL_TOLD) < 0 ? disarming.length() : UNTIL_TOLD;
        return left.compareTo(least) > 0 ? left : least;
    }
}
