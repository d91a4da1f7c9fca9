package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.cluster.sharding.ShardCoordinator;
import org.apache.pekko.dispatch.Futures;
import scala.collection.immutable.IndexedSeq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Chooses the coordinator of each entity. An entity is the actor that manages a VM or server, and
 * its coordinator is the node on which it runs. The strategy prefers a witness (a node that runs no
 * VMs). It places an entity on a server that the entity manages only if no other voting node is
 * alive (safety.md 25). Each entity has its own shard so that it can be placed individually.
 */
public final class CoordinatorAllocationStrategy
        extends ShardCoordinator.AbstractShardAllocationStrategy {
    /**
     * The facts that determine an entity's placement.
     *
     * @param servers the servers that the entity manages, if any. For a VM's entity, the VM's
     *     primary server comes first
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

    /**
     * Creates the strategy.
     *
     * @param entityLookup looks up an entity by shard ID, which equals the entity ID
     */
    public CoordinatorAllocationStrategy(
            NodeDirectory nodeDirectory, Function<String, EntityInfo> entityLookup) {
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
     * Returns the cost of placing the entity in a region: 0 on a witness, 1 on an unrelated server,
     * 2 on the VM's secondary server, and 3 on the first of the entity's servers.
     */
    private int cost(ActorRef region, EntityInfo entity) {
        var node = host(region).flatMap(nodeDirectory::nodeAt).orElseGet(nodeDirectory::selfNode);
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
