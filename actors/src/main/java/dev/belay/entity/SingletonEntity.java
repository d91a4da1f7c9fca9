package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.Singleton;
import dev.belay.decision.access.AuditRecord;
import dev.belay.entity.ClusterEntity.Message;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * The event-sourced actor for a {@link Singleton}, which is a piece of cluster-wide state. The
 * actor can run on any voting node.
 */
public final class SingletonEntity<I, E, S> extends StateMachineEntity<Message, I, E, S, Void> {
    /**
     * A request whose outcome is sent to {@code replyTo}.
     *
     * @param audit identifies the requester; empty for Belay's internal requests
     */
    public record Request<I, S>(
            I input, @WireName("by") Optional<AuditRecord> audit, ActorRef<Reply<S>> replyTo)
            implements Message {}

    private final Singleton<I, E, S> singleton;

    private SingletonEntity(EntityContext<Message> entityContext, Singleton<I, E, S> singleton) {
        super(entityContext, "cluster", singleton.id());
        this.singleton = singleton;
    }

    public static <I, E, S> Behavior<Message> create(Singleton<I, E, S> singleton) {
        return supervised(entityContext -> new SingletonEntity<>(entityContext, singleton));
    }

    public static EntityTypeKey<Message> typeKey(String shardRegionName) {
        return EntityTypeKey.create(Message.class, shardRegionName);
    }

    @Override
    public S emptyState() {
        return singleton.emptyState();
    }

    @Override
    protected S apply(S state, E event) {
        return singleton.eventHandler().apply(state, event);
    }

    @Override
    protected List<Void> pendingActions(S state) {
        return List.of();
    }

    @Override
    protected Decision<E, Void> decide(S state, I input) {
        return singleton.rules().decide(state, Instant.now(), input);
    }

    @Override
    @SuppressWarnings(
            "unchecked") // Senders create requests through this entity's Singleton, which has the
    // same type arguments.
    protected Effect<Object, S> onMessage(S state, Message message) {
        if (!(message instanceof Request<?, ?>)) {
            return Effect().unhandled();
        }
        var request = (Request<I, S>) message;
        return runWithAudit(
                request.audit(), () -> process(state, request.input(), request.replyTo()::tell));
    }

    @Override
    protected void dispatch(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }

    @Override
    @SuppressWarnings("unchecked") // The cast is guarded by isInstance.
    protected String summarize(Object value) {
        return singleton.emptyState().getClass().isInstance(value)
                ? singleton.summarizer().apply((S) value)
                : value.toString();
    }
}
