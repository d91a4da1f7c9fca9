package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipLife;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/** Runs {@link MembershipLife}, once in the cluster, on any voter. */
public final class RosterEntity
        extends DecidingEntity<
                RosterEntity.Petition, MembershipInput, MembershipEvent, MemberList, Void> {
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
            MembershipInput input, Optional<Asked> by, ActorRef<Reply<MemberList>> replyTo) {}

    public static Behavior<Petition> create(String id) {
        return supervised(shell -> new RosterEntity(shell, id));
    }

    private RosterEntity(Shell<Petition> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public MemberList emptyState() {
        return MemberList.NEW;
    }

    @Override
    protected MemberList apply(MemberList roster, MembershipEvent event) {
        return MembershipLife.apply(roster, event);
    }

    @Override
    protected List<Void> pending(MemberList roster) {
        return List.of();
    }

    @Override
    protected Decision<MembershipEvent, Void> decide(MemberList roster, MembershipInput input) {
        return MembershipLife.decide(roster, Instant.now(), input);
    }

    @Override
    protected Effect<Object, MemberList> onMessage(MemberList roster, Petition petition) {
        return onBehalfOf(
                petition.by(), () -> run(roster, petition.input(), petition.replyTo()::tell));
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }
}
