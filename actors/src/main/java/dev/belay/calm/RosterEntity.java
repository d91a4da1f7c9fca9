package dev.belay.calm;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.cluster.Roster;
import dev.belay.decision.cluster.RosterEvent;
import dev.belay.decision.cluster.RosterInput;
import dev.belay.decision.cluster.RosterLife;
import dev.belay.entity.DecidingEntity;
import dev.belay.entity.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/** Runs {@link RosterLife}, once in the cluster, on any voter. */
public final class RosterEntity
        extends DecidingEntity<RosterEntity.Petition, RosterInput, RosterEvent, Roster, Void> {
    public static final EntityTypeKey<Petition> KEY =
            EntityTypeKey.create(Petition.class, "roster");

    /** There is one list. Its events are the cluster's. */
    public static final String ID = "nodes";

    public static final String PERSISTENCE_ID = "cluster|" + ID;

    /**
     * The sender waits for the outcome.
     *
     * @param by who made it; empty: Belay itself
     */
    public record Petition(
            RosterInput input, Optional<Asked> by, ActorRef<Reply<Roster>> replyTo) {}

    public static Behavior<Petition> create(String id) {
        return supervised(shell -> new RosterEntity(shell, id));
    }

    private RosterEntity(Shell<Petition> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public Roster emptyState() {
        return Roster.NEW;
    }

    @Override
    protected Roster apply(Roster roster, RosterEvent event) {
        return RosterLife.apply(roster, event);
    }

    @Override
    protected List<Void> pending(Roster roster) {
        return List.of();
    }

    @Override
    protected Decision<RosterEvent, Void> decide(Roster roster, RosterInput input) {
        return RosterLife.decide(roster, Instant.now(), input);
    }

    @Override
    protected Effect<Object, Roster> onMessage(Roster roster, Petition petition) {
        return onBehalfOf(
                petition.by(), () -> run(roster, petition.input(), petition.replyTo()::tell));
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }
}
