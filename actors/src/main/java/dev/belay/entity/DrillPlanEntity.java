package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.drill.plan.DrillPlanLife;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * Runs {@link DrillPlanLife}, once in the cluster, on any voter: beside the {@link ClusterEntity},
 * as one more kind of entities would cost each node something.
 */
public final class DrillPlanEntity
        extends DecidingEntity<
                ClusterEntity.Message, DrillPlanInput, DrillPlanEvent, DrillPlan, Void> {
    /** There is one for all servers. Its events are the cluster's. */
    public static final String ID = "drills";

    /**
     * The sender waits for the outcome.
     *
     * @param by who asked for it; empty: a node tells of a drill
     */
    public record Say(DrillPlanInput input, Optional<Asked> by, ActorRef<Reply<DrillPlan>> replyTo)
            implements ClusterEntity.Message {}

    public static Behavior<ClusterEntity.Message> create(String id) {
        return supervised(shell -> new DrillPlanEntity(shell, id));
    }

    private DrillPlanEntity(Shell<ClusterEntity.Message> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public DrillPlan emptyState() {
        return DrillPlan.NEW;
    }

    @Override
    protected DrillPlan apply(DrillPlan state, DrillPlanEvent event) {
        return DrillPlanLife.apply(state, event);
    }

    @Override
    protected List<Void> pending(DrillPlan state) {
        return List.of();
    }

    @Override
    protected Decision<DrillPlanEvent, Void> decide(DrillPlan state, DrillPlanInput input) {
        return DrillPlanLife.decide(state, Instant.now(), input);
    }

    @Override
    protected Effect<Object, DrillPlan> onMessage(DrillPlan state, ClusterEntity.Message message) {
        return message instanceof Say(var input, var by, var replyTo)
                ? onBehalfOf(by, () -> run(state, input, replyTo::tell))
                : Effect().unhandled();
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }
}
