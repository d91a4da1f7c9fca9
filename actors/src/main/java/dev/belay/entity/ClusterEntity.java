package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterAction;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.model.LeaseTerms;
import dev.belay.model.WireName;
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
 * The event-sourced actor for cluster-wide state. It executes {@link ClusterStateMachine}. There is
 * a single instance, which can run on any voting node.
 *
 * <p>An operator can disarm the cluster, which suspends automatic failover for a limited time.
 * These disarm periods are numbered consecutively. Every node counts the current period down on its
 * monotonic clock, and a newly started node obtains the countdown from the others. This entity ends
 * the period when the local node's countdown expires. If no countdown is available, the entity uses
 * the wall clock. A wrong wall clock cannot make the period endless (see {@link
 * DisarmPeriod#remaining}).
 */
public final class ClusterEntity
        extends StateMachineEntity<
                ClusterEntity.Message, ClusterInput, ClusterEvent, ClusterState, ClusterAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "cluster");

    public static final String ID = "cluster";

    public sealed interface Message
            permits Request,
                    AuditedRequest,
                    ProposeLeaseTerms,
                    TimerFired,
                    SingletonEntity.Request {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ClusterInput.Request input, ActorRef<Reply<ClusterState>> replyTo)
            implements Message {}

    public record AuditedRequest(@WireName("by") AuditRecord audit, Request request)
            implements Message {}

    /**
     * Proposes lease timing settings. A server's entity sends this message when the server requests
     * admission to the cluster.
     *
     * @param replaceExisting whether the proposal should replace the cluster's existing lease terms
     */
    public record ProposeLeaseTerms(
            LeaseTerms terms,
            @WireName("change") boolean replaceExisting,
            ActorRef<LeaseTermsAgreed> replyTo)
            implements Message {}

    /** Replies with the lease terms that are in effect for the cluster. */
    public record LeaseTermsAgreed(LeaseTerms terms) {}

    /** An input that this entity has scheduled for itself. */
    record TimerFired(ClusterInput input) implements Message {}

    /**
     * The maximum time that a newly started process needs to obtain the countdown from other nodes.
     */
    private static final Duration COUNTDOWN_SYNC_TIME = Duration.ofSeconds(10);

    private static final Duration EXPIRY_TOLERANCE = Duration.ofSeconds(1);

    private final LongFunction<Optional<Duration>> remainingDisarmTime;

    /**
     * Creates the entity's behavior.
     *
     * @param remainingDisarmTime returns the time left on this node's countdown for the disarm
     *     period with the given number, or empty if unknown
     */
    public static Behavior<Message> create(
            String id, LongFunction<Optional<Duration>> remainingDisarmTime) {
        return supervised(
                entityContext -> new ClusterEntity(entityContext, id, remainingDisarmTime));
    }

    private ClusterEntity(
            EntityContext<Message> entityContext,
            String id,
            LongFunction<Optional<Duration>> remainingDisarmTime) {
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
                    runWithAudit(Optional.of(audit), () -> onMessage(state, request));
            case ProposeLeaseTerms(var leaseTerms, var replaceExisting, var replyTo) ->
                    process(
                            state,
                            new ClusterInput.ProposeLeaseTerms(leaseTerms, replaceExisting),
                            reply -> {
                                if (reply instanceof Reply.Done<ClusterState>(var newState)) {
                                    newState.leaseTerms()
                                            .map(LeaseTermsAgreed::new)
                                            .ifPresent(replyTo::tell);
                                }
                            });
            case TimerFired(ClusterInput.DisarmExpired(var periodNumber))
                    when state instanceof ClusterState.FailoverDisabled disarmed
                            && disarmed.disarmCount() == periodNumber
                            && remainingDisarmTime
                                    .apply(periodNumber)
                                    .filter(remaining -> remaining.compareTo(EXPIRY_TOLERANCE) > 0)
                                    .isPresent() -> {
                // After the timer was set, this node received a countdown with more time left.
                // Reschedule the timer.
                dispatchPendingActions(state);
                yield Effect().none();
            }
            case TimerFired(var input) -> process(state, input);
            case SingletonEntity.Request<?, ?> _ -> Effect().unhandled();
        };
    }

    @Override
    protected void dispatch(ClusterAction action) {
        switch (action) {
            case ClusterAction.ScheduleRearm(var periodNumber, var period) ->
                    scheduleOnce(
                            action,
                            remainingDisarmTime
                                    .apply(periodNumber)
                                    .orElseGet(() -> remainingByWallClock(period)),
                            new TimerFired(new ClusterInput.DisarmExpired(periodNumber)));
        }
    }

    /**
     * Returns the remaining time according to this node's wall clock. A very short result is raised
     * to a minimum, so that this node has time to obtain the countdown from other nodes.
     */
    private static Duration remainingByWallClock(DisarmPeriod period) {
        var remaining = period.remaining(Instant.now());
        var minimum =
                period.duration().compareTo(COUNTDOWN_SYNC_TIME) < 0
                        ? period.duration()
                        : COUNTDOWN_SYNC_TIME;
        return remaining.compareTo(minimum) > 0 ? remaining : minimum;
    }
}
