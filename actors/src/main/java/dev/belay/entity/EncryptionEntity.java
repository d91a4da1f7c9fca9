package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionLife;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * Runs {@link EncryptionLife}, once in the cluster, on any voter: beside the {@link ClusterEntity},
 * as one more kind of entities would cost each node something.
 */
public final class EncryptionEntity
        extends DecidingEntity<
                ClusterEntity.Message, EncryptionInput, EncryptionEvent, Encryption, Void> {
    /** There is one for all nodes. Its events are the cluster's. */
    public static final String ID = "encryption";

    /**
     * The sender waits for the outcome.
     *
     * @param by who asked for it; empty: a node tells of itself
     */
    public record Say(
            EncryptionInput input, Optional<Asked> by, ActorRef<Reply<Encryption>> replyTo)
            implements ClusterEntity.Message {}

    public static Behavior<ClusterEntity.Message> create(String id) {
        return supervised(shell -> new EncryptionEntity(shell, id));
    }

    private EncryptionEntity(Shell<ClusterEntity.Message> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public Encryption emptyState() {
        return Encryption.NEW;
    }

    @Override
    protected Encryption apply(Encryption state, EncryptionEvent event) {
        return EncryptionLife.apply(state, event);
    }

    @Override
    protected List<Void> pending(Encryption state) {
        return List.of();
    }

    @Override
    protected Decision<EncryptionEvent, Void> decide(Encryption state, EncryptionInput input) {
        return EncryptionLife.decide(state, Instant.now(), input);
    }

    @Override
    protected Effect<Object, Encryption> onMessage(
            Encryption state, ClusterEntity.Message message) {
        return message instanceof Say(var input, var by, var replyTo)
                ? onBehalfOf(by, () -> run(state, input, replyTo::tell))
                : Effect().unhandled();
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }
}
