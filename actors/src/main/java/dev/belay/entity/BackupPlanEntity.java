package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlanLife;
import dev.belay.decision.backup.BackupPlans;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * Runs {@link BackupPlanLife}, once in the cluster, on any voter: beside the {@link ClusterEntity},
 * as one more kind of entities would cost each node something.
 */
public final class BackupPlanEntity
        extends DecidingEntity<
                ClusterEntity.Message, BackupPlanInput, BackupPlanEvent, BackupPlans, Void> {
    /** There is one for all VMs. Its events are the cluster's. */
    public static final String ID = "backups";

    /**
     * The sender waits for the outcome.
     *
     * @param by who asked for it; empty: a node tells of a backup
     */
    public record BackupWord(
            BackupPlanInput input, Optional<Asked> by, ActorRef<Reply<BackupPlans>> replyTo)
            implements ClusterEntity.Message {}

    public static Behavior<ClusterEntity.Message> create(String id) {
        return supervised(shell -> new BackupPlanEntity(shell, id));
    }

    private BackupPlanEntity(Shell<ClusterEntity.Message> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public BackupPlans emptyState() {
        return BackupPlans.NEW;
    }

    @Override
    protected BackupPlans apply(BackupPlans state, BackupPlanEvent event) {
        return BackupPlanLife.apply(state, event);
    }

    @Override
    protected List<Void> pending(BackupPlans state) {
        return List.of();
    }

    @Override
    protected Decision<BackupPlanEvent, Void> decide(BackupPlans state, BackupPlanInput input) {
        return BackupPlanLife.decide(state, Instant.now(), input);
    }

    @Override
    protected Effect<Object, BackupPlans> onMessage(
            BackupPlans state, ClusterEntity.Message message) {
        return message instanceof BackupWord(var input, var by, var replyTo)
                ? onBehalfOf(by, () -> run(state, input, replyTo::tell))
                : Effect().unhandled();
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }
}
