package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.cluster.sharding.ShardCoordinator;
import org.apache.pekko.dispatch.Futures;
import scala.collection.immutable.IndexedSeq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Chooses the node on which each entity (the actor that manages a VM or server) runs. Belay calls
 * that node the entity's coordinator, which is unrelated to Pekko's shard coordinator.
 *
 * <p>The strategy prefers a witness. It avoids any server whose failure the entity must handle
 * (safety rule 25). Such a server is chosen only if no other voting node is alive. Each entity
 * normally has its own shard, so that it can be placed individually.
 */
public final class CoordinatorAllocationStrategy
        extends ShardCoordinator.AbstractShardAllocationStrategy {
    /**
     * The facts that determine an entity's placement.
     *
     * @param servers the server that the entity manages, or its VM's servers with the primary first
     * @param idle whether the entity has no pending action and may therefore be relocated
     */
    public record EntityInfo(List<ServerName> servers, boolean idle) {
        public EntityInfo {
            servers = List.copyOf(servers);
        }
    }

    private static final IndexedSeq<String> NO_SHARDS =
            CollectionConverters.asScala(List.<String>of()).toIndexedSeq();

    private final NodeDirectory nodeDirectory;
    private final Function<String, EntityInfo> entityLookup;
    private final Predicate<ServerName> isCatchingUp;

    /**
     * Creates the strategy.
     *
     * @param entityLookup looks up an entity by shard ID, which normally equals the entity ID
     */
    public CoordinatorAllocationStrategy(
            NodeDirectory nodeDirectory,
            Function<String, EntityInfo> entityLookup,
            Predicate<ServerName> isCatchingUp) {
        this.isCatchingUp = isCatchingUp;
        this.nodeDirectory = nodeDirectory;
        this.entityLookup = entityLookup;
    }

    @Override
    public Future<ActorRef> allocateShard(
            ActorRef requester, String shardId, Map<ActorRef, IndexedSeq<String>> allocations) {
        var entity = entityLookup.apply(shardId);
        return Futures.successful(
                allocations.keySet().stream()
                        .min(
                                Comparator.comparingInt((ActorRef region) -> cost(region, entity))
                                        .thenComparingInt(region ->
                                                allocations.getOrDefault(region, NO_SHARDS).size())
                                        .thenComparing(region -> host(region).orElse("")))
                        .orElse(requester));
    }

    @Override
    public Future<Set<String>> rebalance(
            Map<ActorRef, IndexedSeq<String>> allocations, Set<String> inProgress) {
        if (!inProgress.isEmpty()) {
            return Futures.successful(Set.of());
        }
        for (var region : allocations.keySet()) {
            for (var shard :
                    CollectionConverters.asJava(allocations.getOrDefault(region, NO_SHARDS))) {
                var entity = entityLookup.apply(shard);
                int lowestCost =
                        allocations.keySet().stream()
                                .mapToInt(candidate -> cost(candidate, entity))
                                .min()
                                .orElse(0);
                if (entity.idle() && cost(region, entity) > lowestCost) {
                    return Futures.successful(Set.of(shard));
                }
            }
        }
        return Futures.successful(Set.of());
    }

    /**
     * Returns the cost of placing the entity in a shard region. A witness costs 0, and an unrelated
     * server costs 1. For a VM's entity, the secondary server costs 2 and the primary server costs
     * 3. For a server's entity, that server costs 3. A node that is catching up costs 4, because
     * the entity would have to wait there.
     */
    private int cost(ActorRef region, EntityInfo entity) {
        var node = host(region).flatMap(nodeDirectory::nodeAt).orElseGet(nodeDirectory::selfNode);
        if (isCatchingUp.test(node.name())) {
            return 4;
        }
        int index = entity.servers().indexOf(node.name());
        if (index >= 0) {
            return index == 0 ? 3 : 2;
        }
        return node.role() == NodeDirectory.Role.WITNESS ? 0 : 1;
    }

    private static Optional<String> host(ActorRef region) {
        return region.path().address().getHost();
    }
}
