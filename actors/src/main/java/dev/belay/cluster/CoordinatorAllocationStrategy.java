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
 * Puts an entity on its arbiter: never on the server that it decides about while another voter
 * lives, rather on a witness (safety.md 25). One shard per entity, so each is placed by itself.
 */
public final class CoordinatorAllocationStrategy extends ShardCoordinator.AbstractShardAllocationStrategy {
    /**
     * What there is to know of an entity.
     *
     * @param servers that it decides about, if any; the first is the one that runs the VM
     * @param settled no action is pending, so that it may move
     */
    public record EntityInfo(List<ServerName> servers, boolean settled) {
        public EntityInfo {
            servers = List.copyOf(servers);
        }
    }

    private static final IndexedSeq<String> NO_SHARDS =
            CollectionConverters.asScala(List.<String>of()).toIndexedSeq();

    private final NodeDirectory directory;
    private final Function<String, EntityInfo> entityLookup;

    /**
     * @param entityLookup finds an entity by its shard's id, which is the entity's own
     */
    public CoordinatorAllocationStrategy(NodeDirectory directory, Function<String, EntityInfo> entityLookup) {
        this.directory = directory;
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
                                        .thenComparingInt(
                                                region -> allocations.getOrDefault(region, NO_SHARDS).size())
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
            for (var shard : CollectionConverters.asJava(allocations.getOrDefault(region, NO_SHARDS))) {
                var entity = entityLookup.apply(shard);
                int lowestCost =
                        allocations.keySet().stream()
                                .mapToInt(candidate -> cost(candidate, entity))
                                .min()
                                .orElse(0);
                if (entity.settled() && cost(region, entity) > lowestCost) {
                    return Futures.successful(Set.of(shard));
                }
            }
        }
        return Futures.successful(Set.of());
    }

    /**
     * How badly this node suits: 0 for a witness, 1 for a server that the entity does not decide
     * about, 2 for the second server of a pair, 3 for the first.
     */
    private int cost(ActorRef region, EntityInfo entity) {
        var node = host(region).flatMap(directory::nodeAt).orElseGet(directory::selfNode);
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
