package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AccessLife;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/** Runs {@link AccessLife}, once in the cluster, on any voter. */
public final class AccessEntity
        extends DecidingEntity<AccessEntity.Plea, AccessInput, AccessEvent, Accounts, Void> {
    public static final EntityTypeKey<Plea> KEY = EntityTypeKey.create(Plea.class, "access");

    /** There is one list of accounts. Its events are the cluster's. */
    public static final String ID = "accounts";

    /** Somebody's request; the sender waits for the outcome. */
    public record Plea(AccessInput input, Asked by, ActorRef<Reply<Accounts>> replyTo) {}

    public static Behavior<Plea> create(String id) {
        return supervised(shell -> new AccessEntity(shell, id));
    }

    private AccessEntity(Shell<Plea> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public Accounts emptyState() {
        return Accounts.NEW;
    }

    @Override
    protected Accounts apply(Accounts accounts, AccessEvent event) {
        return AccessLife.apply(accounts, event);
    }

    @Override
    protected List<Void> pending(Accounts accounts) {
        return List.of();
    }

    @Override
    protected Decision<AccessEvent, Void> decide(Accounts accounts, AccessInput input) {
        return AccessLife.decide(accounts, Instant.now(), input);
    }

    @Override
    protected Effect<Object, Accounts> onMessage(Accounts accounts, Plea plea) {
        return onBehalfOf(
                Optional.of(plea.by()), () -> run(accounts, plea.input(), plea.replyTo()::tell));
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }

    /** All accounts in each line of the log would be too long. */
    @Override
    protected String brief(Object value) {
        return value instanceof Accounts accounts
                ? "accounts after %d changes".formatted(accounts.changes())
                : value.toString();
    }
}
