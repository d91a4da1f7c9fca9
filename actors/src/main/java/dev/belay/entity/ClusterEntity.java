package dev.belay.entity;

import dev.belay.model.WireName;
import dev.belay.decision.Decision;
import dev.belay.decision.access.RequestAudited;
import dev.belay.decision.cluster.ClusterAction;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.DisarmPeriod;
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
 * Runs {@link ClusterStateMachine}, once in the cluster, on any voter. A monotonic timer counts the time of
 * a disarming. When the entity moves, the new node goes on with what it has counted itself since it
 * heard of the disarming. Only if no process is left that has counted does it go by its wall clock,
 * within the bounds of {@code Disarming.left}.
 */
public final class ClusterEntity
        extends StateMachineEntity<
                ClusterEntity.Message, ClusterInput, ClusterEvent, ClusterState, ClusterAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "cluster");

    /** There is one cluster. */
    public static final String ID = "cluster";

    public sealed interface Message permits Request, AuditedRequest, ProposeLeaseTerms, TimerFired, SingletonEntity.Request {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ClusterInput.Request input, ActorRef<Reply<ClusterState>> replyTo)
            implements Message {}

    /** The same, with who made it. */
    public record AuditedRequest(@WireName("by") RequestAudited audit, Request request) implements Message {}

    /** From a server's entity: with these terms its node asks to be admitted. */
    public record ProposeLeaseTerms(LeaseTerms terms, @WireName("change") boolean replaceExisting, ActorRef<LeaseTermsAgreed> replyTo)
            implements Message {}

    /** The cluster's terms. */
    public record LeaseTermsAgreed(LeaseTerms terms) {}

    /** An input that this entity sends to itself when a time is over. */
    record TimerFired(ClusterInput input) implements Message {}

    /** A process that has just started hears within this time what the others have counted. */
    private static final Duration COUNTDOWN_SYNC_TIME = Duration.ofSeconds(10);

    private static final Duration EXPIRY_TOLERANCE = Duration.ofSeconds(1);

    private final LongFunction<Optional<Duration>> remainingDisarmTime;

    /**
     * @param remainingDisarmTime what is left of the disarming of this number, as this node has counted; empty:
     *     it does not know
     */
    public static Behavior<Message> create(String id, LongFunction<Optional<Duration>> remainingDisarmTime) {
        return supervised(entityContext -> new ClusterEntity(entityContext, id, remainingDisarmTime));
    }

    private ClusterEntity(
            EntityContext<Message> entityContext, String id, LongFunction<Optional<Duration>> remainingDisarmTime) {
        super(entityContext, "cluster", id);
        this.remainingDisarmTime = remainingDisarmTime;
    }

    @Override
    public ClusterState emptyState() {
        return ClusterState.INITIAL;
    }

    @Override
    protected ClusterState apply(ClusterState state, ClusterEvent event) {
        return ClusterStateMachine.apply(state, event);
    }

    @Override
    protected List<ClusterAction> pendingActions(ClusterState state) {
        return ClusterStateMachine.pendingActions(state);
    }

    @Override
    protected Decision<ClusterEvent, ClusterAction> decide(ClusterState state, ClusterInput input) {
        return ClusterStateMachine.decide(state, Instant.now(), input);
    }

    @Override
    protected Effect<Object, ClusterState> onMessage(ClusterState state, Message message) {
        return switch (message) {
            case Request(var input, var replyTo) -> process(state, input, replyTo::tell);
            case AuditedRequest(var audit, var request) ->
                    onBehalfOf(Optional.of(audit), () -> onMessage(state, request));
            case ProposeLeaseTerms(var leaseTerms, var replaceExisting, var replyTo) ->
                    process(
                            state,
                            new ClusterInput.ProposeLeaseTerms(leaseTerms, replaceExisting),
                            reply -> {
                                if (reply instanceof Reply.Done<ClusterState>(var newState)) {
                                    newState.leaseTerms().map(LeaseTermsAgreed::new).ifPresent(replyTo::tell);
                                }
                            });
            case TimerFired(ClusterInput.DisarmExpired(var disarmNumber))
                    when state instanceof ClusterState.Disarmed disarmed
                            && disarmed.disarmCount() == disarmNumber
                            && remainingDisarmTime.apply(disarmNumber)
                                    .filter(remaining -> remaining.compareTo(EXPIRY_TOLERANCE) > 0)
                                    .isPresent() -> {
                // This node has heard meanwhile that more time is left, and waits for the rest.
                dispatchPending(state);
                yield Effect().none();
            }
            case TimerFired(var input) -> process(state, input);
            case SingletonEntity.Request<?, ?> _ -> Effect().unhandled();
        };
    }

    @Override
    protected void dispatch(ClusterAction action) {
        switch (action) {
            case ClusterAction.ScheduleRearm(var disarmNumber, var period) ->
                    scheduleOnce(
                            action,
                            remainingDisarmTime.apply(disarmNumber).orElseGet(() -> remainingByWallClock(period)),
                            new TimerFired(new ClusterInput.DisarmExpired(disarmNumber)));
        }
    }

    /**
     * What is left by this node's wall clock, but always enough to hear from nodes that have
     * counted.
     */
    private static Duration remainingByWallClock(DisarmPeriod period) {
        var remaining = period.remaining(Instant.now());
        var minimum = period.duration().compareTo(COUNTDOWN_SYNC_TIME) < 0 ? period.duration() : COUNTDOWN_SYNC_TIME;
        return remaining.compareTo(minimum) > 0 ? remaining : minimum;
    }
}
