package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.CoordinatorAllocationStrategy;
import dev.belay.cluster.CoordinatorAllocationStrategy.EntityInfo;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.config.NodeSettings;
import dev.belay.decision.server.ServerState;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.DelayedStart;
import dev.belay.entity.SingletonEntity;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerEntity;
import dev.belay.vm.VmEntity;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.cluster.sharding.typed.ClusterShardingSettings;
import org.apache.pekko.cluster.sharding.typed.ShardingEnvelope;
import org.apache.pekko.cluster.sharding.typed.ShardingMessageExtractor;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.Entity;

/**
 * Starts the shard regions, in which the voters host the entities.
 *
 * @param caughtUp completes once this node's model is current
 */
record EntityRegions(
        ActorSystem<?> system,
        NodeSettings settings,
        ClusterModel model,
        CompletionStage<Void> caughtUp,
        Beacons beacons) {
    void init(Wiring wiring, DisarmCountdown disarmCountdown) {
        var sharding = ClusterSharding.get(system);
        var nodeDirectory = settings.nodeDirectory();
        boolean hasDynamicMembership = settings.savedMembers().isPresent();
        var extractor = new VmShardExtractor(nodeDirectory, model, hasDynamicMembership);
        sharding.init(
                Entity.of(
                                VmEntity.KEY,
                                entity ->
                                        DelayedStart.after(
                                                caughtUp,
                                                VmEntity.create(
                                                        new VmName(entity.getEntityId()),
                                                        wiring,
                                                        entity.getShard())))
                        .withMessageExtractor(extractor)
                        .withAllocationStrategy(allocationStrategy(extractor::shardInfo))
                        .withSettings(
                                ClusterShardingSettings.create(system)
                                        // Remember-entities would also start the entities of
                                        // stopped VMs, so VmEntityActivator is used instead.
                                        .withRememberEntities(false))
                        .withRole("voter"));
        sharding.init(
                Entity.of(
                                ServerEntity.KEY,
                                entity ->
                                        DelayedStart.after(
                                                caughtUp,
                                                ServerEntity.create(
                                                        new ServerName(entity.getEntityId()),
                                                        wiring)))
                        .withMessageExtractor(new ShardPerEntityExtractor<>())
                        .withAllocationStrategy(
                                allocationStrategy(
                                        id -> serverEntityInfo(model, new ServerName(id))))
                        .withRole("voter"));
        initSingletonRegion(
                Singletons.SHARED_REGION,
                id ->
                        id.equals(ClusterEntity.ID)
                                ? ClusterEntity.create(id, disarmCountdown::remainingTime)
                                : createSingletonEntity(id));
        initSingletonRegion(Singletons.ACCOUNTS.region(), EntityRegions::createSingletonEntity);
        if (hasDynamicMembership) {
            initSingletonRegion(Singletons.MEMBERS.region(), EntityRegions::createSingletonEntity);
        }
    }

    private void initSingletonRegion(
            String region, Function<String, Behavior<ClusterEntity.Message>> behaviorFactory) {
        var _ =
                ClusterSharding.get(system)
                        .init(
                                Entity.of(
                                                SingletonEntity.typeKey(region),
                                                entity ->
                                                        behaviorFactory.apply(entity.getEntityId()))
                                        .withMessageExtractor(new ShardPerEntityExtractor<>())
                                        .withAllocationStrategy(
                                                allocationStrategy(
                                                        _ -> new EntityInfo(List.of(), true)))
                                        .withRole("voter"));
    }

    private CoordinatorAllocationStrategy allocationStrategy(Function<String, EntityInfo> lookup) {
        return new CoordinatorAllocationStrategy(
                settings.nodeDirectory(), lookup, this::isCatchingUp);
    }

    private boolean isCatchingUp(ServerName node) {
        return node.equals(settings.self().name())
                ? !caughtUp.toCompletableFuture().isDone()
                : beacons.summaryOf(node).filter(summary -> summary.isCatchingUp()).isPresent();
    }

    private static Behavior<ClusterEntity.Message> createSingletonEntity(String id) {
        return SingletonEntity.create(
                Singletons.ALL.stream()
                        .filter(candidate -> candidate.id().equals(id))
                        .findFirst()
                        .orElseThrow());
    }

    private static EntityInfo serverEntityInfo(ClusterModel model, ServerName name) {
        return new EntityInfo(
                List.of(name),
                model.server(name)
                        .filter(state ->
                                !(state instanceof ServerState.Fencing
                                        || state instanceof ServerState.Suspect))
                        .isPresent());
    }

    /**
     * Gives each entity its own shard, so that entities can be placed individually. A server's
     * entity can then run on a node other than that server (safety rule 25).
     */
    private static final class ShardPerEntityExtractor<M>
            extends ShardingMessageExtractor<ShardingEnvelope<M>, M> {
        @Override
        public String entityId(ShardingEnvelope<M> envelope) {
            return envelope.entityId();
        }

        @Override
        public String shardId(String entityId) {
            return entityId;
        }

        @Override
        public M unwrapMessage(ShardingEnvelope<M> envelope) {
            return envelope.message();
        }
    }
}
